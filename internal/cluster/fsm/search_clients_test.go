//go:build !race

package fsm_test

import (
	"maps"
	"slices"

	. "github.com/keyferry/keyferry/internal/cluster/fsm"
)

// What the coalition does through its PKCS#11 clients, which have every right.

var clientMoves = []generator{
	{"new enrollment code", 0, func(w *world, add adder) {
		for _, c := range w.pkcs11Clients() {
			add(c.Name, sends(&IssueClientCode{Name: c.Name, Slot: c.Slot, Code: CertificateHash([]byte("next " + c.Name)), Replaces: c.Version}))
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

func (w *world) pkcs11Clients() (list []SigningClient) {
	for _, name := range slices.Sorted(maps.Keys(w.s.SigningClients)) {
		if c := w.s.SigningClients[name]; c.PKCS11 {
			list = append(list, c)
		}
	}
	return list
}
