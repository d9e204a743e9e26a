package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// AccessBySharing returns the access that a new token adds if some slot already has or had that token, as with an HSM that several nodes share.
// Making the token wait for admission does not help, because the keys are already on it. Serial numbers are not unique, so a match only
// requires approval, and is not refused.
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

// EscrowAccess returns the people and applications with codes of a slot. They can open keys in escrow for its master escrow keys.
func (s *State) EscrowAccess(slot model.Slot) (changes []access.Change) {
	for _, g := range append(slot.Tokens(), model.GrantsInSlot(slot.Label, s.AccessInputs().appGrants(slot))...) {
		g.ViaEscrow = true
		if !g.Waits && g.Way != access.Node && g.Way != access.Unattended {
			changes = append(changes, access.Change{Grant: g})
		}
	}
	return changes
}
