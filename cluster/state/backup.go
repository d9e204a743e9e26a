package state

import (
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// BackupNeeds returns what a backup of a slot may need. The slot may have been removed. Without a label, no wrapping key is accepted.
func (s *State) BackupNeeds(label string) model.BackupNeeds {
	b := s.Backup
	return model.BackupNeeds{Current: b.Opens(), Earlier: b.StillOpen(), LacksCards: b.Cards.Lacking() > 0, Unproved: b.Unproved(), Slot: s.Labeled(label)}
}

// CurrentBackups returns the stored backups of a slot that count, by node.
func (s *State) CurrentBackups(slot string) (list []model.BackedUp) {
	if len(s.Backup.Keys) == 0 {
		return nil
	}

	needs := s.BackupNeeds(slot)
	for _, node := range cow.SortedKeys(s.Nodes) {
		list = append(list, model.BackedUp{Node: node, Slot: slot, Files: needs.Counting(s.BackedUp(node, slot))})
	}
	return list
}

// UsableBackups is CurrentBackups, but returns none while it is in doubt that anybody has the recovery code and cards.
func (s *State) UsableBackups(slot string) []model.BackedUp {
	if s.Backup.Unproved() {
		return nil
	}
	return s.CurrentBackups(slot)
}

// NewestBackupOf returns the newest reported backup of a key, if possible one on another machine.
func (s *State) NewestBackupOf(slot, fp string) (best model.StoredAt) {
	id := model.MarkID(fp)
	index := uint64(0)
	for _, node := range cow.SortedKeys(s.Nodes) {
		for _, f := range s.BackedUp(node, slot) {
			better := best.File == "" || (best.Local && !f.Local) || (best.Local == f.Local && f.Index > index)
			if _, has := id.Find(f.Keys); has && better {
				best = model.StoredAt{Node: node, Target: f.Target, File: f.File, Local: f.Local}
				index = f.Index
			}
		}
	}
	return best
}

// BackedUp returns what a node has reported for a slot.
func (s *State) BackedUp(node, slot string) []model.StoredBackup {
	return s.Backup.Keys[BackedUpName(node, slot)].Files
}

// BackedUpName returns the key of a report in Backup.Keys.
func BackedUpName(node, slot string) string { return node + " " + slot }

// A removed node no longer checks its files, so they do not count. But they may be the only backups of keys that cannot be backed up
// again. So the node's report on those keys stays in the State, under a name that no node can have.
const RemovedPrefix = "removed/"

// RemovedBackups is CurrentBackups for the files of removed nodes, which nobody checks.
func (s *State) RemovedBackups(slot string) (list []model.BackedUp) {
	for _, b := range s.Backup.Keys {
		if node, removed := strings.CutPrefix(b.Node, RemovedPrefix); removed && b.Slot == slot {
			list = append(list, model.BackedUp{Node: node, Slot: slot, Files: s.BackupNeeds(slot).Counting(b.Files)})
		}
	}
	slices.SortFunc(list, func(a, b model.BackedUp) int { return strings.Compare(a.Node, b.Node) })
	return list
}

// BackupDueSince returns the time since which a node has had a key in its current form, in an active slot. The three times that it
// compares are all by the cluster's clock.
func (s *State) BackupDueSince(slot, node, fingerprint string) time.Time {
	h := s.Keys[slot][node].List().Get(fingerprint)
	return slices.MaxFunc([]time.Time{h.Since, h.Touched(), s.Slots[slot].Seats[node].Since}, time.Time.Compare)
}

// BackupRefused reports whether a key that lacks a backup was already due when the HSM of a node refused keys for its last backup.
// Otherwise the key is only newer than that backup.
func (s *State) BackupRefused(slot, node, fingerprint string) bool {
	return slices.ContainsFunc(s.Backup.Runs[node], func(r model.BackupRun) bool {
		return r.Error == "" && !r.Refused.IsZero() && !s.BackupDueSince(slot, node, fingerprint).After(r.Refused)
	})
}
