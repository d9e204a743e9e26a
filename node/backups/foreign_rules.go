// This file decides which backups in a destination show that another cluster with the same ID writes to it.
//
// Such a backup is signed by no member, and the audit chain has not passed through it. That is also true of the files that a restore, a
// forced recovery or a rollback has left behind. Dates cannot tell the two apart, because each side has its own clock. But those files
// are already there when a node first lists the destination afterwards, and those of a running cluster come later.

package backups

import (
	"cmp"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// ForeignLasts is how long a file counts after it was found. A destination may not allow deleting it, and a cluster that still runs adds more.
const ForeignLasts = 30 * 24 * time.Hour

// A ForeignBackup is a verified backup of another cluster with the same ID.
type ForeignBackup struct {
	Name  string            `json:"name"` // of the file
	Point model.BackupPoint `json:"point"`
	Found time.Time         `json:"found"`
}

// A ForeignRecord is what a node remembers about one destination.
type ForeignRecord struct {
	Address string `json:"address"`
	Cluster string `json:"cluster"` // the ID
	Era     string `json:"era"`     // see state.State.Era

	// The state from which the record was begun.
	Generation string `json:"generation"`
	Index      uint64 `json:"index"`

	LeftBehind []string        `json:"left_behind,omitempty"` // the sorted names of the files that were there when the era began
	Found      []ForeignBackup `json:"found,omitempty"`
}

// IsForeign reports whether a backup with the cluster's ID is neither signed by a member, nor part of the history of s.
func IsForeign(s *state.State, p model.BackupPoint) bool {
	for _, n := range s.Nodes {
		if n.Had(p.Key) {
			return false
		}
	}
	return !s.Includes(p.Generation, p.Seq, p.Hash)
}

// Ahead reports whether the record is from a later state than s, as on a node that has not read its log yet.
func (r ForeignRecord) Ahead(s *state.State) bool {
	return s.Cluster.ID == "" || (r.Cluster == s.Cluster.ID && r.Generation == s.Cluster.Generation && r.Index > s.Index)
}

// For returns the record for a listing of the destination. That is a new one if the destination, the cluster or its era has changed.
// unexplained names the listed files that are not known to be part of the history.
func (r ForeignRecord) For(s *state.State, address string, unexplained []string) ForeignRecord {
	if r.Address == address && r.Cluster == s.Cluster.ID && r.Era == s.Era() {
		return r
	}

	r = ForeignRecord{Address: address, Cluster: s.Cluster.ID, Era: s.Era(), Generation: s.Cluster.Generation, Index: s.Index}
	if r.Era != "" { // before that, the cluster has left nothing behind
		r.LeftBehind = slices.Sorted(slices.Values(unexplained))
	}
	return r
}

// Knows reports whether a file was left behind, or has been found already.
func (r ForeignRecord) Knows(name string) bool {
	_, left := slices.BinarySearch(r.LeftBehind, name)
	return left || slices.ContainsFunc(r.Found, func(b ForeignBackup) bool { return b.Name == name })
}

// Current returns the backups that count now, the furthest in their history first. Without a majority, s may only be behind, and lack
// both a new member and its entries.
func (r ForeignRecord) Current(s *state.State, majority bool, now time.Time) []ForeignBackup {
	if r.Cluster != s.Cluster.ID || s.IsRehearsal() {
		return nil
	}

	list := slices.DeleteFunc(slices.Clone(r.Found), func(b ForeignBackup) bool {
		behind := !majority && b.Point.Generation == s.Cluster.Generation && b.Point.Seq > state.LastAuditSeq(s)
		return behind || now.Sub(b.Found) > ForeignLasts || !IsForeign(s, b.Point)
	})
	slices.SortFunc(list, func(a, b ForeignBackup) int {
		return cmp.Or(cmp.Compare(b.Point.Seq, a.Point.Seq), cmp.Compare(b.Name, a.Name))
	})
	return list
}
