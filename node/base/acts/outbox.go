package acts

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/errs"
	"github.com/keyferry/keyferry/node/base/store"
	"go.etcd.io/bbolt"
)

// The outbox is a queue in this node's store. It keeps audit records that the cluster could not take, until there is a quorum again.

// An outboxRecord is a record that waits for a quorum. One of Begin, End and Note is set.
type outboxRecord struct {
	Begin *commands.BeginAct   `json:",omitempty"`
	End   *commands.EndAct     `json:",omitempty"`
	Note  *commands.RecordNote `json:",omitempty"`
	Actor model.Actor          // of the act
}

// command returns a command of the node, never of the actor: a past event must not be refused because the actor's
// account was removed or a policy was added since.
func (w outboxRecord) command() commands.Command {
	if w.Note != nil {
		return w.Note
	}
	return &commands.RecordAct{Actor: w.Actor, Begin: w.Begin, End: w.End}
}

// maxWaitingNotes limits the notes in the outbox, so that password guessing without a quorum cannot fill the disk.
// Acts are not limited; they require a login.
const maxWaitingNotes = 10_000

// enqueue appends a record to the outbox. Keys are sequence numbers, to preserve the order.
func (a *Recorder) enqueue(w outboxRecord) error {
	b, err := json.Marshal(w)
	if err == nil {
		err = a.h.Store.Update(store.Outbox, func(outbox *bbolt.Bucket) error {
			oldest, _ := outbox.Cursor().First()
			seq, err := outbox.NextSequence()
			// The distance from the oldest sequence number is the length of the queue. The error rolls the transaction back.
			if w.Note != nil && oldest != nil && string(oldest) <= outboxKey(seq-min(seq, maxWaitingNotes)) {
				err = errs.Mark(errs.ErrUnavailable, "%d records wait for the cluster already", maxWaitingNotes)
			}
			return errors.Join(err, outbox.Put([]byte(outboxKey(seq)), b))
		})
	}
	if err != nil {
		a.h.Log.Error("an act cannot be recorded", "error", err)
	}
	return err
}

func outboxKey(seq uint64) string { return fmt.Sprintf("%020d", seq) }

// Flush replicates the outbox whenever there is a quorum, and ends acts of this node that are still open.
func (a *Recorder) Flush(ctx context.Context) {
	defer a.keepWrongSecrets()
	for {
		s, changed := a.h.Cluster.Watch()
		if a.h.Cluster.Status().Quorum && s.Cluster.ID != "" {
			changed = nil // later changes can wait for the timer
			err := a.flushOnce(ctx)
			a.h.Overdue.Tried(DueAudit, "", err)
			if err != nil {
				a.h.Log.Warn("audit entries wait for the cluster", "error", err)
			}
		}

		select {
		case <-changed:
		case <-time.After(2 * time.Second):
		case <-ctx.Done():
			return
		}
	}
}

// flushOnce sends the outbox, and then ends the acts of this node that are open in the cluster but no longer run here.
func (a *Recorder) flushOnce(ctx context.Context) error {
	over := a.endedIDs() // before the outbox is read, which has their records
	waits := a.awaitingReport()
	if err := a.flushOutbox(ctx, waits); err != nil {
		return err
	}

	for id, act := range a.h.State().Acts {
		end, runs := a.endRecord(id)
		if act.Node != a.h.Name() || runs || waits(id) {
			continue
		}
		w := outboxRecord{End: end, Actor: a.h.Self().Actor}
		if end.Detail != stoppedDetail { // the act has just ended, and this overtakes its own record
			w.Actor = act.Actor
		}
		if _, err := a.h.Cluster.Apply(ctx, w.command(), a.h.Self()); err != nil && !errors.Is(err, model.NotFound) {
			return err
		}
	}

	a.mu.Lock()
	defer a.mu.Unlock()
	for _, id := range over {
		delete(a.own, id)
	}
	return nil
}

// endedIDs returns the IDs of the acts of this process that have ended.
func (a *Recorder) endedIDs() (ids []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for id, end := range a.own {
		if end != nil {
			ids = append(ids, id)
		}
	}
	return ids
}

const stoppedDetail = "the node stopped before this ended; see the entries after it for the result"

// endRecord returns the end record for an act of this node that is open in the audit log, unless it is still running.
func (a *Recorder) endRecord(id string) (end *commands.EndAct, runs bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	end, known := a.own[id]
	if !known {
		end = &commands.EndAct{ID: id, Result: model.Failed, Detail: stoppedDetail}
	}
	return end, end == nil
}

// flushOutbox sends the records in order, and stops at the first one that has to be tried again. It skips the end of an act that waits.
func (a *Recorder) flushOutbox(ctx context.Context, waits func(id string) bool) error {
	var keys []string
	err := a.h.Store.View(func(tx *bbolt.Tx) error {
		return tx.Bucket(store.Outbox).ForEach(func(k, _ []byte) error {
			keys = append(keys, string(k))
			return nil
		})
	})
	if err != nil {
		return err
	}

	for _, key := range keys {
		w, err := store.Get[outboxRecord](a.h.Store, store.Outbox, key)
		if err != nil {
			return err
		}
		if w.End != nil && waits(w.End.ID) {
			continue
		}

		_, err = a.h.Cluster.Apply(ctx, w.command(), a.h.Self())
		switch {
		case err == nil, errors.Is(err, model.Conflict), errors.Is(err, model.NotFound):
			// recorded now, or before
		case errors.Is(err, model.Invalid), errors.Is(err, model.Denied):
			a.h.Log.Error("a record in the outbox cannot be taken and is given up", "record", w.command().Kind(), "error", err)
		default:
			return err
		}

		if err := a.h.Store.Drop(store.Outbox, key); err != nil {
			return err
		}
	}

	return nil
}
