package model

import (
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/internal/cow"
)

// Conceal hides a hidden slot. In a visible slot, it removes the hidden slots from the origins of its tokens.
func (s Slot) Conceal(h access.Hidden) (Slot, bool) {
	hidden := func(id string) bool { return h.Slot(id[:max(0, strings.LastIndex(id, "@"))]) }
	for node, seat := range s.Seats {
		if from := seat.From.Items(); slices.ContainsFunc(from, hidden) {
			seat.From = ListOf(slices.DeleteFunc(from, hidden)...)
			s.Seats = cow.With(s.Seats, node, seat)
		}
	}
	return s, !h.Slot(s.Label)
}

// Conceal replaces the labels of hidden slots. If they were only removed, the role could seem to be for all slots.
func (r RoleGrant) Conceal(h access.Hidden) (RoleGrant, bool) {
	if slices.ContainsFunc(r.Slots, h.Slot) {
		r.Slots = append(slices.DeleteFunc(slices.Clone(r.Slots), h.Slot), access.Concealed)
	}
	return r, true
}

// Conceal hides an application that has only hidden slots. An application that also has visible slots is shown without the hidden ones,
// and without the reasons for its restarts.
func (a App) Conceal(h access.Hidden) (App, bool) {
	a.After = slices.DeleteFunc(slices.Clone(a.After), func(name string) bool { return h.Objects["app/"+name] })
	if slices.ContainsFunc(a.Slots, h.Slot) {
		a.Slots, a.Runs = slices.DeleteFunc(slices.Clone(a.Slots), h.Slot), maps.Clone(a.Runs)
		for node, r := range a.Runs {
			r.Reason = ""
			a.Runs[node] = r
		}
	}
	a.Runs = access.Shown(h, a.Runs)
	return a, !h.Objects["app/"+a.Name]
}

// Conceal hides a request that is about a hidden slot.
func (a Approval) Conceal(h access.Hidden) (Approval, bool) { return a, !h.Objects["approval/"+a.ID] }

// Conceal hides the record of a problem with something hidden.
func (n Notice) Conceal(h access.Hidden) (Notice, bool) { return n, !h.Subject(n.Subject) }

// Conceal hides what a hidden slot had before a restore.
func (l LostSlot) Conceal(h access.Hidden) (LostSlot, bool) { return l, !h.Slot(l.Label) }

// Conceal removes the keys of hidden slots, and their number.
func (t Stolen) Conceal(h access.Hidden) (Stolen, bool) {
	keys := access.Shown(h, t.Keys)
	t.Keys, t.Held = keys, t.Held-len(t.Keys)+len(keys)
	return t, true
}

// Conceal hides the record of an export from a hidden slot. If a visible slot has the key too, the record stays, without what it says about
// the hidden slot.
func (e Exported) Conceal(h access.Hidden) (Exported, bool) {
	if !h.Slot(e.Slot) {
		return e, true
	}

	hidden, decided := h.Objects["exported/"+e.Name()]
	e.Slot = ""
	e.Label = ""
	e.By = ""
	return e, decided && !hidden
}
