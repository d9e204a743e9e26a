// This file decides which keys a backup gives by default after a cluster was restored. The keys then come from several backups, in any
// order. An older backup may have a key with earlier names, or keys that the cluster no longer had, whose names other keys need. Such
// keys are restored only if they are selected.

package restore

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/internal/backups/catalog"
	"github.com/keyferry/keyferry/internal/cluster/fsm"
	"github.com/keyferry/keyferry/node/keysync"
)

// followPlan marks the keys of a slot that the restore plan does not take from this backup. then returns the state in the backup.
func followPlan(s *fsm.State, m backup.Manifest, then func() (*fsm.State, error), slot Slot) error {
	if !s.Unfinished() || m.Cluster.ID != s.Cluster.ID || m.Created.After(s.Backup.After.Made) {
		return nil
	}

	lost, planned := s.Backup.After.Slots[slot.Slot]
	if !planned {
		return nil
	}

	taken := catalog.NamesInLost(s, lost)
	for i := range slot.Keys {
		k := &slot.Keys[i]
		if !k.Chosen() {
			continue
		}

		fp := k.Key.Fingerprint
		want, expected := lost.Keys[fp]
		_, vanished := s.VanishedKey(slot.Slot, fp)
		switch {
		case vanished && taken.Other(fsm.Held{Class: k.Key.Class, Label: k.Key.Label, ID: k.Key.ID}):
			k.Deleted = "it had vanished before the cluster was lost, and another key has its ID, or a label that they may not share"
		case !expected && !vanished && m.Created.Before(s.Backup.After.Made):
			k.Deleted = "the cluster no longer had it at " + s.Backup.After.Made.UTC().Format(time.RFC3339)
		case expected:
			before, err := then()
			if err != nil {
				return err
			}
			if !catalog.IsLatest(want.Latest, m, before, slot.Slot, fp) {
				k.Outdated = "this backup has earlier names or certificates" + whereLatest(want)
			}
		}
	}

	return nil
}

// whereLatest completes a sentence with the backup that has the current names and certificates of a key, if that is known.
func whereLatest(k fsm.LostKey) string {
	_, file, _ := strings.Cut(k.Stored, "/")
	switch {
	case k.Uploaded && !k.Latest.Outdated:
		return "; the current ones are in the uploaded backup"
	case file != "" && k.Latest.Backup != "":
		return "; the current ones are in " + file
	case k.Latest.Node != "":
		return "; look for the current ones in the newest backup of " + k.Latest.Node
	}
	return ""
}

// laterState returns a warning if a backup of the lost cluster has accounts or settings that the restored one lacks, or "".
func laterState(s *fsm.State, m backup.Manifest) string {
	after := s.Backup.After
	if !s.Unfinished() || m.Cluster.ID != s.Cluster.ID || m.Cluster.Generation == s.Cluster.Generation || !m.Created.After(after.Made) {
		return ""
	}
	return fmt.Sprintf("this backup is newer than the one of %s from which the cluster was restored. Only its keys are restored: "+
		"repeat later changes to accounts, policies and slots, or restore the cluster again from the newest backup", after.Made.UTC().Format(time.RFC3339))
}

// Skipped returns why a key that could be imported is restored only if it is selected, or "".
func (k Key) Skipped() string {
	if k.Action != keysync.ActionImport {
		return ""
	}
	return cmp.Or(k.Destroyed, k.Deleted, k.Outdated)
}
