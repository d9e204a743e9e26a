package state

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// This file records on which nodes a slot of the lost cluster was closed, so that a restore closes it there again.

// opensForCeremonies reports whether a token is a guarded one of an offline machine. If it is active, that is only for this backup.
func (s *State) opensForCeremonies(v model.Vacancy) bool { return s.Settings.Offline && v.Guarded() }

// closesSeat reports whether a restore of s closes the token that replaces a seat.
func (s *State) closesSeat(slot model.Slot, seat model.Seat) bool {
	return s.opensForCeremonies(seat.Vacancy()) || slot.IsClosedEverywhere() || (slot.IsDeactivated() && seat.State != model.Active)
}

// closesVacancy reports whether a restore of s closes the token that replaces one that is already lost.
func (s *State) closesVacancy(slot model.Slot, v model.Vacancy) bool {
	return s.opensForCeremonies(v) || slot.IsClosedEverywhere()
}

// interimTokens returns the admitted tokens of a slot during an unfinished restore, and the lost ones that are not replaced yet. Each is
// closed if it is closed now, or if this restore is still to close it.
func (s *State) interimTokens(slot model.Slot) (tokens []model.LostToken) {
	slot.Seats = maps.Clone(slot.Seats)
	maps.DeleteFunc(slot.Seats, func(_ string, seat model.Seat) bool { return seat.Waits })

	closed := s.formerlyClosed(slot)
	for _, node := range cow.SortedKeys(slot.Seats) {
		t := s.lostTokenOn(slot, node)
		t.Closed = t.Closed || slices.Contains(closed, node)
		tokens = append(tokens, t)
	}

	_, left := s.replacedTokens(slot, s.LostSlot(slot.Label).Access.LastTokens())
	for _, t := range left {
		t.Closed = t.Closed || s.closesVacancy(slot, model.Vacancy{Mode: t.Mode, Kept: t.Kept})
		tokens = append(tokens, t)
	}
	return tokens
}

// formerlyClosed returns the nodes whose token in a slot replaces a closed one. A further token counts if all lost ones were closed.
func (s *State) formerlyClosed(slot model.Slot) []string {
	lost := s.LostSlot(slot.Label).Access.LastTokens()
	pairs, _ := s.replacedTokens(slot, lost)
	anyOpen := slices.ContainsFunc(lost, func(t model.LostToken) bool { return !t.Closed })
	return slices.DeleteFunc(cow.SortedKeys(slot.Seats), func(node string) bool {
		was, paired := pairs[node]
		return (paired && !was.Closed) || (!paired && anyOpen)
	})
}

// Reopened returns the nodes on which a slot is active although it was closed in the lost cluster. It leaves out nodes that store the code,
// because they cannot close the slot: Widenings has those.
func (s *State) Reopened(label string) []string {
	if !s.Unfinished() || !s.LostSlot(label).WasClosed() {
		return nil
	}

	slot := s.Slots[label]
	return slices.DeleteFunc(s.formerlyClosed(slot), func(node string) bool {
		seat := slot.Seats[node]
		return seat.State != model.Active || !seat.Vacancy().Guarded()
	})
}
