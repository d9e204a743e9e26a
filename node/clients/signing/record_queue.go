// This file writes records to the disk. The uses that arrive during a write share the next one, and so its flushes.

package signing

import (
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/retry"
	"go.etcd.io/bbolt"
)

// A queuedUse is a record whose client waits for the disk.
type queuedUse struct {
	use     *model.KeyUse
	decided chan struct{} // closed when the record is stored, or refused
	refusal error
}

func (r *recorder) join(u *model.KeyUse) *queuedUse {
	q := &queuedUse{use: u, decided: make(chan struct{})}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.queue = append(r.queue, q)
	return q
}

func (r *recorder) takeQueue() []*queuedUse {
	r.mu.Lock()
	defer r.mu.Unlock()
	queue := r.queue
	r.queue = nil
	return queue
}

// record stores a use durably, or returns the error that the client gets instead of the result.
func (s *Signing) record(u *model.KeyUse) error {
	s.h.State().Spare(u)
	q := s.records.join(u)

	select {
	case <-q.decided:
	case s.records.writing <- struct{}{}: // the queue has this use, unless the previous writer has decided it
		defer func() { <-s.records.writing }()
		s.storeQueue(s.records.takeQueue())
	}
	return q.refusal
}

// storeQueue decides each of the uses.
func (s *Signing) storeQueue(queue []*queuedUse) {
	if len(queue) == 0 {
		return
	}

	err := s.h.Store.UpdateUses(func(b *bbolt.Bucket) error { return s.putRecords(b, queue) })
	if err != nil {
		s.records.setFailure(err, time.Now())
	}

	for _, q := range queue {
		if err != nil {
			s.h.Log.Error("a use of a key cannot be recorded, and is refused", "client", q.use.Client, "error", err)
			q.refusal = s.storeError(q.use.Client, err)
		}
		close(q.decided)
	}

	retry.Wake(s.records.added)
}

// putRecords adds the uses to the outbox, and refuses those beyond a daily limit.
func (s *Signing) putRecords(b *bbolt.Bucket, queue []*queuedUse) error {
	a, err := getJSON[allowance](b, allowanceKey)
	if err != nil {
		return err
	}

	now := s.h.Now() // in the transaction, so that a late request cannot bring back the previous day
	a = a.on(now)

	var items []commands.UseItem
	for _, q := range queue {
		if q.refusal = s.limitError(a, q.use.Client, now); q.refusal != nil {
			continue
		}

		var reached []commands.UseItem
		a, reached = a.plus(q.use.Client, now)
		items = append(items, commands.UseItem{Use: q.use})
		items = append(items, reached...)
	}
	if len(items) == 0 {
		return nil
	}

	if err := checkRoom(b); err != nil {
		return err
	}
	if err := s.enqueue(b, items); err != nil {
		return err
	}
	return putJSON(b, allowanceKey, a)
}
