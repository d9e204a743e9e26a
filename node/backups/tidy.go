// This file deletes backups that are no longer needed.

package backups

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

// prune forgets the backups at a target that are no longer needed, and deletes them if it is a directory.
func (b *Backups) prune(t *target) {
	t.surveying.Lock()
	defer t.surveying.Unlock()
	s := b.h.State()
	for _, r := range b.catalog.get().At(t.Name).Spare(s) {
		if s.HeldByRestore(r.Created) { // an unfinished restore may still need this backup
			continue
		}
		if d, near := t.directory(); near && !r.Absent {
			if err := os.Remove(filepath.Join(d.Path, r.File)); err != nil {
				b.h.Log.Warn("an old backup cannot be deleted", "destination", t.Name, "error", err)
				continue
			}
		} else if !near {
			t.skipped[r.File] = true
			t.points.add(fileID{r.File, r.Size}, model.BackupPoint{})
		}
		b.catalog.drop(r)
	}
}

// Tidy removes old backups of one node of a cluster. Without a catalog it cannot tell which keys they contain, so it keeps all that
// contain any. A node tidies its directories with its catalog instead.
func (d Directory) Tidy(ctx context.Context, m backup.Manifest) error {
	files, err := d.List(ctx)
	if err != nil {
		return err
	}

	var records []catalog.Record
	nothing := new(state.State)
	for _, f := range files { // a renamed file is kept on purpose
		if f.Err == nil && f.Manifest.Cluster.ID == m.Cluster.ID && f.Manifest.Node == m.Node && f.Name == f.Manifest.FileName() {
			records = append(records, catalog.Deduce(f.Manifest, nothing))
		}
	}

	var errs []error
	for _, r := range catalog.NewCatalog(records).Spare(nothing) {
		errs = append(errs, os.Remove(filepath.Join(d.Path, r.File)))
	}
	return errors.Join(errs...)
}
