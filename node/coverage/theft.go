package coverage

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// A Theft lists what is compromised if a node is stolen or taken over, and what declaring it stolen withdraws.
type Theft struct {
	Losses
	Protector string     `json:"protector"` // what protects its stored codes: "file", "passphrase", "credential" or "tpm"
	Held      []TheftKey `json:"held"`
	Packages  int        `json:"packages"` // the number of pending packages from or for it, which are withdrawn
	Invites   int        `json:"invites"`  // the number of open invitations, all of which are withdrawn
	Since     time.Time  `json:"since,omitzero"`
	By        string     `json:"by,omitempty"`
	Record    string     `json:"record,omitempty"` // identifies the theft, once the node was declared stolen; see SettleStolen
	Open      int        `json:"open"`             // the number of keys that are not resolved yet
}

// TheftKey is a key that a stolen node holds.
type TheftKey struct {
	Slot   string     `json:"slot"`
	Mode   string     `json:"mode"` // who had the code of its token
	Key    model.Held `json:"key"`
	Others []string   `json:"others"`         // nodes that hold it, too
	Apps   []string   `json:"applications"`   // the applications that use the slot
	Name   string     `json:"name"`           // identifies the key when it is marked as resolved; see SettleStolen
	Dealt  time.Time  `json:"dealt,omitzero"` // when it was marked as resolved
	By     string     `json:"by,omitempty"`

	Escrow bool `json:"escrow,omitempty"` // the node had the master escrow key that opens it, and not the key itself
	Former bool `json:"former,omitempty"` // it may be on a token of the node that had left the slot
}

// TheftOf returns what would be compromised with a member.
func TheftOf(s *state.State, l Losses, now time.Time) Theft {
	name := l.Node
	v := Theft{Losses: l, Protector: s.Nodes[name].Protector, Held: []TheftKey{}}
	copies := map[string]state.Copies{}
	for _, k := range s.Exposed(name) {
		if _, known := copies[k.Slot]; !known {
			copies[k.Slot] = s.Copies(k.Slot)
		}
		v.Held = append(v.Held, theftKey(s, k, copies[k.Slot].Others(name, k.Key)))
	}

	sortTheft(v.Held)
	v.Open = len(v.Held)
	for _, p := range s.Packages {
		_, done := p.Receipts[name]
		if p.Source == name || (slices.Contains(p.Receivers, name) && !done) {
			v.Packages++
		}
	}

	for _, i := range s.Invites {
		if i.Used == "" && now.Before(i.Expires) {
			v.Invites++
		}
	}
	return v
}

// Thefts returns the nodes that were declared stolen, the latest first.
func Thefts(s *state.State) []Theft {
	list := []Theft{}
	for record, r := range s.Stolen {
		v := Theft{Losses: Losses{Node: r.Node, Keys: r.Held, Slots: []LossesSlot{}, Apps: []string{}}, Protector: r.Protector, Held: []TheftKey{},
			Since: r.Time, By: r.By, Record: record, Open: r.Open()}
		for _, k := range r.Keys {
			v.Held = append(v.Held, theftKey(s, k, Tokens{}.Sharers(s.Keys[k.Slot], r.Node, k.Key))) // it has no token in any slot now
		}
		sortTheft(v.Held)
		list = append(list, v)
	}
	slices.SortFunc(list, func(a, b Theft) int { return cmp.Or(b.Since.Compare(a.Since), strings.Compare(a.Record, b.Record)) })
	return list
}

func theftKey(s *state.State, k model.StolenKey, others []string) TheftKey {
	v := TheftKey{Slot: k.Slot, Mode: k.Mode, Key: InWords(k.Key), Others: others,
		Apps: []string{}, Name: k.Name(), Dealt: k.Dealt, By: k.By, Escrow: k.Escrow, Former: k.Former}
	for _, app := range slices.Sorted(maps.Keys(s.Apps)) {
		if slices.Contains(s.Apps[app].Slots, k.Slot) {
			v.Apps = append(v.Apps, app)
		}
	}
	return v
}

func sortTheft(keys []TheftKey) {
	slices.SortFunc(keys, func(a, b TheftKey) int {
		return cmp.Or(strings.Compare(a.Slot, b.Slot), strings.Compare(a.Key.Label, b.Key.Label), strings.Compare(a.Key.Fingerprint, b.Key.Fingerprint))
	})
}
