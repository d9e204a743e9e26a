package coverage

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// TrustEdge is the trust of one node in another, as it is, or as it was until it was removed.
type TrustEdge struct {
	Trusting string    `json:"trusting"`
	Trusted  string    `json:"trusted"`
	Since    time.Time `json:"since"`
	Removed  time.Time `json:"removed,omitzero"`
	By       string    `json:"by"` // who made or removed it
}

// Severed describes the effects of removing the trust of one node in another.
type Severed struct {
	Trusting string           `json:"trusting"`
	Trusted  string           `json:"trusted"`
	Edge     TrustEdge        `json:"edge"`   // the trust as it is now
	Mutual   bool             `json:"mutual"` // the trusted node accepts packages from the trusting one, and continues to
	Slots    []SeveredSlot    `json:"slots"`
	Packages []SeveredPackage `json:"packages"` // packages that were created but not imported, and would be refused
	Lacks    int              `json:"lacks"`    // the number of keys of Trusted that Trusting does not have, in all slots
	Only     int              `json:"only"`     // how many of Lacks no other trusted node has
	Got      int              `json:"got"`      // the number of keys that Trusting has imported from the other node, and keeps
}

// SeveredSlot is a slot that both nodes have.
type SeveredSlot struct {
	Slot  string   `json:"slot"`
	Lacks int      `json:"lacks"`
	Only  int      `json:"only"`
	Got   int      `json:"got"`  // the number of imported keys, according to the packages that the cluster remembers
	Ways  []string `json:"ways"` // the nodes of this slot from which the trusting node still accepts keys
}

// A SeveredPackage is a package in transit.
type SeveredPackage struct {
	ID      string    `json:"id"`
	SHA256  string    `json:"sha256"`
	Slot    string    `json:"slot"`
	Keys    int       `json:"keys"`
	Created time.Time `json:"created"`
	Expires time.Time `json:"expires"`
}

// Sever returns the effects if node trusting no longer trusted node trusted.
func Sever(s *state.State, trusting, trusted string, now time.Time) (Severed, error) {
	for _, name := range []string{trusting, trusted} {
		if _, ok := s.Nodes[name]; !ok {
			return Severed{}, refuse(model.NotFound, "there is no node %q in this cluster", name)
		}
	}
	e, ok := s.Edge(trusting, trusted)
	if !ok || !e.Holds() {
		return Severed{}, refuse(model.NotFound, "node %q does not trust node %q, so there is no trust to remove", trusting, trusted)
	}
	v := Severed{Trusting: trusting, Trusted: trusted, Edge: TrustEdge{trusting, trusted, e.Since, e.Removed, e.By}, Mutual: s.Trusts(trusted, trusting),
		Slots: []SeveredSlot{}, Packages: []SeveredPackage{}}
	got := map[string]int{}
	for _, p := range s.Packages {
		if p.Source != trusted || !slices.Contains(p.Receivers, trusting) {
			continue
		}
		r, done := p.Receipts[trusting]
		got[p.Slot] += r.Imported
		if !done && now.Before(p.Expires) && !p.Created.Before(e.Since) {
			v.Packages = append(v.Packages, SeveredPackage{p.ID, p.SHA256, p.Slot, len(p.Keys), p.Created, p.Expires})
		}
	}
	slices.SortFunc(v.Packages, func(a, b SeveredPackage) int { return strings.Compare(a.ID, b.ID) })
	for _, label := range slices.Sorted(maps.Keys(s.Slots)) {
		seats := s.Slots[label].Seats
		_, here := seats[trusting]
		_, there := seats[trusted]
		if !here || !there {
			continue
		}
		one := severedSlot(s, label, trusting, trusted)
		one.Got = got[label]
		v.Slots = append(v.Slots, one)
		v.Lacks, v.Only, v.Got = v.Lacks+one.Lacks, v.Only+one.Only, v.Got+one.Got
	}
	return v, nil
}

func severedSlot(s *state.State, label, trusting, trusted string) SeveredSlot {
	one := SeveredSlot{Slot: label, Ways: []string{}}
	for _, other := range s.TrustedBy(trusting) {
		if _, seated := s.Slots[label].Seats[other]; seated && other != trusted {
			one.Ways = append(one.Ways, other)
		}
	}
	held, same := s.Keys[label], SameTokens(s.Slots[label])
	for h := range held[trusted].List().Values() {
		if same.Shares(held, trusted, h, trusting) {
			continue
		}
		one.Lacks++
		if !slices.ContainsFunc(one.Ways, func(other string) bool { return same.Shares(held, trusted, h, other) }) {
			one.Only++
		}
	}
	return one
}
