// This file carries out cluster-wide decisions on this node's token. It destroys keys by order, and seals the keys that every node
// has. To seal a key is to make it non-extractable.

package keysync

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/backups/catalog"
	"github.com/keyferry/keyferry/internal/backups/checklist"
	"github.com/keyferry/keyferry/internal/cluster/fsm"
	"github.com/keyferry/keyferry/internal/sys/retry"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/inventory"
)

// startDestroyAndSeal starts the destruction and sealing that are due on this node, and returns when to check again.
func (y *engine) startDestroyAndSeal(ctx context.Context, s *fsm.State) (again time.Time) {
	me := y.h.Name()
	doomed := map[string][]string{} // by slot
	for _, d := range s.Destroyed {
		if s.HeldByRestore(d.Time) { // the order may have been withdrawn after the backup
			continue
		}
		if n, asked := d.Nodes[me]; asked && n.Time.IsZero() && y.around.Slots.IsOpen(d.Slot) {
			doomed[d.Slot] = append(doomed[d.Slot], d.Key.Fingerprint)
		}
	}

	begin := func(what string, f func() error) {
		again = retry.Soonest(again, y.tasks.begin(y.h.Go, what, f))
	}

	for label, prints := range doomed {
		begin("destroy/"+label, func() error { return y.destroyHere(ctx, label, prints) })
	}

	for label := range s.Slots {
		if !y.around.Slots.IsOpen(label) {
			continue
		}
		if prints := sealsDue(s, label, me); len(prints) > 0 {
			begin("seal/"+label, func() error { return y.sealHere(ctx, label, prints) })
		}
	}
	return again
}

// HasKeysToSeal reports whether this node is about to seal keys of a slot.
func (y *engine) HasKeysToSeal(s *fsm.State, label string) bool {
	return len(sealsDue(s, label, y.h.Name())) > 0
}

// sealsDue returns the keys that a node is to seal as soon as their slot is active, in order.
func sealsDue(s *fsm.State, label, node string) []string {
	if heldByRestore(s, label) {
		return nil
	}

	slot := s.Slots[label]
	prints := dueToReseal(s, slot, node)
	if sealsAny(s, slot) && slot.Sync.ByItself() {
		prints = append(prints, dueToSeal(s, slot, sealable(s, slot, node))...)
	}

	slices.Sort(prints)
	return slices.Compact(prints)
}

// heldByRestore reports whether more tokens may still come back and need the keys of a slot. A slot that is about to be closed again cannot
// wait for the rest of the checklist.
func heldByRestore(s *fsm.State, label string) bool {
	return s.Unfinished() && !checklist.MayClose(s, label)
}

// destroyHere destroys keys on this node's token and reports each result to the cluster.
func (y *engine) destroyHere(ctx context.Context, label string, prints []string) error {
	slices.Sort(prints)
	if err := y.around.Keys.Seek(ctx, label, prints); err != nil {
		return err
	}

	destroy := acts.Act{Actor: y.h.Self(), Permission: fsm.MaySynchronize, Name: "key.destroy-here", Object: "slot/" + label,
		Detail: "by order: " + acts.ListKeys(prints)}
	results, err := y.around.Keys.Change(ctx, label, destroy, prints, func(token *hsm.Token, ctx context.Context, keys []hsm.Key) ([]hsm.Changed, error) {
		for _, fp := range prints { // the act has begun, so an order that still stands can no longer be withdrawn
			if _, ordered := y.h.State().Destruction(label, fp); !ordered {
				return nil, acts.Refuse("nothing was destroyed, because the order for the key %s has ended", acts.Short(fp))
			}
		}
		return inventory.DestroyCertain(token, ctx, keys)
	})
	if err != nil {
		return err
	}

	token, err := y.around.Slots.Token(label)
	if err != nil {
		return err
	}

	objects, err := token.Objects(ctx, 0, false)
	if err != nil {
		return err
	}

	var errs []error
	for _, fp := range prints {
		c, found := results[fp]
		problem := ""
		if found && c.Err != nil {
			problem = acts.Line(c.Err.Error())
		} else {
			// The token was searched for the key's names above. So an incomplete listing matters only if the cluster still lists the
			// key here, and the worker had no handle for it. If a hidden second copy shows up later, the order destroys that too.
			_, unaccounted := y.h.State().Keys[label][y.h.Name()].Keys[fp]
			listing := objects
			listing.Incomplete = objects.Incomplete && unaccounted && !found
			problem = acts.Line(inventory.Lingers(y.h.State(), label, y.h.Name(), fp, listing))
		}

		if problem != "" {
			errs = append(errs, fmt.Errorf("key %s: %s", acts.Short(fp), problem))
		}
		_, err := y.h.Cluster.Apply(ctx, &fsm.ReportDestroyed{Slot: label, Key: fp, Problem: problem}, y.h.Self())
		errs = append(errs, err)
	}

	y.around.Keys.Nudge()
	return errors.Join(errs...)
}

// sealsAny reports whether a slot seals keys, by its policy or for a client.
func sealsAny(s *fsm.State, slot fsm.Slot) bool {
	for _, c := range s.SigningClients {
		if c.SealsIn(slot.Label) {
			return true
		}
	}
	return slot.Sync.Seal
}

