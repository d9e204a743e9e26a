// This file maintains stored codes. It replaces generated codes, on request, by a schedule or when an application loses them,
// and tests each stored code daily.

package slots

import (
	"context"
	"fmt"
	"hash/fnv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/errs"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/keyferry/keyferry/node/coverage"
)

const (
	tryEvery           = 24 * time.Hour // how often stored codes are tried
	rotationRetryDelay = time.Hour      // after a scheduled change has failed
	tendEvery          = time.Minute    // how often the node checks what is due
	maxJitter          = 24 * time.Hour
	jitterParts        = 10 // the jitter is at most the rotation interval divided by this
)

// Rotate replaces the generated code of a slot, and notifies the applications that get it from the node. Open sessions of other
// programs survive with most modules, but not with all.
func (s *changer) Rotate(ctx context.Context, caller callers.Caller, label string) error {
	t, unlock, err := s.lockCode(ctx, label)
	if err != nil {
		return err
	}
	defer unlock()
	if err := s.checkCanRotate(t); err != nil {
		return err
	}
	act := acts.Act{Caller: caller, Permission: model.MayTendCodes, Name: "slot.rotate", Object: "slot/" + label, Detail: "node " + s.h.Name()}
	return s.h.Acts.Do(ctx, act, func() error { return s.rotate(ctx, t) })
}

// checkCanRotate refuses a change that would fail, or disturb work on the slot.
func (s *changer) checkCanRotate(t *seat) error {
	s.mu.Lock()
	rec := t.rec
	state := t.state
	s.mu.Unlock()

	switch {
	case rec.Mode != model.Generated:
		return acts.Refuse("people have the authentication code of slot %q: only they can change it", rec.Slot)
	case rec.Refused:
		return acts.Refuse("slot %q: %s", rec.Slot, refusedReason)
	case state != model.Active:
		return acts.Refuse("slot %q is closed on node %s, so its authentication code cannot be changed now", rec.Slot, s.h.Name())
	}

	if err := s.checkCanGenerate(rec.Slot); err != nil {
		return err
	}
	if j, busy := s.h.Jobs.On("slot/" + rec.Slot); busy {
		return acts.Refuse("a job is running on slot %q (%s, started by %s): change the authentication code when it has finished", rec.Slot, j.Work(), j.Actor)
	}
	return nil
}

// rotate changes the code from the stored one to a new one. The caller holds t.changing.
func (s *changer) rotate(ctx context.Context, t *seat) error {
	rec := s.recordOf(t)
	old, err := s.unsealCode(&rec, rec.Code)
	if err != nil {
		return err
	}
	defer clear(old)
	err = s.toGenerated(ctx, t, old)
	if tokens.Refused(err) {
		s.refuseStored(t, err)
	}
	return err
}

// TryCode tries the stored code of a slot once, to detect a change by another program before a restart leaves the slot closed.
func (s *changer) TryCode(ctx context.Context, caller callers.Caller, label string) error {
	t, unlock, err := s.lock(ctx, label)
	if err != nil {
		return err
	}
	defer unlock()

	rec := s.recordOf(t)
	switch {
	case !rec.opensAutomatically():
		return acts.Refuse("people have the authentication code of slot %q, so there is no stored code to test", label)
	case rec.Refused:
		return acts.Refuse("slot %q: %s", label, refusedReason)
	}

	act := acts.Act{Caller: caller, Permission: model.MayTendCodes, Name: "slot.try-code", Object: "slot/" + label, Detail: "node " + s.h.Name()}
	return s.h.Acts.DoLocally(ctx, act, func() error { return s.tryStored(ctx, t) })
}

// tryStored tries the stored code. The caller holds t.changing.
func (s *changer) tryStored(ctx context.Context, t *seat) error {
	rec := s.recordOf(t)
	mod, err := s.deps.Module(rec.Module)
	if err != nil {
		return err
	}

	code, err := s.unsealCode(&rec, rec.Code)
	if err != nil {
		return err
	}
	defer clear(code)

	if err = mod.Token(rec.Serial).TryCode(ctx, code); err == nil {
		return s.update(t, func() { t.rec.Tried = time.Now().UTC().Round(0) })
	}
	if tokens.Refused(err) {
		s.refuseStored(t, err)
		return acts.Refusing(errs.Explain(err, "slot %q: %s", rec.Slot, refusedReason))
	}
	return fmt.Errorf("the stored code of slot %q could not be tested: %w", rec.Slot, err)
}

