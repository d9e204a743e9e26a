package views

import (
	"maps"
	"slices"
	"sync"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// A view is a State without the isolated slots that somebody does not see, and without all that belongs to them. It is for display
// only: no command is applied to it, and it decides nothing.

// Cache caches the views of the newest State. The zero value is ready for use.
type Cache struct {
	mu    sync.Mutex
	state *state.State
	views map[string]*state.State // by access.Hidden.Key
}

// For returns s as an actor may see it. That is s itself if nothing is hidden from the actor.
func (c *Cache) For(s *state.State, a model.Actor) *state.State {
	h := access.Hidden{Labels: s.HiddenFrom(a)}
	if !h.Any() {
		return s
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.state != s {
		c.state, c.views = s, map[string]*state.State{}
	}
	if c.views[h.Key()] == nil {
		c.views[h.Key()] = Hiding(s, h.Labels)
	}
	return c.views[h.Key()]
}

// Hiding returns the view without some slots.
func Hiding(s *state.State, labels []string) *state.State {
	h := hiddenWith(s, labels)
	v := *s
	// The keys and the audit log are kept from access.Shown, and are filtered separately below.
	v.Keys = nil
	v.Audit = nil
	v = access.Shown(h, v)
	v.Keys = maps.Clone(s.Keys)
	maps.DeleteFunc(v.Keys, func(label string, _ map[string]model.Inventory) bool { return h.Slot(label) })
	v = s.AsView(v, h)
	v.Audit = shownEntries(&v, s.Audit)
	for id, a := range v.Approvals {
		if a.Reason != "" {
			v.Approvals = cow.With(v.Approvals, id, concealer{s, h}.request(a))
		}
	}
	return &v
}

// hiddenWith returns what a view without some slots must hide: the slots, and the objects that belong to them.
func hiddenWith(s *state.State, labels []string) access.Hidden {
	h := access.Hidden{Labels: labels, Objects: map[string]bool{}}
	for _, label := range labels {
		h.Objects["slot/"+label] = true
	}

	for name, a := range s.Apps { // an application that also has a visible slot stays, since it can use that slot's keys
		h.Objects["app/"+name] = len(a.Slots) > 0 && !slices.ContainsFunc(a.Slots, func(label string) bool { return !h.Slot(label) })
	}

	for name, c := range s.Clients {
		h.Objects["signing-client/"+name] = h.Slot(c.Slot)
	}

	for id, p := range s.Packages {
		h.Objects["package/"+id] = h.Slot(p.Slot)
	}

	for fp, e := range s.Escrow.Keys {
		h.Objects["escrow/"+fp] = h.Slot(e.Slot)
	}

	for id, a := range s.Approvals {
		h.Objects["approval/"+id] = slices.ContainsFunc(rules.SlotsOfRequest(s, a), h.Slot)
	}

	for _, n := range s.Notices.List {
		h.Objects["notice/"+n.ID] = h.Subject(n.Subject)
	}

	s.HideExported(h)
	return h
}
