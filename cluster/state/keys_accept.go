package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
)

// Acceptance returns the acceptance of a key, if there is one.
func (s *State) Acceptance(slot, fp string) (model.Acceptance, bool) {
	if len(s.Accepted) == 0 { // fast path: this is called for every key
		return model.Acceptance{}, false
	}
	a, ok := s.Accepted[AcceptedName(slot, fp)]
	return a, ok
}

// AcceptedName returns the key of an acceptance in State.Accepted.
func AcceptedName(slot, fp string) string { return fp + " " + slot }

// NoneCanSend reports whether none of the nodes that hold a key can send it.
func (s *State) NoneCanSend(slot, fp string, holders []string) bool {
	return !slices.ContainsFunc(holders, func(node string) bool { return s.Keys[slot][node].List().Get(fp).Obstacle == "" })
}

// SameSerial reports whether node is one of nodes, or its token in the slot has the same serial number as the token of one of them. Nodes
// may share a token.
func (s *State) SameSerial(slot, node string, nodes []string) bool {
	seats := s.Slots[slot].Seats
	return slices.ContainsFunc(nodes, func(other string) bool {
		return other == node || (seats[node].Serial != "" && seats[other].Serial == seats[node].Serial)
	})
}
