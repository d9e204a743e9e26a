// This file detects that the whole cluster has gone back in time, as when all machines return to snapshots. A stored backup that is
// later than the replicated state reveals that.

package backups

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

const (
	maxSuspects     = 3                // how many files on a server are downloaded to look for a rollback
	rollbackTimeout = 10 * time.Second // for CheckRollback
)

// A fileID distinguishes a complete file from one that was still being copied.
type fileID struct {
	name string
	size int64
}

// pointCache holds the files of a destination that need not be read again. The point is zero for a file that proves nothing.
type pointCache struct {
	mu     sync.Mutex
	points map[fileID]model.BackupPoint
}

// add remembers the point of a file, unless the file already has one that is not zero.
func (c *pointCache) add(id fileID, p model.BackupPoint) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.points == nil {
		c.points = map[fileID]model.BackupPoint{}
	}
	c.points[id] = cmp.Or(c.points[id], p)
}

func (c *pointCache) get(id fileID) (model.BackupPoint, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p, known := c.points[id]
	return p, known
}

func (c *pointCache) all() map[fileID]model.BackupPoint {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.points)
}

// prune forgets the files that are no longer listed, unless they reveal a rollback.
func (c *pointCache) prune(s *state.State, files []File) {
	listed := map[fileID]bool{}
	for _, f := range files {
		listed[fileID{f.Name, f.Size}] = true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.points, func(id fileID, p model.BackupPoint) bool { return !listed[id] && !s.Reveals(p) })
}

// CheckRollback looks for a later backup now, and tells the cluster. The next survey could be too late: a machine that resumes from a
// snapshot may have a revocation list due at once. Destinations that do not answer are left out, so that they cannot prevent a
// revocation.
func (b *Backups) CheckRollback(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, rollbackTimeout)
	defer cancel()
	var all sync.WaitGroup
	for _, t := range b.all() {
		b.mu.Lock()
		answers := t.run.Unlisted == ""
		b.mu.Unlock()
		if answers {
			all.Go(func() {
				if files, err := t.list(limited); err == nil {
					b.findLater(limited, t, files)
				}
			})
		}
	}
	all.Wait()

	if report := b.rollbackReport(b.h.State()); report != nil {
		return b.h.Apply(ctx, report, b.h.Self())
	}
	return nil
}

// findLater verifies files that may reveal a rollback, until one does.
func (b *Backups) findLater(ctx context.Context, t *target, files []File) {
	s := b.h.State()
	t.points.prune(s, files)
	for _, file := range b.suspects(s, t, files) {
		if p, _ := b.pointOf(ctx, s, t, file); s.Reveals(p) {
			return
		}
	}
}

// pointOf verifies a file, unless that was done before. The point is zero if the file is not an intact backup of the cluster. A file that
// could not be read is tried again by the next call.
func (b *Backups) pointOf(ctx context.Context, s *state.State, t *target, file File) (p model.BackupPoint, read bool) {
	id := fileID{file.Name, file.Size}
	if p, read = t.points.get(id); read {
		return p, true
	}

	f, err := b.read(ctx, t, file.Name)
	if err != nil {
		return p, false
	}

	if f != nil && f.Manifest.Cluster.ID == s.Cluster.ID {
		p = catalog.PointOf(f.Manifest, model.KeyHash(f.Identity))
		p.File = acts.Line(t.Name + "/" + file.Name)
	}
	t.points.add(id, p)
	return p, true
}

// suspects returns the files that may reveal a rollback, the newest first. In a directory, their manifests show that. The listing of a
// server has only names, so there the suspects are the newest backups of this node that the node does not remember.
func (b *Backups) suspects(s *state.State, t *target, files []File) []File {
	files = slices.SortedFunc(slices.Values(files), newestFirst)
	if _, near := t.directory(); near {
		return slices.DeleteFunc(files, func(f File) bool {
			return f.Manifest.Cluster.ID != s.Cluster.ID || !s.Reveals(catalog.PointOf(f.Manifest, s.Nodes[f.Manifest.Node].Key))
		})
	}
	prefix := backup.FilePrefix(s.Cluster.Name, b.h.Name())
	records := b.catalog.get().At(t.Name)
	files = slices.DeleteFunc(files, func(f File) bool {
		return !strings.HasPrefix(f.Name, prefix) || slices.ContainsFunc(records, func(r catalog.Record) bool { return r.File == f.Name && !r.Later })
	})
	return files[:min(len(files), maxSuspects)]
}

// rollbackReport returns the report of the newest verified backup that reveals a rollback, or nil.
func (b *Backups) rollbackReport(s *state.State) (report *commands.ReportRollback) {
	for _, t := range b.all() {
		for _, p := range t.points.all() {
			if s.Reveals(p) && (report == nil || p.Created.After(report.Later.Created)) {
				report = &commands.ReportRollback{Later: p}
			}
		}
	}
	return report
}