// sealable returns the keys of the node me that are to be sealed, and that every participating node certainly has. A node that the
// policy names and that has no token yet blocks all sealing. So does having only one token, however many nodes see it: no other token
// could ever receive the keys.
func sealable(s *fsm.State, slot fsm.Slot, me string) []string {
	var part []string
	for name := range s.Nodes {
		if _, seated := slot.Seats[name]; slot.Takes(name) && (seated || slices.Contains(slot.Sync.Nodes, name)) {
			part = append(part, name)
		}
	}

	if coverage.SameTokens(slot).Count(part) < 2 || !slices.Contains(part, me) || slot.Seats[me].Family != "" { // see cannotSeal
		return nil
	}

	held := s.Keys[slot.Label]
	var prints []string
	for fp, h := range held[me].Keys {
		all := h.Extractable && slot.Sync.Moves(h) && h.Obstacle == "" && (slot.Sync.Seal || s.SealRequested(slot.Label, fp))
		for i := 0; all && i < len(part); i++ {
			all = coverage.Certain(held[part[i]].Keys[fp])
		}
		if all {
			prints = append(prints, fp)
		}
	}

	slices.Sort(prints)
	return prints
}

// cannotSeal returns why a participating token cannot seal keys, or "". Devices that copy keys under their owner's wrapping key
// cannot.
func cannotSeal(slot fsm.Slot, p fsm.SyncPolicy) string {
	for _, node := range slices.Sorted(maps.Keys(slot.Seats)) {
		if family := slot.Seats[node].Family; family != "" && p.Takes(node) {
			return fmt.Sprintf("the %s of %s cannot change that for an existing key", hsm.DevicesOf(family), node)
		}
	}
	return ""
}

// sealHere makes keys on this node's token not extractable.
func (y *engine) sealHere(ctx context.Context, label string, prints []string) error {
	s := y.h.State()
	why := "as their clients have asked: "
	if s.Slots[label].Sync.Seal {
		why = "by the synchronization settings of the slot: "
	} else if !slices.ContainsFunc(prints, func(fp string) bool { return !s.SealsAgain(label, fp) }) {
		why = "as before they were restored: "
	}

	seal := acts.Act{Actor: y.h.Self(), Permission: fsm.MaySynchronize, Name: "key.seal", Object: "slot/" + label,
		Detail: why + acts.ListKeys(prints)}
	results, err := y.around.Keys.Change(ctx, label, seal, prints, (*hsm.Token).Seal)
	if err != nil {
		return err
	}

	var errs []error
	for fp, c := range results {
		if c.Err != nil {
			errs = append(errs, fmt.Errorf("key %s: %w", acts.Short(fp), c.Err))
		}
	}

	if err := y.around.Keys.Report(ctx, label); err != nil {
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// dueToSeal returns those sealable keys among prints that do not have to wait for a backup. Keys are sealed without a backup only if
// the slot's policy says so, never at a client's request alone.
func dueToSeal(s *fsm.State, slot fsm.Slot, prints []string) []string {
	if (slot.Sync.Seal && !slot.Sync.BackupFirst) || len(prints) == 0 {
		return prints
	}
	return catalog.Sealable(s, slot.Label, prints)
}

// countSealing counts the keys that policy p seals now, those that only wait for a backup, and the due keys that no backup restores.
func countSealing(s *fsm.State, label string, p fsm.SyncPolicy) (due, waiting, unsaved int) {
	slot := s.Slots[label]
	slot.Sync = p
	if !p.Seal {
		return 0, 0, 0
	}

	all := map[string]bool{}
	for node := range slot.Seats {
		for _, fp := range sealable(s, slot, node) {
			all[fp] = true
		}
	}

	prints := dueToSeal(s, slot, slices.Collect(maps.Keys(all)))
	for _, f := range catalog.Fallbacks(s, label, prints, "") {
		if !f.Restorable() {
			unsaved++
		}
	}
	return len(prints), len(all) - len(prints), unsaved
}

// SealWaits returns what a key waits for before it is sealed, or "" if it is sealed or will not be.
func SealWaits(s *fsm.State, label, fingerprint string) string {
	slot := s.Slots[label]
	if s.SealsAgain(label, fingerprint) {
		return resealWaits(s, slot, fingerprint)
	}

	open := false
	for node, inventory := range s.Keys[label] {
		h := inventory.Keys[fingerprint]
		open = open || (h.Extractable && h.Obstacle == "" && slot.Takes(node) && slot.Sync.Moves(h))
	}

	switch {
	case !open || (!slot.Sync.Seal && !s.SealRequested(label, fingerprint)):
		return ""
	case cannotSeal(slot, slot.Sync) != "":
		return cannotSeal(slot, slot.Sync) + ", so copies there stay extractable"
	case !slot.Sync.ByItself():
		return "it waits until the slot is set to copy its keys"
	case heldByRestore(s, label):
		return waitsForChecklist
	case len(dueToSeal(s, slot, []string{fingerprint})) == 1:
		return "each node makes it non-extractable once all participating nodes have it, on at least two tokens, and its slot is active"
	}

	return waitsForBackup(s, label, fingerprint)
}

const waitsForChecklist = "it waits until each item on the checklist of the restore is done or dismissed"

// waitsForBackup says which backup a key needs before it is sealed.
func waitsForBackup(s *fsm.State, label, fingerprint string) string {
	if catalog.OfKey(s, label, fingerprint).Restorable() {
		return "it waits for a backup on another machine"
	}
	return "it waits for a backup"
}
