// This file has the background loop that starts backups, by schedule and after changes.

package backups

import (
	"cmp"
	"context"
	"hash/fnv"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

const (
	maxCheckInterval = surveyDirectory        // the longest interval between checks of the schedule
	minCheckInterval = 250 * time.Millisecond // the shortest, while the state keeps changing
	retryAfter       = time.Hour              // after a backup that failed
)

// Watch creates backups by schedule and after changes, verifies that they are still stored, and reports them. It waits for no
// destination, because any of them may hang.
func (b *Backups) Watch(ctx context.Context) {
	context.AfterFunc(ctx, func() { close(b.closing) })
	var tasks sync.WaitGroup
	defer tasks.Wait()

	task := b.h.Work.Begin("backups")
	defer task.End()
	for {
		task.Resume()
		s, changed := b.h.Cluster.Watch()
		looked := time.Now()

		next := maxCheckInterval
		if b.h.Member() == nil {
			if b.catalog.noteDrills(s) {
				b.tried.forget() // the next backup opens each key again
			}
			next = min(b.startSurveys(ctx, &tasks), b.startBackup(ctx, s, &tasks))
		}

		b.report(ctx)
		task.Pause(func() bool { return b.h.State() != s || b.working() || len(b.wake) > 0 })
		select {
		case <-changed:
		case <-b.wake:
		case <-time.After(next):
		case <-ctx.Done():
		}

		if retry.Sleep(ctx, time.Until(looked.Add(minCheckInterval))) != nil {
			return
		}
	}
}

// startBackup starts one backup for the targets at which one is due, and returns when to check again.
func (b *Backups) startBackup(ctx context.Context, s *state.State, tasks *sync.WaitGroup) (next time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.hurryIfOpened(s)

	var due []*target
	now := time.Now()
	automatic := true
	next = maxCheckInterval
	for _, t := range b.active() {
		if t.storing {
			continue
		}

		maxWait := Every(s.Backup.Plan)
		if t.run.Error != "" {
			maxWait = retryAfter
		}

		at := t.pace.Next(b.catalog.get().At(t.Name).Lacks(s, b.h.Name()), now, maxWait)
		scheduled := b.scheduled(s, t.run, b.h.Now())
		if !scheduled && !t.requested && (at.IsZero() || at.After(now)) {
			if !at.IsZero() {
				next = min(next, at.Sub(now))
			}
			continue
		}

		t.pace.Began(now)
		due = append(due, t)
		t.storing = true
		t.requested = false
		automatic = automatic && !scheduled
	}

	if len(due) > 0 {
		tasks.Go(func() {
			if _, err := b.run(ctx, b.h.Self(), due, automatic, func(t *target) { b.finish(&t.storing) }); err != nil {
				b.h.Log.Error("the backup failed", "error", err)
			}
		})
	}
	return next
}

// finish ends a task of Watch: it clears the flag running, and wakes the loop.
func (b *Backups) finish(running *bool) {
	b.mu.Lock()
	*running = false
	b.mu.Unlock()
	b.wakeUp()
}

func (b *Backups) wakeUp() { retry.Wake(b.wake) }

// Due reports whether a scheduled backup is missing at some target. One that failed is tried again after a while.
func (b *Backups) Due(s *state.State, now time.Time) bool {
	return slices.ContainsFunc(b.Runs(), func(r model.BackupRun) bool { return b.scheduled(s, r, now) })
}

// scheduled reports whether a scheduled backup is due at the destination whose last run is r.
func (b *Backups) scheduled(s *state.State, r model.BackupRun, now time.Time) bool {
	last := Scheduled(s.Backup.Plan, b.h.Name(), now)
	missing := func(t time.Time) bool { return t.Before(last) || t.After(now) } // the clock may have been ahead
	return catalog.Possible(s) && missing(r.Good) && (missing(r.Time) || now.Sub(r.Time) >= retryAfter)
}

// Scheduled returns a node's last scheduled backup time before now. Each node has its own minute, so that not all write at once.
func Scheduled(plan model.BackupPlan, node string, now time.Time) time.Time {
	h := fnv.New32a()
	h.Write([]byte(node))
	first := time.Duration(plan.At)*time.Hour + time.Duration(h.Sum32()%60)*time.Minute
	every := Every(plan)
	since := now.Sub(time.Unix(0, 0)) - first
	return time.Unix(0, 0).Add(since.Truncate(every) + first).UTC()
}

// Every returns the interval between two backups.
func Every(plan model.BackupPlan) time.Duration {
	return time.Duration(cmp.Or(plan.Every, 24)) * time.Hour
}

// working reports whether a destination is being written or listed.
func (b *Backups) working() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.ContainsFunc(b.all(), func(t *target) bool { return t.storing || t.surveyRunning })
}
