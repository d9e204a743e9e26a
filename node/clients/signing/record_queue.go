// This file writes records to the disk. The uses that arrive during a write share the next one, and so its flushes.

package signing

import (
	"net/http"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/pkcs11/p11client"
	"go.etcd.io/bbolt"
)

// A queuedUse is a record whose client waits for the disk.
type queuedUse struct {
	use     *model.KeyUse
	decided chan struct{} // closed when the record is stored, or refused
	refusal error         // nil only once the record is stored
}

var errNotRecorded = fail(http.StatusServiceUnavailable, string(p11client.Unavailable), "the use was not recorded")

func (r *recorder) join(u *model.KeyUse) *queuedUse {
	q := &queuedUse{use: u, decided: make(chan struct{}), refusal: errNotRecorded}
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

	var accepted []*queuedUse
	err := s.h.Store.UpdateUses(func(b *bbolt.Bucket) (err error) {
		accepted, err = s.putRecords(b, queue)
		return err
	})

	if err != nil {
		s.refuseAll(queue, err)
	} else {
		for _, q := range accepted {
			q.refusal = nil
		}
		retry.Wake(s.records.added)
	}

	for _, q := range queue {
		close(q.decided)
	}
}

func (s *Signing) refuseAll(queue []*queuedUse, err error) {
	s.records.setFailure(err, time.Now())
	for _, q := range queue {
		s.h.Log.Error("a use of a key cannot be recorded, and is refused", "client", q.use.Client, "error", err)
		q.refusal = s.storeError(q.use.Client, err)
	}
}

// putRecords adds uses to the outbox, and returns them. It refuses those beyond a daily limit.
func (s *Signing) putRecords(b *bbolt.Bucket, queue []*queuedUse) (accepted []*queuedUse, err error) {
	a, err := getJSON[allowance](b, allowanceKey)
	if err != nil {
		return nil, err
	}

	now := s.h.Now() // in the transaction, so that a late request cannot bring back the previous day
	a = a.on(now)

	var items []commands.UseItem
	for _, q := range queue {
		if limit := s.limitError(a, q.use.Client, now); limit != nil {
			q.refusal = limit
			continue
		}

		var reached []commands.UseItem
		a, reached = a.plus(q.use.Client, now)
		items = append(items, commands.UseItem{Use: q.use})
		items = append(items, reached...)
		accepted = append(accepted, q)
	}
	if len(accepted) == 0 {
		return nil, nil
	}

	if err := checkRoom(b); err != nil {
		return nil, err
	}
	if err := s.enqueue(b, items); err != nil {
		return nil, err
	}
	return accepted, putJSON(b, allowanceKey, a)
}
