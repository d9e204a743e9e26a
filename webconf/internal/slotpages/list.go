package slotpages

import (
	"cmp"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/internal/console/listing"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/clientpages"
	"github.com/keyferry/keyferry/webconf/paths"
)

type slotsView struct {
	List    listing.List[slotRow]
	Removed []removedSlot
}

// A slotRow is one slot of the cluster.
type slotRow struct {
	Label    string
	Tokens   situation.Tokens
	Lacking  situation.SomeNodes // that have no token in it
	Apps     []string
	Programs []clientpages.Program
	keyCount
}

type keyCount struct {
	Keys int // on any node
	Gaps int // of these, keys that are not known to be on all nodes that have the slot
}

func (n *keyCount) add(s *situation.Situation, k *coverage.KeyCoverage) {
	n.Keys++
	if k.Accepted == nil && (k.Lacks() || k.Incomplete() || s.Unconfirmed(k)) {
		n.Gaps++
	}
}

func newSlotRow(s *situation.Situation, label string) slotRow {
	r := slotRow{Label: label, Tokens: s.Tokens(label), Programs: clientpages.ProgramsOf(s.State, label)}
	nodes := r.Tokens.Nodes()
	r.Lacking = slices.DeleteFunc(s.Names(), func(name string) bool { return slices.Contains(nodes, name) })
	for _, name := range slices.Sorted(maps.Keys(s.State.Apps)) {
		if slices.Contains(s.State.Apps[name].Slots, label) {
			r.Apps = append(r.Apps, name)
		}
	}
	return r
}

// ActivatePath is where people activate the slot; empty if no node waits for them.
func (r slotRow) ActivatePath() string {
	switch {
	case slices.ContainsFunc(r.Tokens, situation.Token.NeedsCode):
		return paths.Slot(r.Label) + "/activate"
	case slices.ContainsFunc(r.Tokens, situation.Token.NeedsCustodians):
		return "/activate"
	}
	return ""
}

// NotAdmitted returns the nodes whose tokens wait to take part.
func (r slotRow) NotAdmitted() situation.SomeNodes {
	return r.Tokens.Where(func(t situation.Token) bool { return t.Waits }).Nodes()
}

func (r slotRow) active() int { return len(r.Tokens.Where(situation.Token.Active)) }

func slotsPage(c *base.Call, r listing.Request) error {
	v := NewSlotsView(c.Look(), r)
	v.Removed = RemovedSlots(c.Look(), base.Shown(c, c.Member.Slots.Removed("")))
	return c.Show(base.Page{Name: "slots", Title: "Slots", Nav: "/slots", Live: true, Data: v})
}

// NewSlotsView returns the data of the list of slots.
func NewSlotsView(s *situation.Situation, r listing.Request) slotsView {
	counts := map[string]keyCount{}
	for i := range s.Coverage {
		k := &s.Coverage[i]
		n := counts[k.Slot]
		n.add(s, k)
		counts[k.Slot] = n
	}
	var rows []slotRow
	for _, label := range s.SlotLabels() {
		row := newSlotRow(s, label)
		row.keyCount = counts[label]
		rows = append(rows, row)
	}
	return slotsView{List: listing.New(r, rows, base.SlotRows, []listing.Column[slotRow]{
		{Title: "Slot", Key: "slot", Compare: func(a, b slotRow) int { return cmp.Compare(a.Label, b.Label) }},
		{Title: "State", Key: "state", Compare: func(a, b slotRow) int { return a.active() - b.active() }},
		{Title: "Authentication mode", Class: "extra"},
		{Title: "Keys", Class: "num extra", Key: "keys", Compare: func(a, b slotRow) int { return a.Keys - b.Keys }},
		{Title: "Programs", Class: "extra"},
		{Title: "Actions", Class: "acts extra"},
	}...)}
}
