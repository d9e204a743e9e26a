// Package hsmevents writes to the audit log what happens to a node's tokens and modules without an order. An event has one entry with an
// alert when it begins, and one without when it ends. The state machine logs lost keys itself.
//
// The node stores which events have begun together with the entries that the cluster does not have yet, in one write. So a restart neither
// repeats nor drops an event. The entries do not wait in the outbox of package acts: that would be a second write, and an entry that needs
// a later protocol would hold up all others there.
package hsmevents

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
)

const (
	// tick is the interval at which the watcher checks what needs no call to a module.
	tick = 2 * time.Second

	// maxWaiting limits the entries that wait for the cluster. Beyond it nothing is observed, so only what still holds is logged later.
	maxWaiting = 1000

	// recordName names the record in store.Notices.
	recordName = "hsm-events"
)

// A record is what the node stores.
type record struct {
	Tokens  map[string]tokenRecord // by Token.name
	Failing map[string]int         // by module: how often it has failed in the event that has begun
	Waiting []commands.RecordNote  // the oldest first
}

// A Watcher observes the tokens and modules of one node.
type Watcher struct {
	// Missing, if set before Watch, is told after each look whether a token that should be connected is confirmed to be gone.
	Missing func(t Token, missing bool)

	h       *acts.Host
	modules func() []Module
	tokens  func() []Token
	wake    chan struct{}

	mu       sync.Mutex
	failures map[string]failure // by module: those that Watch has not taken yet

	// Only Watch uses these.
	rec        record
	unsaved    bool
	started    time.Time
	lastFailed map[string]time.Time // by module
	looked     time.Time            // when the modules were last asked about their tokens
	lookedAt   []Token              // the tokens at that time
	suspected  map[string]suspicion // by Token.name
}

// New returns the watcher of a node. modules lists the modules that should run, and tokens the tokens that the node uses.
func New(h *acts.Host, modules func() []Module, tokens func() []Token) *Watcher {
	rec, err := store.Get[record](h.Store, store.Notices, recordName)
	if err != nil && !errors.Is(err, store.ErrAbsent) {
		h.Log.Error("the record of HSM events cannot be read, so some may be logged again", "error", err)
	}
	if rec.Tokens == nil || rec.Failing == nil {
		rec.Tokens = map[string]tokenRecord{}
		rec.Failing = map[string]int{}
	}
	return &Watcher{h: h, modules: modules, tokens: tokens, wake: make(chan struct{}, 1), failures: map[string]failure{}, rec: rec,
		started: time.Now(), lastFailed: map[string]time.Time{}, suspected: map[string]suspicion{}}
}

// Watch observes and logs until ctx ends.
func (w *Watcher) Watch(ctx context.Context) {
	for retry.SleepOr(ctx, tick, w.wake) == nil {
		w.round(ctx, time.Now())
	}
}

// round observes once, and sends the entries that wait.
func (w *Watcher) round(ctx context.Context, now time.Time) {
	if w.h.Member() != nil {
		return
	}

	if len(w.rec.Waiting) < maxWaiting {
		w.checkModules(now)
		w.save() // a module that hangs delays the next step
		w.checkTokens(ctx, now)
	}
	w.save()
	w.send(ctx)
	w.save()
}

// note queues an entry. The time is part of it, because it may have to wait, and because the cluster recognizes a repetition by it.
func (w *Watcher) note(now time.Time, act, object, result, detail string) {
	w.h.Log.Warn("HSM event", "act", act, "object", object, "detail", detail)
	detail = acts.Line("at " + now.UTC().Format(time.RFC3339) + ", " + detail)
	w.rec.Waiting = append(w.rec.Waiting, commands.RecordNote{Actor: w.h.Self().Actor, Act: act, Object: object, Result: result, Detail: detail})
	w.unsaved = true
}

// save stores the record if it has changed. If that fails, the watcher goes on with it in memory, and tries again.
func (w *Watcher) save() {
	if !w.unsaved {
		return
	}
	err := w.h.Store.Put(store.Notices, recordName, w.rec)
	if err != nil {
		w.h.Log.Debug("the record of HSM events cannot be stored", "error", err) // a failing disk has its own alert
	}
	w.unsaved = err != nil
}

// send gives the waiting entries to the cluster in order, and stops at the first that has to be tried again.
func (w *Watcher) send(ctx context.Context) {
	for len(w.rec.Waiting) > 0 && w.h.Cluster.Status().Quorum {
		note := w.rec.Waiting[0]
		note.Actor = w.h.Self().Actor // the node may have joined again under another name
		err := w.h.Apply(ctx, &note, w.h.Self())
		switch {
		case errors.Is(err, model.Invalid):
			w.h.Log.Error("the cluster refuses an HSM event, which is given up", "act", note.Act, "object", note.Object, "error", err)
		case err != nil:
			w.h.Log.Debug("HSM events wait for the cluster", "error", err)
			return
		}
		w.rec.Waiting = w.rec.Waiting[1:]
		w.unsaved = true
	}
}

// Covered counts the alerts in the audit log since a time whose cause is reported as a problem of its own for as long as it lasts.
func Covered(s *state.State, since time.Time) (n int) {
	for _, e := range slices.Backward(s.Audit) {
		if !e.Time.After(since) {
			break
		}
		if e.Alert == model.AlertHSM && e.Act != model.NoteTokenError && e.Act != model.NoteTokenFinalTry {
			n++
		}
	}
	return n
}
