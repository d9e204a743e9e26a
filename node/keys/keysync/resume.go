// This file finishes or cleans up the imports that a crash or a failing module has interrupted. Their state is in the journal.

package keysync

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/journal"
)

// Resume finishes interrupted imports once their slot is open, and records pending receipts. It runs until ctx is done.
func (y *Importer) Resume(ctx context.Context) {
	for {
		ids, err := journal.List(y.h.Store)
		if err != nil {
			y.h.Log.Error("the journal cannot be read", "error", err)
		}

		for _, id := range ids {
			if y.h.Cluster.Status().Quorum {
				y.resumeOne(ctx, id)
			}
		}

		err = y.receipts.flushReceipts(ctx)
		y.h.Overdue.Tried(acts.DueReceipts, "", err)
		if err != nil && ctx.Err() == nil {
			y.h.Log.Warn("receipts wait for the cluster", "error", err)
		}
		if retry.Sleep(ctx, resumePause) != nil {
			return
		}
	}
}

const resumePause = 2 * time.Second

// A backoffState is the backoff state of a failed operation.
type backoffState struct {
	length time.Duration
	until  time.Time
}

const (
	firstPause = 5 * time.Second
	maxPause   = 10 * time.Minute
)

// due reports whether the backoff of an interrupted import has ended.
func (i *importLocks) due(id string) bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	return time.Now().After(i.retry[id].until)
}

// postpone doubles the delay before the next attempt.
func (i *importLocks) postpone(id string) {
	i.mu.Lock()
	defer i.mu.Unlock()
	p := i.retry[id]
	p.length = min(max(2*p.length, firstPause), maxPause)
	p.until = time.Now().Add(p.length)
	i.retry[id] = p
}

// resumeOne resumes one import, in a job that the node owns.
func (y *Importer) resumeOne(ctx context.Context, id string) {
	h, keys, err := journal.Read(y.h.Store, id)
	if err != nil {
		return
	}
	if _, err := y.deps.Slots.Token(h.Slot); err != nil || !y.due(id) {
		return // the slot is closed, or the backoff has not ended
	}

	release, ok := y.Acquire(h.Slot)
	if !ok {
		return // an import is running
	}
	if !journal.IsOpen(y.h.Store, id) { // the import ended before the slot was free
		release()
		return
	}

	job := y.h.Jobs.StartImport(h.Slot, id, y.h.Self().Actor, func(ctx context.Context, pr *acts.Progress) error {
		defer release()
		pr.Say("continuing the import of package %s, which %s started at %s and which was interrupted", id, h.Actor, h.Began.Format(time.RFC3339))
		detail := fmt.Sprintf("package %s, interrupted; started by %s", id, h.Actor)
		return y.h.Acts.Do(ctx, importAct(y.h.State(), y.h.Self(), h.Slot, id, detail), func() error {
			s, err := y.files.Get(h.File)
			if err == nil {
				err = y.run(ctx, s, h.Actor, pr)
			}
			if final := acts.IsRefusal(err); final { // the package has expired or is gone, so the import cannot be finished
				return errors.Join(err, y.abandon(ctx, id, h, keys, pr))
			}
			return err
		})
	})

	y.h.Jobs.Wait(ctx, job)
	if journal.IsOpen(y.h.Store, id) {
		y.postpone(id)
	}
}

// abandon cleans up after an import that cannot be finished. Verified keys stay.
func (y *Importer) abandon(ctx context.Context, id string, h journal.Head, keys []journal.Key, pr *acts.Progress) error {
	token, err := y.deps.Slots.Token(h.Slot)
	if err != nil {
		return err
	}
	n, err := token.Sweep(ctx, journal.Unproved(keys), sweepDelay)
	if err != nil {
		return err
	}
	pr.Say("removed %s that the interruption left incomplete; verified keys stay", acts.Plural(n, "object"))
	return journal.Of(y.h.Store, id).Close()
}

// DropImports ends the interrupted imports into a slot and, if the token is open, removes their incomplete objects.
func (y *Importer) DropImports(ctx context.Context, label string) {
	ids, err := journal.List(y.h.Store)
	for _, id := range ids {
		h, keys, unread := journal.Read(y.h.Store, id)
		if unread != nil || h.Slot != label {
			continue
		}
		if token, closed := y.deps.Slots.Token(label); closed == nil {
			_, swept := token.Sweep(ctx, journal.Unproved(keys), sweepDelay)
			err = errors.Join(err, swept)
		}
		err = errors.Join(err, journal.Of(y.h.Store, id).Close())
	}
	if err != nil {
		y.h.Log.Warn("an interrupted import into a slot that is removed was not cleaned up", "slot", label, "error", err)
	}
}
