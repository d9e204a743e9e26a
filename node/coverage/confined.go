package coverage

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// This file describes the keys that can never be copied.

// confined reports whether a key is on one token, and can never get a second copy. That does not depend on how many nodes there are.
// A key that Keyferry has sealed is not confined, because it first got the copies and the backup that its slot asks for.
func (c *comparison) confined(k *KeyCoverage) bool {
	if !k.Stays || countDistinct(c.same, c.alike, k.Counted()) > 1 {
		return false
	}

	order, ordered := state.SealOrderOf(c.state, c.slot.Label, model.Held{Fingerprint: k.Key.Fingerprint})
	return !ordered || !order.Begun
}

// Stuck reports whether the key cannot be copied, although it needs further copies. A user can accept that, which leaves only gaps that
// can be closed.
func (k KeyCoverage) Stuck() bool {
	return k.Stays && k.Accepted == nil && (k.Lacks() || k.Alone || k.Confined)
}

// firstListing is the time in which a node usually lists the keys that a token had before it joined a slot.
const firstListing = 5 * time.Second

// LockedByProgram reports whether a program has probably created the key as non-extractable: it appeared after its slot was created,
// on a token that lets other keys out.
func (k KeyCoverage) LockedByProgram(slot model.Slot) bool {
	if ObstacleCode(k.obstacle) != ObstacleExtractable || k.Since.Sub(slot.Created) <= firstListing {
		return false
	}
	return slices.ContainsFunc(k.Holders, func(node string) bool { return slot.Seats[node].Sends != noScheme })
}
