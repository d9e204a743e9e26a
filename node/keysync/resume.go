package keysync

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/journal"
)

// Resume finishes imports that were interrupted, as soon as their slot is open, and tells the cluster
// what it missed meanwhile.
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
		select {
		case <-time.After(resumePause):
		case <-ctx.Done():
			return
		}
	}
}

// resumePause is how often the journal is looked at.
const resumePause = 2 * time.Second

// A pause is how long an interrupted import waits until it is tried again.
type pause struct {
	length time.Duration
	until  time.Time
}

const (
	firstPause = 5 * time.Second
	mostPause  = 10 * time.Minute
)

// due tells whether an import may be tried again now.
func (i *importing) due(id string) bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	return time.Now().After(i.retry[id].until)
}

// postpone makes the next try wait, each time longer.
func (i *importing) postpone(id string) {
	i.mu.Lock()
	defer i.mu.Unlock()
	p := i.retry[id]
	p.length = min(max(2*p.length, firstPause), mostPause)
	p.until = time.Now().Add(p.length)
	i.retry[id] = p
}

// resumeOne goes on with one import, in a job of the node's own.
func (y *Importer) resumeOne(ctx context.Context, id string) {
	h, keys, err := journal.Read(y.h.Store, id)
	if err != nil {
		return
	}
	if _, err := y.around.Slots.Token(h.Slot); err != nil || !y.due(id) {
		return // it waits for its slot, or for better times
	}
	release, ok := y.Acquire(h.Slot)
	if !ok {
		return // it is just going on
	}
	if !journal.IsOpen(y.h.Store, id) { // it ended before the slot was free
		release()
		return
	}
	job := y.h.Jobs.StartImport(h.Slot, id, y.h.Self(), func(ctx context.Context, pr *acts.Progress) error {
		defer release()
		pr.Say("continuing the import of package %s, which %s started at %s and which was interrupted", id, h.Actor, h.Began.Format(time.RFC3339))
		detail := fmt.Sprintf("package %s, interrupted; started by %s", id, h.Actor)
		return y.h.Acts.Do(ctx, acts.Act{Actor: y.h.Self(), Permission: cluster.MaySynchronize, Name: "sync.import", Object: "slot/" + h.Slot, Detail: detail}, func() error {
			s, err := y.files.Get(h.File)
			if err == nil {
				err = y.run(ctx, s, h.Actor, pr)
			}
			if final := acts.IsRefusal(err); final { // expired or gone: it cannot be finished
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

// abandon cleans up after an import that cannot be finished. Keys that had proved themselves stay.
func (y *Importer) abandon(ctx context.Context, id string, h journal.Head, keys []journal.Key, pr *acts.Progress) error {
	token, err := y.around.Slots.Token(h.Slot)
	if err != nil {
		return err
	}
	n, err := token.Sweep(ctx, journal.Unproved(keys), settle)
	if err != nil {
		return err
	}
	pr.Say("removed %s that the interruption left incomplete; verified keys stay", acts.Plural(n, "object"))
	return journal.Of(y.h.Store, id).Close()
}

// DropImports ends imports into a slot that were interrupted, and removes what they have left half made where the token is
// open.
func (y *Importer) DropImports(ctx context.Context, label string) {
	ids, err := journal.List(y.h.Store)
	for _, id := range ids {
		h, keys, unread := journal.Read(y.h.Store, id)
		if unread != nil || h.Slot != label {
			continue
		}
		if token, closed := y.around.Slots.Token(label); closed == nil {
			_, swept := token.Sweep(ctx, journal.Unproved(keys), settle)
			err = errors.Join(err, swept)
		}
		err = errors.Join(err, journal.Of(y.h.Store, id).Close())
	}
	if err != nil {
		y.h.Log.Warn("an interrupted import into a slot that is removed was not cleaned up", "slot", label, "error", err)
	}
}
