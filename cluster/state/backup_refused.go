package state

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

// This file distinguishes a key that an HSM has refused to back up from a key that is only newer than the last backup.

// BackupDueSince returns the time since which a node has had a key in its current form, in an active slot. The three times that it
// compares are all by the cluster's clock.
func (s *State) BackupDueSince(slot, node, fingerprint string) time.Time {
	h := s.Keys[slot][node].List().Get(fingerprint)
	return slices.MaxFunc([]time.Time{h.Since, h.Touched(), s.Slots[slot].Seats[node].Since}, time.Time.Compare)
}

// BackupRefused reports whether a key that lacks a backup was already due when the HSM of a node refused keys for its last backup.
func (s *State) BackupRefused(slot, node, fingerprint string) bool {
	return slices.ContainsFunc(s.Backup.Runs[node], func(r model.BackupRun) bool {
		return r.Error == "" && !r.Refused.IsZero() && !s.BackupDueSince(slot, node, fingerprint).After(r.Refused)
	})
}
