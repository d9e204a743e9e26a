// This file tracks whether the admin token can relay for backups. A token that cannot wrap a package key for the backup key itself
// needs the admin token to pass that key on: see package rewrap.

package backups

import (
	"errors"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/rewrap"
)

// Relay returns the state of the admin token for the seat of a token whose backups need a relay, or "".
func (b *Backups) Relay(w model.Wrapping) string {
	switch {
	case !coverage.NeedsRelay(w):
	case b.noRelay.Load():
		return coverage.RelayRefused
	case rewrap.InSoftware(b.deps.Admin):
		return coverage.RelaySoftware
	}
	return ""
}

// relayed records whether the admin token has refused to relay. err is the result of backing up the token of seat.
func (b *Backups) relayed(seat model.Seat, err error) {
	refused := errors.Is(err, rewrap.ErrNoRelay)
	if coverage.NeedsRelay(seat.Wrapping) && (refused || err == nil) && b.noRelay.Swap(refused) != refused {
		b.deps.Reattest(seat.Module)
	}
}

// disclosure is rewrap.Disclosure for a backup. A token that is not tested yet may need the admin token, too.
func (b *Backups) disclosure() string {
	level := 0
	for _, slot := range b.h.State().Slots {
		if seat := slot.Seats[b.h.Name()]; seat.State == model.Active && (coverage.NeedsRelay(seat.Wrapping) || seat.Sends == coverage.Untested) {
			level = max(level, seat.Level)
		}
	}
	return rewrap.Disclosure(b.deps.Admin, level)
}
