//go:build !race

package fsm_test

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	. "github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
)

// What the coalition does through its PKCS#11 clients, which have every right.

var clientMoves = []generator{
	{"new enrollment code", 0, func(w *world, add adder) {
		for _, c := range w.pkcs11Clients() {
			add(c.Name, sends(&commands.IssueClientCode{Name: c.Name, Slot: c.Slot, Code: model.CertificateHash([]byte("next " + c.Name)), Replaces: c.Version}))
		}
	}},
	{"close signing client", onClients, func(w *world, add adder) {
		if c, there := w.s.Clients["named"]; there && !c.Closed && w.s.Protocol() >= model.MinProtocol {
			add(c.Name, sends(&commands.CloseClient{Name: c.Name, Slot: c.Slot}))
		}
	}},
	{"open signing client", onClients, func(w *world, add adder) {
		for _, name := range slices.Sorted(maps.Keys(w.s.Clients)) {
			if c := w.s.Clients[name]; c.Closed {
				add(name+" for a day", opens(c, &commands.OpenClient{Name: name, Slot: c.Slot, Seconds: 86400, Replaces: c.Version}))
				add(name+" as released nodes do", opens(c, &commands.ReopenClient{Name: name, Slot: c.Slot}))
			}
		}
	}},
	{"as a client", onClients, func(w *world, add adder) {
		for _, c := range w.pkcs11Clients() {
			for _, g := range keyMoves {
				if g.name != "rename" && g.name != "import certificate" {
					continue
				}
				g.moves(w, func(words string, do func(*turn) bool) {
					add(c.Name+": "+g.name+" "+words, func(t *turn) bool {
						person := t.who
						defer func() { t.who = person }()
						t.who = c.Actor()
						return do(t)
					})
				})
			}
		}
	}},
}

// releaseClient was granted the root key, and is closed. Only opening it is a gain.
const releaseClient = "release"

func (t *turn) addClosedClient(name, key string) bool {
	return t.command(&commands.AddClient{Closed: true, Client: model.Client{Name: name, Slot: ca, Keys: []string{key}, Uses: model.KeyKinds(),
		Token: model.CertificateHash([]byte(name)), Until: Clock(t.s).AddDate(1, 0, 0), PerMinute: 1}})
}

func opens(c model.Client, cmd commands.Command) func(*turn) bool {
	return func(t *turn) bool {
		if !t.command(cmd) {
			return false
		}
		if t.signs(t.s.Clients[c.Name]) {
			t.worksWith(root)
		}
		return true
	}
}

func (w *world) pkcs11Clients() (list []model.Client) {
	for _, name := range slices.Sorted(maps.Keys(w.s.Clients)) {
		if c := w.s.Clients[name]; c.PKCS11 {
			list = append(list, c)
		}
	}
	return list
}
