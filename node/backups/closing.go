// This file gets keys backed up before their slot is closed. Keys can be backed up only while their slot is open, and some slots are
// opened only briefly.

package backups

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

// Unsaved are the keys of a slot that need a backup of this node before the slot is closed.
type Unsaved struct {
	Keys   []catalog.Key `json:"keys"`
	NoCode bool          `json:"no_recovery_code"` // no backup is possible until the recovery code is created or entered

	Problem string `json:"problem,omitempty"` // why keys may be lost with this node, despite the backup before closing
}

// String returns a sentence without a full stop that names the keys, or "" if there are none.
func (u Unsaved) String() string {
	if len(u.Keys) == 0 {
		return ""
	}
	where := ""
	if slices.ContainsFunc(u.Keys, catalog.Key.Restorable) {
		where = " on another machine"
	}
	return "There is no current backup" + where + " of the " + catalog.Named(u.Keys)
}

// Finding says, without a full stop, what the backup before closing has not achieved, or "" if it has succeeded.
func (u Unsaved) Finding() string {
	switch {
	case len(u.Keys) == 0:
		return u.Problem
	case u.Problem == "":
		return u.String()
	}
	return u.String() + ": " + u.Problem
}

// Unsaved returns the keys of a slot that a backup of this node would protect better than they are now.
func (b *Backups) Unsaved(slot string) Unsaved {
	remote := slices.ContainsFunc(b.Runs(), func(r model.BackupRun) bool { return !r.Local })
	return b.unsaved(b.verified(), b.h.Name(), slot, remote)
}

// UnsavedOn is Unsaved for any node. Of another node's backups, only what it has reported counts.
func (b *Backups) UnsavedOn(node, slot string) Unsaved {
	if node == b.h.Name() {
		return b.Unsaved(slot)
	}
	remote := slices.ContainsFunc(b.h.State().Backup.Runs[node], func(r model.BackupRun) bool { return !r.Local && r.Target != "" })
	return b.unsaved(catalog.Catalog{}, node, slot, remote)
}

// unsaved is catalog.Catalog.Unsaved without the keys that a person has accepted. No key of a rehearsal needs a backup.
func (b *Backups) unsaved(own catalog.Catalog, node, slot string, remote bool) Unsaved {
	s := b.h.State()
	u := Unsaved{Keys: []catalog.Key{}, NoCode: !catalog.Possible(s)}
	if s.IsRehearsal() {
		return u
	}

	for _, k := range own.Unsaved(s, node, slot, remote) {
		if k.Status != catalog.Accepted {
			u.Keys = append(u.Keys, k)
		}
	}
	return u
}

// Save returns once no key of a slot is Unsaved. It only brings forward the automatic backup, and reveals nothing, so the
// permission to close the slot is enough.
func (b *Backups) Save(ctx context.Context, actor model.Actor, slot string) error {
	if err := state.Authorize(b.h.State(), actor, b.h.Name(), model.MayActivate, slot); err != nil {
		return acts.Refusing(err)
	}

	asked := map[*target]bool{}
	for ended := false; ; {
		u := b.Unsaved(slot)
		if len(u.Keys) == 0 {
			return nil
		}
		if _, err := b.deps.Slots.Token(slot); err != nil {
			return err
		}

		switch {
		case u.NoCode:
			return acts.Refuse("no backup can be created until a security officer has created or entered the recovery code, " +
				"under Backups or with \"keyferry backup code\"")
		case ended:
			return acts.Refuse("%s", b.failures())
		}

		if ended = b.requestBackups(asked); ended {
			continue
		}
		if retry.Sleep(ctx, minCheckInterval/2) != nil {
			return acts.Refuse("the backup was not stored in time")
		}
	}
}

// AwaitSecondCopy returns once each key of a slot would survive the loss of this node, in a cluster that has others. It waits only for
// copies that are under way. A backup on the node's own disk satisfies Save, but is lost together with the token's code.
func (b *Backups) AwaitSecondCopy(ctx context.Context, slot string) error {
	for {
		s := b.h.State()
		keys := catalog.SingleCopies(s, b.h.Name(), slot)
		if len(keys) == 0 || len(s.Nodes) < 2 || s.IsRehearsal() {
			return nil
		}

		if !b.isCopying(s, slot, keys) || retry.Sleep(ctx, minCheckInterval/2) != nil {
			return acts.Refuse("no other token, and no backup on another machine, has the %s: add a backup destination, or copy the keys to another node",
				catalog.Named(keys))
		}
	}
}

// isCopying reports whether one of some keys is on its way to another node, and has not failed to get there before.
func (b *Backups) isCopying(s *state.State, slot string, keys []catalog.Key) bool {
	if !b.h.Cluster.Status().Quorum {
		return false
	}

	wanted := map[string]bool{}
	for _, k := range keys {
		wanted[k.Fingerprint] = true
	}
	return slices.ContainsFunc(coverage.Ways(s, slot, s.Slots[slot].Sync, b.h.Now()), func(w coverage.Way) bool {
		return wanted[w.Key] && w.Failure == "" && (w.State == coverage.WayDue || w.State == coverage.WayGoing)
	})
}

// requestBackups makes Watch start one backup at each target, after any that is in progress. It reports whether all have ended.
func (b *Backups) requestBackups(asked map[*target]bool) (ended bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	ended = true
	for _, t := range b.active() {
		if !asked[t] && !t.storing {
			asked[t] = true
			t.requested = true
			b.wakeUp()
		}
		ended = ended && !t.requested && !t.storing
	}
	return ended
}

// failures explains why the last backup did not cover the keys.
func (b *Backups) failures() string {
	var list []string
	for _, r := range b.Runs() {
		if r.Error != "" {
			list = append(list, fmt.Sprintf("the backup failed in %s: %s", r.Target, r.Error))
		} else if r.Unlisted != "" {
			list = append(list, fmt.Sprintf("the backup cannot be verified in %s: %s", r.Target, r.Unlisted))
		}
	}
	if len(list) == 0 {
		return "the backup has left keys out (\"keyferry backup create\" says why)"
	}
	return strings.Join(list, "; ")
}

// hurryIfOpened shortens the wait for the next backup when a user has opened a slot of this node. The caller holds b.mu.
func (b *Backups) hurryIfOpened(s *state.State) {
	opened := map[string]time.Time{}
	for label, slot := range s.Slots {
		if seat := slot.Seats[b.h.Name()]; seat.State == model.Active && seat.Mode != model.Generated {
			opened[label] = seat.Opened
			if !seat.Opened.Equal(b.opened[label]) {
				for _, t := range b.all() {
					t.pace.Hurry()
				}
			}
		}
	}
	b.opened = opened
}
