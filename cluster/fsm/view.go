package fsm

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/keyferry/keyferry/cluster/access"
)

// A view is a State without the isolated slots that somebody does not see, and without all that belongs to them. It is for display
// only: no command is applied to it, and it decides nothing.

// A viewOf holds what a view was made from.
type viewOf struct {
	whole  *State
	hidden access.Hidden
}

// Hidden returns what a view lacks. It is zero for the replicated State.
func (s *State) Hidden() access.Hidden {
	if s.view == nil {
		return access.Hidden{}
	}
	return s.view.hidden
}

// Whole returns the replicated State: the one that a view was made from, or else s. Use it for digests and decisions, never for display.
func (s *State) Whole() *State {
	if s.view == nil {
		return s
	}
	return s.view.whole
}

// hiddenFrom returns the sorted labels of the slots that an actor does not see.
func (s *State) hiddenFrom(a Actor) (list []string) {
	for _, slots := range []map[string]Slot{s.Slots, s.Removed} {
		for _, slot := range slots {
			if slot.Isolated && !s.Sees(a, slot.Label) {
				list = append(list, slot.Label)
			}
		}
	}

	if s.Backup.After != nil {
		for label, lost := range s.Backup.After.Slots {
			if lost.Isolated && !s.Sees(a, label) {
				list = append(list, label)
			}
		}
	}

	slices.Sort(list)
	return slices.Compact(list)
}

// Views caches the views of the newest State. The zero value is ready for use.
type Views struct {
	mu    sync.Mutex
	state *State
	views map[string]*State // by access.Hidden.Key
}

// For returns s as an actor may see it. That is s itself if nothing is hidden from the actor.
func (c *Views) For(s *State, a Actor) *State {
	h := access.Hidden{Labels: s.hiddenFrom(a)}
	if !h.Any() {
		return s
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.state != s {
		c.state, c.views = s, map[string]*State{}
	}
	if c.views[h.Key()] == nil {
		c.views[h.Key()] = s.hiding(h.Labels)
	}
	return c.views[h.Key()]
}

// hiding returns the view without some slots.
func (s *State) hiding(labels []string) *State {
	h := s.hiddenWith(labels)
	v := *s
	// The keys and the audit log are kept from access.Shown, and are filtered separately below.
	v.Keys = nil
	v.Audit = nil
	v = access.Shown(h, v)
	v.Keys = maps.Clone(s.Keys)
	maps.DeleteFunc(v.Keys, func(label string, _ map[string]Inventory) bool { return h.Slot(label) })
	v.view = &viewOf{s, h}
	v.Audit = v.shownEntries(s.Audit)
	for id, a := range v.Approvals {
		if a.Reason != "" {
			v.Approvals = with(v.Approvals, id, concealer{s, h}.request(a))
		}
	}
	return &v
}

// hiddenWith returns what a view without some slots must hide: the slots, and the objects that belong to them.
func (s *State) hiddenWith(labels []string) access.Hidden {
	h := access.Hidden{Labels: labels, Objects: map[string]bool{}}
	for _, label := range labels {
		h.Objects["slot/"+label] = true
	}

	for name, a := range s.Apps { // an application that also has a visible slot stays, since it can use that slot's keys
		h.Objects["app/"+name] = len(a.Slots) > 0 && !slices.ContainsFunc(a.Slots, func(label string) bool { return !h.Slot(label) })
	}

	for name, c := range s.SigningClients {
		h.Objects["signing-client/"+name] = h.Slot(c.Slot)
	}

	for id, p := range s.Packages {
		h.Objects["package/"+id] = h.Slot(p.Slot)
	}

	for fp, e := range s.Escrow.Keys {
		h.Objects["escrow/"+fp] = h.Slot(e.Slot)
	}

	for id, a := range s.Approvals {
		h.Objects["approval/"+id] = slices.ContainsFunc(s.slotsOfRequest(a), h.Slot)
	}

	for _, n := range s.Notices.List {
		h.Objects["notice/"+n.ID] = h.Subject(n.Subject)
	}

	s.hideExported(h)
	return h
}

// The methods below are for access.Filter.

// Conceal returns a view in place of the replicated State.
func (s *State) Conceal(h access.Hidden) (*State, bool) {
	if s.Hidden().Key() == h.Key() {
		return s, true
	}
	return s.Whole().hiding(h.Labels), true
}

// Conceal hides a hidden slot. In a visible slot, it removes the hidden slots from the origins of its tokens.
func (s Slot) Conceal(h access.Hidden) (Slot, bool) {
	hidden := func(id string) bool { return h.Slot(id[:max(0, strings.LastIndex(id, "@"))]) }
	for node, seat := range s.Seats {
		if from := seat.From.Items(); slices.ContainsFunc(from, hidden) {
			seat.From = ListOf(slices.DeleteFunc(from, hidden)...)
			s.Seats = with(s.Seats, node, seat)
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
