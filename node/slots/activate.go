// This file opens and closes slots, by logging in to their tokens and out of them. It also has the background loop, Follow, which
// opens slots with stored codes and reports their state to the cluster.

package slots

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/base/tokens"
)

// Activate opens a slot of this node with a code that a user has just entered. It works without a quorum.
func (s *opener) Activate(ctx context.Context, caller callers.Caller, label string, code []byte) error {
	return s.ActivateSince(ctx, caller, label, code, tokens.JustNow())
}

// ActivateSince is Activate for a code that was entered earlier, possibly for many slots.
func (s *opener) ActivateSince(ctx context.Context, caller callers.Caller, label string, code []byte, entered time.Time) error {
	defer clear(code)
	t, unlock, err := s.lock(ctx, label)
	if err != nil {
		return err
	}
	defer unlock()

	s.mu.Lock()
	rec := t.rec
	state := t.state
	s.mu.Unlock()

	if state == model.Active {
		return acts.Refuse("slot %q is already active on node %s", label, s.h.Name())
	}

	switch {
	case rec.Mode == model.Generated && !(rec.WentBack && rec.Refused):
		return acts.Refuse("slot %q has a generated code, which only the node knows: it is activated automatically", label)
	case rec.Mode == model.Shared && !rec.Leaving:
		return acts.Refuse("the authentication code of slot %q is split among custodians: they activate the slot together", label)
	}

	if len(code) == 0 {
		return acts.Refuse("enter the authentication code of slot %q", label)
	}

	act := acts.Act{Caller: caller, Permission: model.MayActivate, Name: "slot.activate", Object: "slot/" + label, Detail: "node " + s.h.Name()}
	return s.h.Acts.DoLocally(ctx, act, func() error {
		if err := s.login(ctx, t, code, caller.String(), entered); err != nil {
			return err
		}
		return s.confirmEnteredCode(t, code)
	})
}

// confirmEnteredCode records that the token accepted an entered code, which resolves any change that a restart interrupted. If
// custodians are to replace the code, the node keeps it in memory for an hour.
func (s *opener) confirmEnteredCode(t *seat, code []byte) error {
	rec := s.recordOf(t)
	if rec.isKept() {
		return s.keepCode(t, code)
	}

	if rec.Mode != model.Manual || rec.Next > 0 {
		if err := s.update(t, func() { t.rec.set(model.Manual, nil); t.rec.Told = false }); err != nil {
			return err
		}
	}

	if rec.Mode != model.Generated && s.h.State().Slots[rec.Slot].Due(s.h.Name()) {
		s.mu.Lock()
		t.prepare(code, time.Now())
		s.mu.Unlock()
	}

	// Clear what a failed switch to generated mode has left in the record.
	if !rec.Refused && rec.Pending == nil {
		return nil
	}

	return s.update(t, func() {
		t.rec.Refused = false
		t.rec.Pending = nil
	})
}

// Deactivate closes a manual slot until its code is entered again. Applications keep their own sessions.
func (s *opener) Deactivate(ctx context.Context, caller callers.Caller, label string) error {
	t, unlock, err := s.lock(ctx, label)
	if err != nil {
		return err
	}
	defer unlock()

	rec := s.recordOf(t)
	act, err := s.deactivation(caller, rec)
	if err != nil {
		return err
	}

	mod, err := s.deps.Module(rec.Module)
	if err != nil {
		return err
	}

	return s.h.Acts.DoLocally(ctx, act, func() error {
		err := mod.Token(rec.Serial).Logout(ctx)
		s.updateOrLog(t, func() { t.rec.ClosedBy = caller.String() })
		s.set(t, model.Down, waitingReason(rec), nil, "")
		if s.h.Cluster.Status().Quorum {
			s.report(ctx, t) // now, because the next backup must tell a restore to close the slot again
		}
		return err
	})
}

// CheckDeactivate returns what would stop Deactivate, for a caller that takes other steps first.
func (s *opener) CheckDeactivate(ctx context.Context, caller callers.Caller, label string) error {
	t, unlock, err := s.lock(ctx, label)
	if err != nil {
		return err
	}
	defer unlock()
	act, err := s.deactivation(caller, s.recordOf(t))
	if err != nil {
		return err
	}
	return caller.Review(ctx, s.h.State(), act.Begin(""))
}

