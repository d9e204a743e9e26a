package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// AccessByJoining returns the access that admitting a token to a slot adds, both to the keys of the slot and to the keys that the token
// brings.
func (s *State) AccessByJoining(slot model.Slot, seat model.Seat) (changes []access.Change) {
	g := s.AccessInputs()
	after := slot
	seat.Waits = false
	after.Seats = cow.With(slot.Seats, seat.Node, seat)
	for _, origin := range s.SlotsWithIDs(seat.From.Items()) {
		if origin.ID() != slot.ID() {
			origin.Removed = origin.Removed.WithoutSerials(func(t model.RemovedToken) bool { return t.Serial != seat.Serial })
			changes = append(changes, s.AccessBeyondOrigin(origin, after, seat, nil)...)
		}
	}

	if slices.Contains(seat.From.Items(), slot.ID()) {
		changes = append(changes, s.AccessBeyondOrigin(slot, after, seat, nil)...)
	}
	if before, guarded := s.guardedPlaces(slot); guarded {
		changes = append(changes, access.Widened(before, g.PlaceGrants(after))...)
	}
	return changes
}

// guardedPlaces returns the grants of the tokens with which a new token is compared. guarded is false if there is nothing to compare
// with: for the first token of a slot, and after a restore, where a vacancy takes the place of the lost tokens (restore_vacancies.go).
func (s *State) guardedPlaces(slot model.Slot) (places []access.Grant, guarded bool) {
	places = s.AccessInputs().PlaceGrants(slot)
	if slices.ContainsFunc(places, func(g access.Grant) bool { return g.Way == access.Node && !g.Waits }) {
		// Keys that are only on removed tokens are still protected, so the people with the codes of those tokens count. The serial
		// numbers are dropped, because a serial number does not prove that a token is the same.
		if slot.Removed.Stranded() {
			slot.Removed = slot.Removed.WithoutSerials(func(model.RemovedToken) bool { return true })
			places = append(places, slices.DeleteFunc(slot.RemovedPlaces(), func(g access.Grant) bool { return !g.HeldByPeople() })...)
		}
		return places, true
	}

	// The slot has no admitted token, so only the admitted token that left last counts. The others left while the slot was in use, and
	// the slot may have keys that they must not get.
	var last model.RemovedToken
	for _, t := range slot.Removed.Tokens {
		if !t.Waited {
			last = t
		}
	}
	slot.Removed = slot.Removed.WithoutSerials(func(t model.RemovedToken) bool { return t != last })
	return append(places, slot.RemovedPlaces()...), last.Node != "" && (s.Backup.After == nil || last.Time.After(s.Backup.After.Time))
}

// AccessBySharing returns the access that a new token adds if some slot already has or had that token, as with an HSM that several nodes
// share. Making the token wait for admission does not help, because the keys are already on it. Serial numbers are not unique, so a match
// only requires approval, and is not refused.
func (s *State) AccessBySharing(slot model.Slot, seat model.Seat) (changes []access.Change) {
	after := slot
	after.Seats = cow.With(slot.Seats, seat.Node, seat)

	var (
		had  []model.Slot // the slot that the token left last, and the slots that have it now
		last model.RemovedToken
	)
	for _, other := range append(s.AllSlots(), slot) {
		for _, t := range other.Removed.Tokens {
			if t.Serial == seat.Serial && !t.Time.Before(last.Time) && (t.Keys > 0 || !t.Listed || other.Label == slot.Label) {
				had = []model.Slot{other}
				last = t
			}
		}
	}

	level := last.Level
	for _, label := range cow.SortedKeys(s.Slots) {
		other := s.Slots[label]
		for _, node := range cow.SortedKeys(other.Seats) {
			same := other.Seats[node]
			if same.Serial != seat.Serial {
				continue
			}
			had = append(had, other)
			level = max(level, same.Level)
			if label != slot.Label { // the keys of slot would also appear in other
				changes = append(changes, s.AccessBeyondOrigin(after, other, same, nil)...)
			}
		}
	}

	// The requester already has the token's code, so the only new access is that the node stores the code.
	for _, origin := range had {
		changes = append(changes, slices.DeleteFunc(s.AccessBeyondOrigin(origin, after, seat, nil),
			func(c access.Change) bool { return c.Way != access.Unattended })...)
	}

	if model.LowersLevel(level, seat.Level) { // the token's keys could then be copied to lower levels
		changes = append(changes, access.Change{Grant: levelLimit(slot.Label, seat, seat.Level),
			Was: new(levelLimit(slot.Label, model.Seat{}, level)), From: slot.Label})
	}
	return changes
}
