package audit

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/node/base/acts"
)

// Retention limits an archive. A file is removed as soon as one limit says so. The zero value keeps everything.
type Retention struct {
	KeepDays  int `json:"keep_days"`   // a file is removed when its newest entry is older; 0: never
	MaxSizeMB int `json:"max_size_mb"` // the oldest files are removed while all have more megabytes; 0: no limit
}

func (r Retention) String() string {
	days := "for " + acts.Plural(r.KeepDays, "day")
	size := fmt.Sprintf("up to %d MB", r.MaxSizeMB)
	switch {
	case r.KeepDays > 0 && r.MaxSizeMB > 0:
		return days + ", " + size
	case r.KeepDays > 0:
		return days
	case r.MaxSizeMB > 0:
		return size
	}
	return "without limit"
}

// SetRetention replaces the limits.
func (a *Archive) SetRetention(r Retention) {
	a.retention.Store(&r)
	select {
	case a.wake <- struct{}{}:
	default:
	}
}

// expired returns the oldest files of a chain that are beyond the limits.
func (r Retention) expired(c chain, now time.Time) []File {
	size := sizeOf(c.files())
	for i, f := range c.older {
		tooOld := r.KeepDays > 0 && f.Newest.Before(now.AddDate(0, 0, -r.KeepDays))
		tooLarge := r.MaxSizeMB > 0 && size > int64(r.MaxSizeMB)*1e6
		if !tooOld && !tooLarge {
			return c.older[:i]
		}
		size -= f.Size
	}
	return c.older
}

func sizeOf(list []File) (size int64) {
	for _, f := range list {
		size += f.Size
	}
	return size
}

// agreedTime returns a time that both the clock and each of the newest 1,000 entries have reached, so that a clock which
// jumps ahead does not delete years of entries at once.
func (a *Archive) agreedTime(s *state.State) time.Time {
	oldest, _ := timeRange(s.Audit[max(0, len(s.Audit)-int(a.perFile/10)):])
	return slices.MinFunc([]time.Time{oldest, a.h.Now()}, time.Time.Compare)
}

// prune removes the files that the retention does not keep, as an action in the audit log. It removes only files of the chain.
func (a *Archive) prune(ctx context.Context, s *state.State) error {
	r := *a.retention.Load()
	old := r.expired(a.index.chain(s), a.agreedTime(s))
	// A removed node deletes nothing. Nor does a node whose restore is unfinished, because no other node may have the files.
	if len(old) == 0 || a.h.Member() != nil || s.Unfinished() {
		return nil
	}

	first := old[0]
	last := old[len(old)-1]
	act := acts.Act{Caller: a.h.Self(), Permission: model.MayMakeBackups, Name: "audit.prune", Object: "node/" + a.h.Name(),
		Detail: fmt.Sprintf("entries %d to %d, from %s to %s, the last with the hash %s; the files are kept %s",
			first.First, last.Last, first.Oldest.UTC().Format(time.DateOnly), last.Newest.UTC().Format(time.DateOnly), last.Hash, r)}
	if time.Since(a.pruneFailed) < pruneRetry {
		return a.pruneErr
	}

	if err := a.h.Acts.DoLocally(ctx, act, func() error { return a.remove(old) }); err != nil {
		a.pruneErr = fmt.Errorf("old files cannot be removed: %w", err)
		a.pruneFailed = time.Now()
		return a.pruneErr
	}
	return nil
}

// pruneRetry spaces the attempts after a failure, since each adds entries to the audit log.
const pruneRetry = 10 * time.Minute

// remove deletes the oldest files. The index forgets them first: after a crash, the rest is found and removed again.
func (a *Archive) remove(old []File) error {
	all := maps.Clone(a.index.Files)
	for _, f := range old {
		delete(a.index.Files, f.Name)
		delete(a.seen, f.Name)
	}

	if err := a.beginWith(old[len(old)-1].Last+1, EarlierRemoved); err != nil {
		a.index.Files = all
		return err
	}

	for _, f := range old {
		if err := os.Remove(filepath.Join(a.dir, f.Name)); err != nil {
			return err
		}
	}
	return files.SyncDir(a.dir)
}
