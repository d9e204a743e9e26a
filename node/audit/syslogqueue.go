package audit

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/store"
	"go.etcd.io/bbolt"
)

// syslogQueue stores copies of audit entries for the syslog sink, by sequence number. The cursor, the last entry examined,
// is written in the same transaction, so that a crash neither loses nor duplicates one.
type syslogQueue struct {
	store *store.Store
	limit int // when the queue is full, the cursor stops, and the audit log itself is the queue

	mu     sync.Mutex
	length int
	cursor uint64
	saved  uint64 // the cursor on disk
	added  chan struct{}
}

const (
	// maxQueued limits the disk space used while a sink is down: half a gigabyte, which lasts most clusters for years.
	maxQueued = 500_000

	// copyBatch limits the entries of one transaction. saveEvery limits how far the cursor runs ahead of the
	// one on disk while there is nothing to copy, to spare flushes.
	copyBatch = 5000
	saveEvery = 1000
)

// syslogCursor is the record of the cursor.
type syslogCursor struct{ Seq uint64 }

func openSyslogQueue(s *store.Store) (*syslogQueue, error) {
	q := &syslogQueue{store: s, limit: maxQueued, added: make(chan struct{}, 1)}
	c, err := store.Get[syslogCursor](s, store.SyslogCursor, store.Single)
	if err != nil && !errors.Is(err, store.ErrAbsent) {
		return nil, err
	}
	q.cursor, q.saved = c.Seq, c.Seq
	err = s.View(func(tx *bbolt.Tx) error {
		q.length = tx.Bucket(store.Syslog).Stats().KeyN
		return nil
	})
	return q, err
}

func seqKey(seq uint64) []byte { return binary.BigEndian.AppendUint64(nil, seq) }

// copy queues the new entries of node. It returns the range of entries that were pruned from the audit log before they
// could be copied; from is 0 if there are none.
func (q *syslogQueue) copy(s *state.State, node string) (from, to uint64, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(s.Audit) == 0 {
		return 0, 0, nil
	}
	oldest := s.Audit[0].Seq
	if q.cursor > 0 && oldest > q.cursor+1 {
		from, to = q.cursor+1, oldest-1
		if err := q.save(to, nil); err != nil { // report the gap once, even if the queue is full
			return 0, 0, err
		}
	}
	next := max(q.cursor+1, oldest)
	for next <= lastEntry(s).Seq && q.length < q.limit {
		rest := s.Audit[next-oldest:]
		rest = rest[:min(len(rest), copyBatch, q.limit-q.length)]
		if err := q.copyBatch(rest, node); err != nil {
			return 0, 0, err
		}
		next = q.cursor + 1
	}
	return from, to, nil
}

func (q *syslogQueue) copyBatch(entries []model.Entry, node string) error {
	last := entries[len(entries)-1].Seq
	var own []model.Entry
	for _, e := range entries {
		if e.Node == node {
			own = append(own, e)
		}
	}
	if len(own) == 0 && last < q.saved+saveEvery {
		q.cursor = last
		return nil
	}
	if err := q.save(last, own); err != nil {
		return err
	}
	select {
	case q.added <- struct{}{}:
	default:
	}
	return nil
}

// save writes entries and the cursor in one durable step.
func (q *syslogQueue) save(cursor uint64, entries []model.Entry) error {
	err := q.store.Update(store.Syslog, func(queue *bbolt.Bucket) error {
		for _, e := range entries {
			b, err := json.Marshal(e)
			if err != nil {
				return err
			}
			if err := queue.Put(seqKey(e.Seq), b); err != nil {
				return err
			}
		}
		b, err := json.Marshal(syslogCursor{cursor})
		if err != nil {
			return err
		}
		return queue.Tx().Bucket(store.SyslogCursor).Put([]byte(store.Single), b)
	})
	if err != nil {
		return err
	}
	q.cursor, q.saved = cursor, cursor
	q.length += len(entries)
	return nil
}

// after returns up to n entries with numbers above seq, in order.
func (q *syslogQueue) after(seq uint64, n int) (entries []model.Entry, err error) {
	err = q.store.View(func(tx *bbolt.Tx) error {
		c := tx.Bucket(store.Syslog).Cursor()
		for k, b := c.Seek(seqKey(seq + 1)); k != nil && len(entries) < n; k, b = c.Next() {
			var e model.Entry
			if err := json.Unmarshal(b, &e); err != nil {
				return err
			}
			entries = append(entries, e)
		}
		return nil
	})
	return entries, err
}

// drop forgets entries up to seq, which the sink has.
func (q *syslogQueue) drop(seq uint64) (dropped int, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	err = q.store.Update(store.Syslog, func(queue *bbolt.Bucket) error {
		dropped = 0
		c := queue.Cursor()
		for k, _ := c.First(); k != nil && binary.BigEndian.Uint64(k) <= seq; k, _ = c.First() {
			if err := c.Delete(); err != nil {
				return err
			}
			dropped++
		}
		return nil
	})
	if err == nil {
		q.length -= dropped
	}
	return dropped, err
}

// waiting returns the number of queued entries, and the time of the oldest.
func (q *syslogQueue) waiting() (n int, since time.Time) {
	q.mu.Lock()
	n = q.length
	q.mu.Unlock()
	if oldest, err := q.after(0, 1); err == nil && len(oldest) > 0 {
		since = oldest[0].Time
	}
	return n, since
}
