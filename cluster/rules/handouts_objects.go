package rules

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// EndedObject returns the noun for what a request is about, if that has ended between two States, and otherwise "". One State would not
// tell, because a request may be about something that is absent, such as a new account or a key that is to be restored.
func EndedObject(before, after *state.State, a model.Approval) string {
	if noun := endedInSlots(before, after, a); noun != "" {
		return noun
	}

	kind, name, _ := strings.Cut(a.Object, "/")
	o, named := namedObjects[kind]
	if named && o.exists(before, name) && !o.exists(after, name) {
		return o.noun
	}
	return ""
}

// endedInSlots is EndedObject for slots and keys. A request can name thousands of keys, so it looks only where something has changed.
func endedInSlots(before, after *state.State, a model.Approval) string {
	sameSlots := cow.Same(before.Slots, after.Slots) && cow.Same(before.Removed, after.Removed)
	sameOrders := cow.Same(before.Destroyed, after.Destroyed)
	if sameSlots && sameOrders && cow.Same(before.Keys, after.Keys) {
		return ""
	}

	ended := func(exists func(*state.State) bool) bool { return exists(before) && !exists(after) }
	r := OfRequest(a)
	if ended(func(s *state.State) bool { return s.Slots[r.Slot].Label != "" }) {
		return "slot"
	}

	for _, label := range slices.Concat([]string{r.Slot}, r.Slots) {
		if ended(func(s *state.State) bool { return s.Labeled(label).Label != "" }) {
			return "slot"
		}
		if sameOrders && cow.Same(before.Keys[label], after.Keys[label]) {
			continue
		}

		for _, fp := range r.Keys {
			if ended(func(s *state.State) bool { return keepsKey(s, label, fp) }) {
				return "key"
			}
		}
	}
	return ""
}

// keepsKey reports whether a slot has a key that is not being destroyed.
func keepsKey(s *state.State, label, fp string) bool {
	_, ordered := s.Destruction(label, fp)
	return !ordered && s.ListsKey(label, fp)
}

// namedObjects has the objects whose name another one can take later, by their kind in Approval.Object. Nodes are left to the rule on
// credentials for their removal.
var namedObjects = map[string]struct {
	noun   string
	exists func(s *state.State, name string) bool
}{
	"account":        {"account", func(s *state.State, name string) bool { return s.Accounts[name].Name != "" }},
	"app":            {"application", func(s *state.State, name string) bool { return s.Apps[name].Name != "" }},
	"destination":    {"destination", func(s *state.State, name string) bool { return s.Destinations[name].Name != "" }},
	"escrow":         {"key in escrow", func(s *state.State, fp string) bool { return s.Escrow.Keys[fp].Slot != "" }},
	"recipient":      {"recipient", func(s *state.State, name string) bool { return s.Recipients[name].Name != "" }},
	"signing-client": {"client", func(s *state.State, name string) bool { return s.Clients[name].Name != "" }},
}
