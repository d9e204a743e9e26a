package node

import (
	"context"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/local"
)

const (
	quickScanTimeout   = time.Second // for listing the keys of a slot that is closed without a backup
	finalBackupTimeout = time.Minute // for the backup before a slot is closed, which may be urgent
)

// Unsaved returns the keys of a slot that need a backup before it is closed here. It lists the token first, because a key may be a
// moment old, but does not wait long for that.
func (m *Member) Unsaved(ctx context.Context, slot string) backups.Unsaved {
	if m.Slots.IsOpen(slot) {
		brief, cancel := context.WithTimeout(ctx, quickScanTimeout)
		defer cancel()
		_ = m.lookUntil(brief, slot) // on error, the previous list is used
	}
	return m.Backups.Unsaved(slot)
}

// Deactivate closes a slot on this node, and returns the keys that are left without a backup. Unless skipBackup is set, it first backs up
// the keys that need it. It closes the slot even if that fails, or if the caller leaves meanwhile.
func (m *Member) Deactivate(ctx context.Context, caller callers.Caller, slot string, skipBackup bool) (backups.Unsaved, error) {
	unsaved := m.Unsaved(ctx, slot)
	if len(unsaved.Keys) > 0 && (skipBackup || unsaved.NoCode) {
		local.Show(caller, local.Consequence{Kind: local.Next, Subject: "No backup while the slot is closed", Text: unsaved.String()})
	}
	if skipBackup || !m.Slots.IsOpen(slot) {
		return unsaved, m.Slots.Deactivate(ctx, caller, slot)
	}

	if err := m.Slots.CheckDeactivate(ctx, caller, slot); err != nil {
		return backups.Unsaved{}, err
	}

	err := m.backUpBeforeClosing(ctx, caller, slot)
	unsaved = m.Backups.Unsaved(slot)
	if err != nil {
		unsaved.Problem = acts.Line(err.Error())
	}
	return unsaved, m.Slots.Deactivate(context.WithoutCancel(ctx), caller, slot)
}

// backUpBeforeClosing lists a token, backs up its unsaved keys, and lets their first copies arrive. It returns after finalBackupTimeout at
// the latest.
func (m *Member) backUpBeforeClosing(ctx context.Context, caller callers.Caller, slot string) error {
	ctx, cancel := context.WithTimeout(ctx, finalBackupTimeout)
	defer cancel()

	var unlisted error
	if m.Cluster.Status().Quorum { // without it, no new key could be recorded
		unlisted = m.lookUntil(ctx, slot)
	}
	if err := m.Backups.Save(ctx, caller.Actor, slot); err != nil {
		return err
	}
	if unlisted != nil {
		return fmt.Errorf("its token could not be listed, so the newest keys may be in no backup: %w", unlisted)
	}
	return m.Backups.AwaitSecondCopy(ctx, slot)
}

// lookUntil lists a token, and returns when ctx ends even if an earlier scan still holds it up.
func (m *Member) lookUntil(ctx context.Context, slot string) error {
	done := make(chan error, 1)
	m.host.Go(func() { done <- m.Keys.Look(ctx, slot) })

	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