// deactivation returns the act that closes a slot. It refuses if the node stores the code, and so would open the slot again.
func (s *opener) deactivation(caller callers.Caller, rec seatRecord) (act acts.Act, err error) {
	label := rec.Slot
	if rec.Mode == model.Generated {
		return act, acts.Refuse("slot %q has a generated code, so the node would activate it again at once: switch it to manual mode first", label)
	}
	if rec.isKept() {
		return act, acts.Refuse("the node stores the authentication code of slot %q, so it would activate it again at once: switch it to manual mode first", label)
	}

	act = acts.Act{Caller: caller, Permission: model.MayActivate, Name: "slot.deactivate", Object: "slot/" + label, Detail: "node " + s.h.Name()}
	if caller.Kind == model.ByNode { // a node may not activate slots, but closes one at the end of a restore
		act.Permission = model.MayTendCodes
		act.Detail += ", as before the restore"
	}
	return act, nil
}

// login tries a code once and prepares the token to receive packages. entered is the time at which a user entered the code, or zero.
// The caller holds t.changing.
func (s *opener) login(ctx context.Context, t *seat, code []byte, by string, entered time.Time) error {
	rec := s.recordOf(t)
	mod, err := s.deps.Module(rec.Module)
	if err != nil {
		return err
	}

	token := mod.Token(rec.Serial)
	if err := token.LoginSince(ctx, code, entered); err != nil {
		reason := closedReason(rec.Slot, err)
		err = codeError(rec.Slot, err)
		if rec.ChangedOn != "" && errors.Is(err, hsm.WrongCode) { // the other node's change of the code is still the cause
			reason = waitingReason(rec)
		}
		s.set(t, model.Down, reason, err, "")
		return err
	}

	heard := s.lastPeerCodeChange(rec.Slot)
	s.updateOrLog(t, func() {
		now := time.Now().UTC().Round(0)
		t.rec.Opened = now
		t.rec.OpenedBy = by
		t.rec.ClosedBy = ""
		t.rec.Tried = now
		t.rec.Changing = false
		t.rec.ChangedOn = ""
		t.rec.Heard = heard
		t.emptied = false
	})

	keys, err := s.transportKeys(ctx, rec, token)
	if err == nil {
		err = s.ensureReceiverKeys(ctx, t, token, keys)
	}

	reason := s.receiveProblem(rec.Slot, err)
	s.set(t, model.Active, reason, nil, by)
	return nil
}

// set changes the state of a seat and has it reported.
func (s *table) set(t *seat, state model.SeatState, reason string, cause error, by string) {
	open := state == model.Active
	s.mu.Lock()
	still := !open && !t.open && t.state == state && t.reason == reason
	if t.state != state {
		t.since = time.Now()
	}

	t.state = state
	t.reason = reason
	t.open = open
	t.by = by
	t.noToken = errors.Is(cause, hsm.NoToken)
	t.missing = t.missing && !open
	s.mu.Unlock()

	if still { // nothing has changed; waking Follow would retry a missing token in a busy loop
		return
	}
	s.Nudge()
	s.deps.Changed()
}

// SetMissing records whether the HSM lacks the token of a slot. A slot that waits for people makes no attempt to open its token, and so
// would not otherwise notice that.
func (s *table) SetMissing(label, serial string, missing bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.seats[label]
	if t != nil && t.rec.Serial == serial && t.missing != missing {
		t.missing = missing
		s.Nudge()
	}
}

