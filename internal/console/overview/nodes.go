package overview

import (
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/coverage"
)

// AddSlots is the page on which a node creates the slots that other nodes have.
const AddSlots = "/add-slots"

// AddSlotsPath returns the address of that page for a node.
func AddSlotsPath(v *situation.Situation, node string) string { return v.PageOn(node, AddSlots) }

// LackedSlots returns the slots of the cluster that a node does not have.
func LackedSlots(v *situation.Situation, node string) []string {
	return slices.DeleteFunc(v.SlotLabels(), func(label string) bool { return v.Tokens(label).On(node) != nil })
}

// withoutSlots returns the nodes that have no slot, although others do.
func (s *survey) withoutSlots() []string {
	used := map[string]bool{}
	for _, seats := range s.seats {
		for name := range seats {
			used[name] = true
		}
	}
	return slices.DeleteFunc(s.Names(), func(name string) bool { return used[name] || len(used) == 0 })
}

// A Spread says where the keys are while some nodes cannot confirm theirs, for example because one is offline.
type Spread struct {
	Keys      int
	On, Nodes int                 // On of the Nodes show every key now
	Unknown   situation.SomeNodes // the nodes that cannot confirm keys of their slots
}

// SpreadOf returns the spread of all keys. It reports false if nothing is unknown, or no node has all keys.
func SpreadOf(v *situation.Situation) (Spread, bool) {
	s := Spread{Keys: len(v.Coverage), Nodes: len(v.State.Nodes)}
	if v.Summary.Unknown == 0 {
		return s, false
	}

	groups := coverage.Groups(v.Coverage)
	for _, name := range v.Names() {
		all := true
		unknown := false
		for _, k := range groups {
			if p := k.Nodes[name]; p != coverage.Present {
				_, seated := v.State.Slots[k.Slot].Seats[name]
				all = false
				unknown = unknown || (seated && (p == coverage.Unknown || p == coverage.SlotDown))
			}
		}

		if all {
			s.On++
		} else if unknown {
			s.Unknown = append(s.Unknown, name)
		}
	}

	return s, s.On > 0 && len(s.Unknown) > 0
}

// Where returns a phrase such as "on 2 of 3 nodes".
func (s Spread) Where() string {
	return fmt.Sprintf("on %d of %s", s.On, words.Plural(s.Nodes, "node"))
}