// SetRotation sets the days after which nodes replace the generated codes of a slot; 0 means never.
func (s *changer) SetRotation(ctx context.Context, caller callers.Caller, label string, days int) error {
	slot := s.h.State().Slots[label]
	if same := coverage.SameTokens(slot); days > 0 && len(same) > 0 && len(same) == len(slot.Seats) {
		first := same.Groups()[0]
		return OwnCode(label, first[0], first[1:])
	}
	return s.h.Apply(ctx, &commands.SetRotation{Slot: label, Days: days}, caller)
}

// Tend tries stored codes daily, rotates generated codes that are due, and wipes expired codes that were kept for custodians.
func (s *changer) Tend(ctx context.Context) {
	tick := time.NewTicker(tendEvery)
	defer tick.Stop()
	for {
		_, changed := s.h.Cluster.Watch()
		s.replaceKnownCodes(ctx, time.Now())

		select {
		case <-changed:
		case <-tick.C:
			s.wipeExpiredCodes(time.Now())
			s.tendOnce(ctx, time.Now())
		case <-ctx.Done():
			return
		}
	}
}

// replaceKnownCodes rotates the generated codes that an application knows, although it no longer gets them.
func (s *changer) replaceKnownCodes(ctx context.Context, now time.Time) {
	state := s.h.State()
	if state.Unfinished() { // a restore can be repeated only while the code in its backup works
		return
	}

	for label, slot := range state.Slots {
		known := slot.Seats[s.h.Name()]
		if !known.AwaitsNewCode() || !now.After(slot.DeliveryEnded) { // a code with an earlier time would not count as new
			continue
		}

		s.mu.Lock()
		t := s.seats[label]
		replaced := t != nil && t.rec.CodeSince.After(known.CodeSince) // the report is on its way
		s.mu.Unlock()

		if t != nil && !replaced && s.h.Cluster.Status().Quorum && s.checkCanRotate(t) == nil {
			s.rotateBySchedule(ctx, label, now)
		}
	}
}

// tendOnce rotates or tests the stored code of each open slot for which that is due.
func (s *changer) tendOnce(ctx context.Context, now time.Time) {
	for _, v := range s.Here() {
		var due time.Time
		if len(v.Same.Items()) == 0 { // the rotation of a token that other nodes see would be refused
			due = RotationDue(s.h.State().Slots[v.Label], model.Seat{Node: v.Node, Mode: v.Mode, CodeFacts: v.CodeFacts})
		}

		switch {
		case (v.Mode != model.Generated && !v.Kept) || v.CodeRefused || v.State != model.Active:
		case !due.IsZero() && !now.Before(due) && !s.h.State().Unfinished(): // a restore can be repeated only while the code in its backup works
			s.rotateBySchedule(ctx, v.Label, now)
		case now.Sub(v.Tried) >= tryEvery:
			t, unlock, err := s.lock(ctx, v.Label)
			if err != nil {
				continue
			}
			if err := s.tryStored(ctx, t); err != nil {
				s.h.Log.Error("the stored code of a slot was tried", "slot", v.Label, "error", err)
			}
			unlock()
		}
	}
}

// rotateBySchedule rotates a code as the node itself. A failure is retried after rotationRetryDelay.
func (s *changer) rotateBySchedule(ctx context.Context, label string, now time.Time) {
	s.mu.Lock()
	t := s.seats[label]
	resting := t == nil || now.Before(t.rotateAfter)
	s.mu.Unlock()
	if resting {
		return
	}
	if err := s.Rotate(ctx, s.h.Self(), label); err != nil {
		s.h.Log.Error("a code was not changed by its schedule", "slot", label, "again in", rotationRetryDelay, "error", err)
		s.mu.Lock()
		t.rotateAfter = now.Add(rotationRetryDelay)
		s.mu.Unlock()
	}
}

// RotationDue returns when a node rotates its generated code in a slot, or zero for never. Each node is early by a jitter derived
// from its name and the label, so that no code exceeds its age and the nodes do not all restart their applications at once. The
// jitter also staggers codes that are already too old when the schedule is set.
func RotationDue(slot model.Slot, seat model.Seat) time.Time {
	every := time.Duration(slot.RotateEvery) * 24 * time.Hour
	if every <= 0 || seat.Mode != model.Generated {
		return time.Time{}
	}

	h := fnv.New64a()
	h.Write([]byte(strings.Join([]string{seat.Node, slot.Label}, "\x00")))
	jitter := min(every/jitterParts, maxJitter)
	part := time.Duration(h.Sum64()%uint64(jitter/time.Second+1)) * time.Second
	due := seat.CodeSince.Add(every - part)
	soonest := slot.RotateSince.Add(part)
	if due.Before(soonest) {
		return soonest
	}
	return due
}
