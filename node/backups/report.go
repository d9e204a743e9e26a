// This file reports to the cluster how this node's backups went, and which keys they contain.

package backups

import (
	"context"
	"maps"
	"reflect"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

// Runs returns the result of the last backup at each destination of this node.
func (b *Backups) Runs() []model.BackupRun {
	s := b.h.State()
	verified := b.verified()
	b.mu.Lock()
	defer b.mu.Unlock()

	var runs []model.BackupRun
	for _, t := range b.active() {
		newest := verified.At(t.Name).Newest(s)
		r := t.run
		r.Opens = newest.Opens
		r.Guards = newest.Guards
		r.Codes = newest.Codes
		r.Newest = model.NewestBackup{File: newest.File, ID: newest.ID, Created: newest.Created, Index: newest.Index}
		r.Refused = b.refused
		r.Address = acts.Line(t.Address())
		runs = append(runs, r)
	}

	return runs
}

// verified returns the records of the destinations that answered when they were last listed.
func (b *Backups) verified() catalog.Catalog {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.catalog.get().Where(func(r catalog.Record) bool {
		return slices.ContainsFunc(b.all(), func(t *target) bool { return t.Name == r.Target && t.run.Unlisted == "" && !t.unseen })
	})
}

// report sends changes to the cluster.
func (b *Backups) report(ctx context.Context) {
	b.reporting.Lock()
	defer b.reporting.Unlock()
	s := b.h.State()
	if _, member := s.Nodes[b.h.Name()]; !member || !b.h.Cluster.Status().Quorum {
		return
	}
	for _, cmd := range b.pendingReports(s) {
		if _, err := b.h.Cluster.Apply(ctx, cmd, b.h.Self()); err != nil {
			b.h.Log.Warn("the cluster does not know yet how the backup went", "error", err)
			return
		}
	}
}

// pendingReports returns the reports of what differs from the state s. The results of the runs come last, so that the keys in a backup
// are already counted when a run names it.
func (b *Backups) pendingReports(s *state.State) (reports []commands.Command) {
	me := b.h.Name()
	runs := b.Runs()
	if report := b.rollbackReport(s); report != nil {
		reports = append(reports, report)
	}

	verified := b.verified()
	slots := slices.Collect(maps.Keys(s.Slots))
	for _, reported := range s.Backup.Keys {
		if _, exists := s.Slots[reported.Slot]; reported.Node == me && !exists {
			slots = append(slots, reported.Slot)
		}
	}
	for _, slot := range slots {
		if files := verified.Report(s, slot); !reflect.DeepEqual(files, s.BackedUp(me, slot)) {
			reports = append(reports, &commands.ReportBackedUp{Slot: slot, Files: files})
		}
	}

	if s.Backup.Code.Digest() == "" && len(runs) > 0 && b.all()[0].builtIn {
		runs = nil // the built-in destination is not reported until there is a recovery code
	}
	if !slices.Equal(runs, s.Backup.Runs[me]) {
		reports = append(reports, &commands.ReportBackups{Runs: runs})
	}
	return reports
}
