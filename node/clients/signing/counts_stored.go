package signing

import (
	"context"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"go.etcd.io/bbolt"
)

// Counts that are not in the outbox yet are copied to the disk in the background, so that a crash loses only the last ones.

const (
	storeEvery = 2 * time.Second

	// firstStoreWait limits how long the first counted use of a daemon waits for storedCounts.Open to be on the disk. No later one waits.
	firstStoreWait = 100 * time.Millisecond
)

// storedCounts is the copy on the disk.
type storedCounts struct {
	ID      string                   `json:"id"` // differs with each write
	Time    time.Time                `json:"time"`
	Open    bool                     `json:"open,omitempty"` // the daemon has counted, and has not stopped in order, so it may have counted more
	Reports []*commands.ReportSigned `json:"reports,omitempty"`
}

// A countsFile serializes the writes of storedCounts.
type countsFile struct {
	mu     sync.Mutex
	loaded bool
	gap    time.Time // storedCounts.Time of a daemon that has crashed, until that is in the outbox
}

// storeCounts moves the reports that due returns to the outbox, and stores the other counts in the same transaction. So each use is in
// exactly one of the two places. It does not write if nothing has changed. due may be nil.
func (s *Signing) storeCounts(due func() []*commands.ReportSigned) error {
	s.stored.mu.Lock()
	defer s.stored.mu.Unlock()
	if err := s.loadCounts(); err != nil {
		return err
	}

	var items []commands.UseItem
	if !s.stored.gap.IsZero() {
		items = append(items, commands.UseItem{Gap: s.stored.gap})
	}

	var reports []*commands.ReportSigned
	if due != nil {
		reports = due()
	}
	for _, r := range reports {
		items = append(items, commands.UseItem{Counts: r})
	}

	if !s.counts.takeChanged() && len(items) == 0 {
		return nil
	}

	rest := s.counts.snapshot(s.h.Now())
	err := s.h.Store.UpdateUses(func(b *bbolt.Bucket) error {
		if err := s.enqueue(b, items); err != nil {
			return err
		}
		return putJSON(b, countsKey, rest)
	})
	if err != nil && !s.hasStored(rest) {
		s.counts.requeue(reports)
		return err
	}

	s.stored.gap = time.Time{}
	return nil
}

// hasStored reports whether a write that has returned an error was done anyway.
func (s *Signing) hasStored(c storedCounts) bool {
	found, err := load[storedCounts](s, countsKey)
	return err == nil && found.ID == c.ID
}

// loadCounts takes over what the previous daemon has left. The caller holds stored.mu.
func (s *Signing) loadCounts() error {
	if s.stored.loaded {
		return nil
	}

	left, err := load[storedCounts](s, countsKey)
	if err != nil {
		return err
	}

	if len(left.Reports) > 0 {
		s.counts.requeue(left.Reports)
	}
	if left.Open {
		s.stored.gap = left.Time
	}
	s.stored.loaded = true
	return nil
}

// storeFirstCount stores that this daemon counts, without which a crash in the next seconds would leave no trace.
func (s *Signing) storeFirstCount() {
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.storeCounts(nil) // keepStoring repeats it after an error
	}()

	select {
	case <-done:
	case <-time.After(firstStoreWait):
	}
}

// keepStoring stores changed counts, and tests a disk that has refused a record, until ctx is done. It never waits for the cluster.
func (s *Signing) keepStoring(ctx context.Context) {
	tick := time.NewTicker(storeEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			s.h.Overdue.Tried(model.ActCounts, "", s.storeCounts(nil))
			s.retryRecords()
		case <-ctx.Done():
			return
		}
	}
}

// Stop stores the last counts when the node no longer serves clients, so that its next start reports no gap.
func (s *Signing) Stop() {
	s.counts.close()
	if err := s.storeCounts(nil); err != nil {
		s.h.Log.Error("the last counts of the use of keys cannot be stored", "error", err)
	}
}
