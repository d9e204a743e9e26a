package node

import (
	"context"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/local"
)

const (
	quickScanTimeout   = time.Second     // for listing the keys of a slot that is closed without a backup
	finalBackupTimeout = 5 * time.Minute // for the backup before a slot is closed
)

// Unsaved returns the keys of a slot that need a backup before it is closed here. It lists the token first, because a key may be a
// moment old, but does not wait long for that.
func (m *Member) Unsaved(ctx context.Context, slot string) backups.Unsaved {
	if m.Slots.IsOpen(slot) {
		brief, cancel := context.WithTimeout(ctx, quickScanTimeout)
		m.host.Go(func() {
			defer cancel()
			_ = m.Keys.Look(brief, slot) // on error, the previous list is used
		})
		<-brief.Done()
	}
	return m.Backups.Unsaved(slot)
}

// Deactivate closes a slot on this node, and returns the keys that are left without a backup. With backUp it backs them up first, and
// leaves the slot open if that fails.
func (m *Member) Deactivate(ctx context.Context, caller callers.Caller, slot string, backUp bool) (backups.Unsaved, error) {
	if backUp && m.Slots.IsOpen(slot) {
		if err := m.Slots.CheckDeactivate(ctx, caller, slot); err != nil {
			return backups.Unsaved{}, err
		}
		saving, cancel := context.WithTimeout(ctx, finalBackupTimeout)
		defer cancel()
		err := m.Keys.Look(saving, slot)
		if err == nil {
			err = m.Backups.Save(saving, caller.Actor, slot)
		}
		if err != nil {
			return backups.Unsaved{}, acts.Refuse("slot %q is still active, because its keys were not backed up: %w. "+
				"Try again, or deactivate the slot without a backup", slot, err)
		}
	} else if backUp {
		if u := m.Backups.Unsaved(slot); len(u.Keys) > 0 {
			return u, acts.Refuse("slot %q is already closed, so its keys cannot be backed up: activate it first. %s", slot, u)
		}
	}

	u := m.Unsaved(ctx, slot)
	if len(u.Keys) > 0 {
		local.Show(caller, local.Consequence{Kind: local.Next, Subject: "No backup while the slot is closed", Text: u.String()})
	}

	return u, m.Slots.Deactivate(ctx, caller, slot)
}
