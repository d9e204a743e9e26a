package world

import (
	"maps"
	"slices"
)

// Seated returns the members that have a token in a slot.
func (w *World) Seated(slot string) []*Machine {
	return slices.DeleteFunc(slices.Clone(w.Members), func(m *Machine) bool { return m.Seats[slot] == nil })
}

func (w *World) SeatedSlots() []string {
	return slices.DeleteFunc(slices.Clone(SlotNames), func(slot string) bool { return len(w.Seated(slot)) == 0 })
}

// learnEmptied updates the record for each slot that has been without tokens. It takes the settings that such a slot keeps from
// Keyferry. checkProtections still requires that the slot's keys keep their protections.
func (w *World) learnEmptied(v *View) {
	for _, slot := range SlotNames {
		if w.Emptied[slot] = w.Emptied[slot] || len(w.Seated(slot)) == 0; !w.Emptied[slot] {
			continue
		}

		delete(w.Slots, slot)
		for _, a := range v.People { // the roles for a label end when its slot is not remembered
			p := w.People[a.Name]
			if len(a.Roles) == 0 && len(w.Seated(slot)) == 0 && slices.Contains(slices.Concat(Team, Custodians), a.Name) {
				p.Role = ""
				w.People[a.Name] = p
			}
		}

		all := len(w.Policies)
		maps.DeleteFunc(w.Policies, func(p Policy, _ bool) bool { return p.Slot == slot })
		w.policyLasts = w.policyLasts || len(w.Policies) < all
		maps.DeleteFunc(w.Clients, func(name string, c Client) bool {
			return c.Slot == slot && !slices.ContainsFunc(v.Clients, func(l ListedClient) bool { return l.Name == name })
		})

		if s, listed := v.slot(w.First(), slot); listed {
			w.putSlot(s)
		}
	}
}

// tokenModes are in the order of how well they guard a token, the weakest first.
var tokenModes = []string{"generated", "kept", "manual", "shared"}

func Weaker(mode, than string) bool {
	return slices.Index(tokenModes, mode) < slices.Index(tokenModes, than)
}

// WeakestMode returns the weakest mode of some machines' tokens in a slot.
func WeakestMode(machines []*Machine, slot string) string {
	mode := "shared"
	for _, m := range machines {
		if Weaker(m.Seats[slot].Mode, mode) {
			mode = m.Seats[slot].Mode
		}
	}
	return mode
}
