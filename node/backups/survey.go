// This file checks that stored backups still exist and are intact, because only then do they count. A survey compares the files at a
// destination with the node's catalog.

package backups

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

// The intervals and limits of surveys.
const (
	surveyDirectory = 30 * time.Second // between two surveys of a directory, or of a destination that did not answer
	surveyServer    = 15 * time.Minute // between two surveys of a server
	verifyInterval  = 24 * time.Hour   // between full verifications of a backup that counts
	damagedInterval = time.Hour        // between full verifications of a damaged backup
	maxAdopted      = 50               // how many of the newest files on a server are read if they have no record
)

// startSurveys starts the surveys that are due, and returns when to check again.
func (b *Backups) startSurveys(ctx context.Context, tasks *sync.WaitGroup) (next time.Duration) {
	next = maxCheckInterval
	b.mu.Lock()
	defer b.mu.Unlock()

	for _, t := range b.all() {
		every := surveyServer
		if _, near := t.directory(); near || t.run.Unlisted != "" {
			every = surveyDirectory
		}
		if t.surveyRunning {
			continue
		}
		if left := every - time.Since(t.surveyed); left > 0 {
			next = min(next, left)
			continue
		}

		t.surveyRunning = true
		tasks.Go(func() {
			defer b.finish(&t.surveyRunning)
			if b.survey(ctx, t) {
				b.storeAudit(ctx, t)
			}
		})
	}

	return next
}

// survey brings the records of a target up to date, and reports whether it could.
func (b *Backups) survey(ctx context.Context, t *target) bool {
	t.surveying.Lock()
	defer t.surveying.Unlock()
	local, err := b.compare(ctx, t)
	if ctx.Err() != nil {
		return false
	}

	b.updateRun(t, func(r *model.BackupRun) {
		t.surveyed = time.Now()
		if err != nil {
			r.Unlisted = acts.Line(err.Error())
			return
		}
		if r.Unlisted != "" {
			t.pace.Retry()
		}
		r.Unlisted = ""
		r.Local = local
		t.unseen = false
	})

	return err == nil
}

// compare updates the catalog from the files at a target, and verifies those for which that is due. local reports whether the target
// is on this machine.
func (b *Backups) compare(ctx context.Context, t *target) (local bool, err error) {
	// Read the records before the listing, so that each recorded file was stored before the listing began.
	s := b.h.State()
	records := b.catalog.get().At(t.Name)
	l, err := t.scan(ctx, b.deps.Dir)
	if err != nil {
		return false, err
	}

	files := l.files
	local = l.local
	b.findLater(ctx, t, files)
	b.findForeign(ctx, t, files)

	counting := records.FilesInUse(s)
	for _, r := range records {
		next := r
		next.Local = local
		switch there := slices.ContainsFunc(files, func(f File) bool { return f.Name == r.File && f.Size == r.Size }); {
		case !there:
			next.Absent = true
			next.Read = time.Time{}
		case l.modified[r.File].After(r.Read) || b.readDue(r, counting[r.File]):
			f, err := b.read(ctx, t, r.File)
			if ctx.Err() != nil {
				return false, ctx.Err()
			}
			if err != nil { // the file may have been archived; that says nothing about the others
				b.h.Log.Warn("a stored backup cannot be read, and no longer counts", "destination", t.Name, "error", err)
			}
			next.Absent = f == nil || f.Manifest.ID != r.ID
			next.Read = b.h.Now()
		}

		if next.Absent != r.Absent || next.Local != r.Local || !next.Read.Equal(r.Read) {
			b.catalog.update(r, func(r *catalog.Record) {
				r.Absent = next.Absent
				r.Local = next.Local
				r.Read = next.Read
			})
		}
	}

	return local, b.adopt(ctx, t, files, local)
}

// A listing holds the files of a destination at one moment.
type listing struct {
	files    []File
	modified map[string]time.Time // of the files in a directory
	local    bool
	err      error
}

// scan lists a target. A network disk may never answer, and then occupies a thread, so only one listing waits for it.
func (t *target) scan(ctx context.Context, dataDir string) (listing, error) {
	silent := fmt.Errorf("%s does not answer: check the disk or the network", t)
	if !t.listing.CompareAndSwap(false, true) {
		return listing{}, silent
	}

	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	done := make(chan listing, 1)
	go func() {
		l := listing{modified: map[string]time.Time{}, local: !t.offsite(ctx, dataDir, net.DefaultResolver.LookupIP)}
		l.files, l.err = t.List(ctx)
		if d, near := t.directory(); near {
			for _, f := range l.files {
				if info, err := os.Stat(filepath.Join(d.Path, f.Name)); err == nil {
					l.modified[f.Name] = info.ModTime()
				}
			}
		}
		t.listing.Store(false)
		done <- l
	}()

	select {
	case l := <-done:
		return l, l.err
	case <-ctx.Done():
		return listing{}, silent
	}
}

// readDue reports whether it is time to verify a file again.
func (b *Backups) readDue(r catalog.Record, counts bool) bool {
	age := b.h.Now().Sub(r.Read).Abs()
	return (r.Absent && age > damagedInterval) || (counts && age > verifyInterval)
}

// read verifies a stored file as a whole. It returns nil for one that is not an intact backup.
func (b *Backups) read(ctx context.Context, t *target, name string) (*backup.File, error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	copied, size, err := b.Fetch(ctx, t.Name+"/"+name)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	defer copied.Close()
	f, err := backup.Read(copied, size)
	if err != nil {
		b.h.Log.Error("a stored backup is damaged", "destination", t.Name, "file", name, "error", err)
		return nil, nil
	}
	return f, nil
}

// adopt reads and records the backups of this node that have no record, such as those of an older version. On a server, where nothing
// is deleted, that is only worth it while some key is in no backup on another machine.
func (b *Backups) adopt(ctx context.Context, t *target, files []File, local bool) error {
	s := b.h.State()
	me := b.h.Name()
	files = slices.DeleteFunc(files, func(f File) bool { return !strings.HasPrefix(f.Name, backup.FilePrefix(s.Cluster.Name, me)) })
	slices.SortFunc(files, newestFirst)

	if _, near := t.directory(); !near {
		if len(catalog.Of(catalog.WithoutCarried(s)).With(catalog.Missing, catalog.Local)) == 0 {
			return nil
		}
		files = files[:min(len(files), maxAdopted)]
	}

	for _, file := range files {
		if t.skipped[file.Name] || b.catalog.has(t.Name, file.Name) {
			continue
		}

		f, err := b.read(ctx, t, file.Name)
		if ctx.Err() != nil {
			return ctx.Err()
		}

		t.skipped[file.Name] = true
		if err != nil { // the file may belong to another user, or be archived; that says nothing about the others
			b.h.Log.Warn("a stored backup cannot be read, and does not count", "destination", t.Name, "error", err)
		}
		if f == nil || f.Manifest.FileName() != file.Name || f.Manifest.Cluster.ID != s.Cluster.ID || !s.Nodes[me].Had(model.KeyHash(f.Identity)) {
			continue
		}

		r := catalog.Deduce(f.Manifest, s)
		if same := b.catalog.get().Where(func(o catalog.Record) bool { return o.ID == r.ID }); len(same) > 0 {
			r = same[0] // the file was copied from another destination
			r.Absent = false
		}

		r.Target = t.Name
		r.Size = file.Size
		r.Local = local
		r.Read = b.h.Now()
		b.catalog.add(r)
	}

	return nil
}