// ModuleChanged updates the slots of a module after an event. An event with a serial number concerns one token, and any other the
// whole module. The module calls this method, so it must not call the module.
func (s *opener) ModuleChanged(module string, e hsm.Event) {
	var refused []seatRecord
	s.mu.Lock()
	for _, t := range s.seats {
		if t.rec.Module != module || (e.Serial != "" && t.rec.Serial != e.Serial) {
			continue
		}

		was := t.state
		t.noToken = errors.Is(e.Err, hsm.NoToken)
		switch {
		case e.Serial != "" && e.Up && e.Err != nil: // the token is still open, and another program has changed its code
			if t.refuse(e.Err) {
				refused = append(refused, t.rec)
			}
		case e.Serial != "" && e.Up: // the token's device is back
			t.state = model.Active
			t.reason = ""
			t.open = true
		case e.Serial != "": // the token did not open again
			t.state = model.Down
			t.reason = closedReason(t.rec.Slot, e.Err)
			t.open = false
			if t.refuse(e.Err) {
				refused = append(refused, t.rec)
			}
			if t.emptied = (t.emptied && tokens.Refused(e.Err)) || errors.Is(e.Err, hsm.CodeNotSet); t.emptied {
				t.reason = initializedReason
			}
		case !e.Up:
			t.state = model.Broken
			t.reason = acts.Line(fmt.Sprintf("module %s is not running: %v", module, e.Err))
		case t.open && t.rec.Refused: // the token was open before the restart, but its refused code is not tried again
			t.state = model.Down
			t.reason = refusedReason
			t.open = false
		case t.open:
			t.state = model.Active
			t.reason = ""
		case t.emptied:
			t.state = model.Down
			t.reason = initializedReason
		default:
			t.state = model.Down
			t.reason = waitingReason(t.rec)
		}

		if t.state != was { // a restart of the module for another slot does not count
			t.since = time.Now()
		}
	}
	s.mu.Unlock()

	for _, rec := range refused {
		if err := s.save(rec); err != nil {
			s.h.Log.Error("a slot's record cannot be stored", "slot", rec.Slot, "error", err)
		}
	}
	s.Nudge()
	s.deps.Changed()
}

// maxConcurrentReports bounds concurrent reports to the cluster.
const maxConcurrentReports = 8

// Follow opens generated slots, finishes interrupted code changes, and reports the state of each slot, until ctx is done.
func (s *Slots) Follow(ctx context.Context) {
	task := s.h.Work.Begin("activation")
	defer task.End()
	for recalled := false; ; {
		task.Resume()
		s.finishCreations(ctx)
		s.reportRemovals(ctx)

		s.mu.Lock()
		seats := make([]*seat, 0, len(s.seats))
		for _, t := range s.seats {
			seats = append(seats, t)
		}
		s.mu.Unlock()

		var work sync.WaitGroup
		turn := make(chan struct{}, maxConcurrentReports) // concurrent reports are committed together
		for _, t := range seats {
			if !t.changing.TryLock() {
				continue // the holder of the lock reports the seat when it is done, or wakes this loop
			}
			if !s.has(t) {
				t.changing.Unlock()
				continue
			}

			s.followChange(ctx, t)
			s.openStored(ctx, t)
			s.attest(ctx, t)
			t.changing.Unlock()

			if s.h.Member() != nil {
				continue // the cluster accepts no reports from this node
			}

			work.Go(func() {
				turn <- struct{}{}
				s.report(ctx, t)
				s.carry(ctx, t)
				<-turn
			})
		}
		work.Wait()

		recalled = recalled || s.recall(ctx)
		task.Pause(func() bool { return len(s.wake) > 0 })
		if retry.SleepOr(ctx, 5*time.Second, s.wake) != nil {
			return
		}
	}
}

// finishCreations looks for the tokens that were being created when the node stopped or the device failed. The codes of such tokens
// are known: a generated code was stored before the token was created, and users have a manual one.
func (s *Slots) finishCreations(ctx context.Context) {
	s.mu.Lock()
	unfinished := slices.Clone(s.unfinished)
	s.mu.Unlock()

	for _, rec := range unfinished {
		done, err := s.findCreatedToken(ctx, &rec)
		if err != nil {
			s.h.Log.Error("a token that was being made cannot be looked for", "slot", rec.Slot, "error", err)
		}
		if done {
			s.mu.Lock()
			s.unfinished = slices.DeleteFunc(s.unfinished, func(r seatRecord) bool { return r.Slot == rec.Slot })
			s.mu.Unlock()
		}
	}
}

