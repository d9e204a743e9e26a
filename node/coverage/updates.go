package coverage

import (
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/entries"
)

// Updates tells which copies of a slot's keys a package of names and certificates would change.
type Updates struct {
	held    map[string]model.Inventory
	reports *entries.Slot
}

// UpdatesIn returns the Updates of a slot.
func UpdatesIn(s *state.State, slot string, now time.Time) Updates {
	return Updates{held: s.Keys[slot], reports: entries.In(s, s.Slots[slot], now)}
}

// Helps reports whether mine, the copy on the node from, has names or certificates that theirs, the copy on the node to, should get.
func (u Updates) Helps(from, to string, mine, theirs model.Held) bool {
	if !theirs.Entry.IsZero() {
		return mine.Entry != theirs.Entry && u.reports.Helps(from, to, mine.Fingerprint)
	}
	return theirs.Fingerprint != "" && theirs.Behind(mine) && theirs.Behind(RemovalsOf(u.held, mine.Fingerprint).Offered(mine))
}
