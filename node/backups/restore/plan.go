// This file decides which keys a backup gives by default after a cluster was restored. The keys then come from several backups, in any
// order. An older backup may have a key with earlier certificates, or keys that the cluster no longer had, whose names other keys need.
// Such keys are restored only if they are selected.

package restore

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/keys/keysync"
)

// followPlan marks the keys of a slot that the restore plan does not take from this backup. then returns the state in the backup.
func followPlan(s *state.State, m backup.Manifest, then func() (*state.State, error), slot Slot) error {
	if s.Backup.After == nil || m.Cluster.ID != s.Cluster.ID {
		return nil
	}

	lost, planned := s.Backup.After.Slots[slot.Slot]
	for i, k := range slot.Keys { // also after the checklist: the cluster has no other record of such a destruction
		if lost.Keys[k.Key.Fingerprint].GivenUp && k.Chosen() {
			slot.Keys[i].Deleted = "a later backup of the lost cluster says that it was destroyed or removed"
		}
	}
	if !planned || !s.Unfinished() {
		return nil
	}

	// The state knows nothing of a backup that it does not include, or that the restored cluster has created.
	after := s.Backup.After
	ofLostCluster := includes(s, m) && m.Cluster.Generation != s.Cluster.Generation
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
		case !ofLostCluster:
		case vanished && taken.Other(model.Held{Class: k.Key.Class, Label: k.Key.Label, ID: k.Key.ID}):
			k.Deleted = "it had vanished before the cluster was lost, and another key has its ID, or a label that they may not share"
		case !expected && !vanished && m.ID != after.Backup:
			k.Deleted = "the cluster no longer had it at " + after.Made.UTC().Format(time.RFC3339)
		case expected:
			before, err := then()
			if err != nil {
				return err
			}
			if !catalog.RestoresLatest(want.Latest, m, before, slot.Slot, fp) {
				k.Outdated = "this backup has earlier names or certificates" + whereLatest(want)
			}
		}
	}

	return nil
}

// markWeakened marks the keys for which the token of a node is not guarded well enough.
func markWeakened(s *state.State, node string, slot Slot) {
	for i, k := range slot.Keys {
		if fp := k.Key.Fingerprint; k.Action == keysync.ActionImport && s.WeakensKey(slot.Slot, node, fp) {
			mode := s.Backup.After.Slots[slot.Slot].Keys[fp].Guard
			slot.Keys[i].Weakened = "the lost cluster had it only on tokens in " + mode + " mode, and this token is less protected"
		}
	}
}

// includes reports whether the history of a state has passed through a backup of its cluster.
func includes(s *state.State, m backup.Manifest) bool {
	return s.Includes(m.Cluster.Generation, m.Audit.Seq, m.Audit.Hash)
}

// whereLatest completes a sentence with the backup that has the current names and certificates of a key, if that is known.
func whereLatest(k model.LostKey) string {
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
func laterState(s *state.State, m backup.Manifest) string {
	after := s.Backup.After
	if !s.Unfinished() || m.Cluster.ID != s.Cluster.ID || m.Cluster.Generation == s.Cluster.Generation || includes(s, m) {
		return ""
	}
	return fmt.Sprintf("this backup is newer than the one of %s from which the cluster was restored, or has another history. "+
		"Only its keys are restored: repeat later changes to accounts, policies and slots, or restore the cluster again from the newest backup",
		after.Made.UTC().Format(time.RFC3339))
}

// Skipped returns why a key that could be imported is restored only if it is selected, or "".
func (k Key) Skipped() string {
	if k.Action != keysync.ActionImport {
		return ""
	}
	return cmp.Or(k.Destroyed, k.Deleted, k.Weakened, k.Outdated)
}