// findCreatedToken searches the module for the token of an interrupted creation. It adds the seat if the token exists, and otherwise
// deletes the record. done is false if the module could not be asked.
func (s *Slots) findCreatedToken(ctx context.Context, rec *seatRecord) (done bool, err error) {
	mod, err := s.deps.Module(rec.Module)
	if err != nil {
		return false, err
	}

	info, err := mod.Info(ctx)
	if err != nil {
		return false, err
	}

	for _, t := range info.Tokens {
		if t.Initialized && t.CodeSet && !t.Twin && t.Label == rec.Slot {
			rec.Serial = t.Serial
			rec.Label = t.Label
			s.registerToken(*rec)
			s.mu.Lock()
			s.seats[rec.Slot] = &seat{rec: *rec, state: model.Down, reason: waitingReason(*rec), since: time.Now()}
			s.mu.Unlock()
			return true, s.save(*rec)
		}
	}

	return true, s.h.Store.Drop(store.Seats, rec.Slot) // the token was never created
}

// report sends the state of a seat to the cluster if it has changed.
func (s *reporter) report(ctx context.Context, t *seat) {
	t.reporting.Lock()
	defer t.reporting.Unlock()
	if !s.has(t) {
		return
	}

	s.mu.Lock()
	facts := t.facts()
	rec := t.rec
	state := t.state
	reason := t.reason
	s.mu.Unlock()

	known, ok := s.h.State().Slots[rec.Slot].Seats[s.h.Name()]
	if p, there := rec.split(s.h.State().Slots[rec.Slot], rec.Next); there { // the cluster may know this shared code under another generation
		rec.Next = p.Generation
	}

	wrapping := rec.Wrapping
	software := s.software(rec.Module, rec.Serial)

	noDestroy := s.noDestroy(rec.Module, rec.Serial)
	noSeal := s.noSeal(rec.Module, rec.Serial)
	var err error
	switch {
	case !rec.Told || !ok || rec.ahead(known):
		err = s.putSeat(ctx, t)
	case known.State != state || known.Reason != reason || known.Next != rec.Next || (rec.Receiver != "" && known.Receiver != rec.Receiver),
		known.CodeFacts != facts || known.Wrapping != wrapping, software && !known.Software, noDestroy && !known.NoDestroy, noSeal && !known.NoSeal:
		report := &commands.ReportSeat{Slot: rec.Slot, State: state, Reason: reason, Receiver: rec.Receiver, Next: rec.Next,
			CodeFacts: facts, Wrapping: wrapping, Software: software, NoDestroy: noDestroy, NoSeal: noSeal, Manual: rec.Mode == model.Manual}
		_, err = s.h.Cluster.Apply(ctx, report, s.h.Self())
	}

	s.h.Overdue.Tried(acts.DueSlot, rec.Slot, err)
	if err != nil {
		s.h.Log.Warn("the cluster does not know the state of a slot yet", "slot", rec.Slot, "error", err)
	}
}

// CloseAll closes the slots of a node that was removed. The module forgets their codes, even if it is not running.
func (s *opener) CloseAll(ctx context.Context) {
	s.mu.Lock()
	seats := slices.Collect(maps.Values(s.seats))
	s.mu.Unlock()

	var work sync.WaitGroup
	for _, t := range seats {
		work.Go(func() {
			t.changing.Lock()
			defer t.changing.Unlock()
			if err := s.closeRemoved(ctx, t); err != nil {
				s.h.Log.Error("a slot of this node, which was removed, does not close: end the daemon", "slot", s.recordOf(t).Slot, "error", err)
			}
		})
	}
	work.Wait()
}

// closeRemoved closes one slot of a node that was removed from its cluster. The caller holds t.changing.
func (s *opener) closeRemoved(ctx context.Context, t *seat) error {
	s.mu.Lock()
	t.forgetPrepared()
	rec := t.rec
	open := t.open
	s.mu.Unlock()

	if !open {
		return nil
	}

	mod, err := s.deps.Module(rec.Module)
	if err != nil {
		return err
	}
	if err := mod.Token(rec.Serial).Logout(ctx); err != nil && !tokens.Interrupted(err) { // a restarted worker does not open the token again
		return err
	}

	s.set(t, model.Down, "this node was removed from its cluster", nil, "")
	s.h.Log.Warn("a slot was closed, because this node was removed from its cluster", "slot", rec.Slot)
	return nil
}
