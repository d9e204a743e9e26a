package fsm

import (
	"maps"
	"slices"
)

// This file records on which nodes a slot of the lost cluster was closed, so that a restore closes it there again.

// isDeactivated reports whether a person has deactivated a slot on some node.
func (s Slot) isDeactivated() bool {
	for _, seat := range s.Seats {
		if seat.ClosedBy != "" {
			return true
		}
	}
	return false
}

// isClosedEverywhere reports whether a person has deactivated a slot, and no admitted token of it is active.
func (s Slot) isClosedEverywhere() bool {
	for _, seat := range s.Seats {
		if seat.State == Active && !seat.Waits {
			return false
		}
	}
	return s.isDeactivated()
}

// opensForCeremonies reports whether a token is a guarded one of an offline machine. If it is active, that is only for this backup.
func (s *State) opensForCeremonies(v Vacancy) bool { return s.Settings.Offline && v.Guarded() }

// closesSeat reports whether a restore of s closes the token that replaces a seat.
func (s *State) closesSeat(slot Slot, seat Seat) bool {
	return s.opensForCeremonies(seat.vacancy()) || slot.isClosedEverywhere() || (slot.isDeactivated() && seat.State != Active)
}

// closesVacancy reports whether a restore of s closes the token that replaces one that is already lost.
func (s *State) closesVacancy(slot Slot, v Vacancy) bool {
	return s.opensForCeremonies(v) || slot.isClosedEverywhere()
}

// lastTokens returns the tokens that a slot had when the cluster was last lost.
func (a LostAccess) lastTokens() []LostToken {
	if len(a.Interim) > 0 {
		return a.Interim
	}
	return a.Tokens
}

// interimTokens returns the admitted tokens of a slot during an unfinished restore, and the lost ones that are not replaced yet. Each is
// closed if it is closed now, or if this restore is still to close it.
func (s *State) interimTokens(slot Slot) (tokens []LostToken) {
	slot.Seats = maps.Clone(slot.Seats)
	maps.DeleteFunc(slot.Seats, func(_ string, seat Seat) bool { return seat.Waits })

	closed := s.formerlyClosed(slot)
	for _, node := range sorted(slot.Seats) {
		t := s.lostTokenOn(slot, node)
		t.Closed = t.Closed || slices.Contains(closed, node)
		tokens = append(tokens, t)
	}

	_, left := s.replacedTokens(slot, s.lostSlot(slot.Label).Access.lastTokens())
	for _, t := range left {
		t.Closed = t.Closed || s.closesVacancy(slot, Vacancy{Mode: t.Mode, Kept: t.Kept})
		tokens = append(tokens, t)
	}
	return tokens
}

// formerlyClosed returns the nodes whose token in a slot replaces a closed one. A further token counts if all lost ones were closed.
func (s *State) formerlyClosed(slot Slot) []string {
	lost := s.lostSlot(slot.Label).Access.lastTokens()
	pairs, _ := s.replacedTokens(slot, lost)
	anyOpen := slices.ContainsFunc(lost, func(t LostToken) bool { return !t.Closed })
	return slices.DeleteFunc(sorted(slot.Seats), func(node string) bool {
		was, paired := pairs[node]
		return (paired && !was.Closed) || (!paired && anyOpen)
	})
}

// WasClosed reports whether a person had deactivated a slot of the lost cluster on some node, or the slot opened only for ceremonies.
func (l LostSlot) WasClosed() bool {
	return slices.ContainsFunc(l.Access.lastTokens(), func(t LostToken) bool { return t.Closed })
}

// Reopened returns the nodes on which a slot is active although it was closed in the lost cluster. It leaves out nodes that store the code,
// because they cannot close the slot: Widenings has those.
func (s *State) Reopened(label string) []string {
	if !s.Unfinished() || !s.lostSlot(label).WasClosed() {
		return nil
	}

	slot := s.Slots[label]
	return slices.DeleteFunc(s.formerlyClosed(slot), func(node string) bool {
		seat := slot.Seats[node]
		return seat.State != Active || !seat.vacancy().Guarded()
	})
}
