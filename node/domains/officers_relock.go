// This file relocks the SO PINs that the relocking of a domain does not cover, such as those of a slot without one.

package domains

import (
	"bytes"
	"context"
	"slices"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/backups/restore"
)

// OfficerLocks returns the replaced locks that have SO PINs of a slot's tokens, the newest first. It leaves out the lock of the slot's
// domain, whose SO PINs are relocked with that.
func OfficerLocks(slot model.Slot, b model.Backup) (locks []model.SealedDomain) {
	for _, l := range slices.Backward(b.OfficerLocks) {
		covered := bytes.Equal(l.Lock, b.KeyLock()) || bytes.Equal(l.Lock, slot.Domain.Sealed.Lock)
		if !covered && HasOfficers(slot, l.Lock) {
			locks = append(locks, l)
		}
	}
	return locks
}

// HasOfficers reports whether a lock has the SO PIN of one of a slot's tokens.
func HasOfficers(slot model.Slot, lock []byte) bool {
	for node := range slot.Seats {
		if _, kept := slot.OfficerOf(node, lock); kept {
			return true
		}
	}
	return false
}

// OfficerNeeds returns the codes that relocking the SO PINs of some locks asks for.
func OfficerNeeds(locks []model.SealedDomain, b model.Backup) (n Needs) {
	for _, l := range locks {
		n.Code = true
		if NeedsEarlierCode(l, b) {
			n.Previous = true
			n.Spare = n.Spare || backups.OpensWithSpare(l)
		}
	}
	return n
}

// relocksOfficers reports whether the step Relock is about SO PINs alone. A domain that must be relocked comes first.
func relocksOfficers(slot model.Slot, b model.Backup) bool {
	domainLocked := slot.Domain.ID != "" && !slot.Domain.Opens(b)
	return !domainLocked && len(OfficerLocks(slot, b)) > 0
}

// relockOfficers wraps the SO PINs of one replaced lock for the current backup key. It needs no token, so the slot may be closed.
func (c ceremony) relockOfficers(ctx context.Context, s *state.State, q Request, begin *commands.BeginAct) (*restore.Opened, error) {
	code, digest, err := c.parse(q.Code, "recovery code")
	if err != nil {
		return nil, err
	}
	defer code.Clear()

	if digest != s.Backup.Code.Digest() {
		return nil, c.notCurrentCode()
	}
	if !backups.KnowsLock(c.h.Store, s.Backup) { // root on another node may have forged it
		return nil, c.unknownLock(s)
	}

	previous := q.Previous
	if len(previous) == 0 {
		previous = q.Spare
	}

	by := c.officerLockFor(previous)
	if NeedsEarlierCode(by, s.Backup) {
		if code, err = c.earlierCode(previous, by); err != nil {
			return nil, err
		}
		defer code.Clear()
	}

	lock, err := backups.ReadLock(by.Lock)
	if err != nil {
		return nil, err
	}

	unlocking := restore.Unlocking{Caller: c.caller, Slot: c.slot.Label, Lock: lock, Code: code, Cards: by.Cards}
	if by.Cards { // the act runs in a later request, with the last card
		c.caller = callers.Unreviewed(c.caller.Actor)
	}
	unlocking.Use = func(ctx context.Context, opening *hsm.Opening) error {
		c.running.Lock()
		defer c.running.Unlock()
		defer c.clear()

		c.opening = opening
		return c.h.Acts.DoAs(ctx, c.caller, begin, func() error { return c.passOfficers(ctx, by) })
	}
	return c.deps.Restores.Unlock(ctx, unlocking)
}

// officerLockFor returns the newest replaced lock that opens with the previous code, or without one. Failing that, it returns the newest.
func (c ceremony) officerLockFor(previous []byte) model.SealedDomain {
	locks := OfficerLocks(c.slot, c.backup)
	for _, l := range locks {
		if !NeedsEarlierCode(l, c.backup) || l.Code == digestOf(previous) || isRecoverySpare(previous, l) {
			return l
		}
	}
	return locks[0]
}

// passOfficers wraps the SO PINs of the open lock by for the current backup key, and records them.
func (c ceremony) passOfficers(ctx context.Context, by model.SealedDomain) error {
	officers, err := c.currentOfficers(ctx, by)
	if err != nil {
		return err
	}
	return c.h.Apply(ctx, &commands.RelockOfficers{Slot: c.slot.Label, Officers: officers}, c.h.Self())
}
