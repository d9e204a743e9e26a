// This file changes the code (user PIN) of a token, and switches between generated mode, in which only the node has the code, and
// manual mode, in which users have it. Each change is noted in the record before the token gets it, so that the node can recover after
// a crash.

package slots

import (
	"context"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/tokens"
)

// ChangeCode replaces the code of a manual slot. The token checks the old one, once.
func (s *changer) ChangeCode(ctx context.Context, caller callers.Caller, label string, old, code []byte) error {
	defer clear(old)
	defer clear(code)
	t, unlock, err := s.lockCode(ctx, label)
	if err != nil {
		return err
	}
	defer unlock()

	rec := s.recordOf(t)
	if rec.isKept() {
		return acts.Refuse("node %s stores the authentication code of slot %q and does not change it: "+
			"change it with the HSM's own tool and enter the new one here in stored mode, or switch the slot to manual mode first", s.h.Name(), label)
	}
	if rec.Mode != model.Manual {
		return acts.Refuse("the authentication code of slot %q is generated: to choose one, switch the slot to manual mode", label)
	}
	if err := tokens.CheckCode(code, rec.MinCode, rec.MaxCode); err != nil {
		return err
	}
	if len(old) == 0 {
		return acts.Refuse("enter the current authentication code of slot %q", label)
	}

	if err := s.checkSlotCanChangeCode(rec); err != nil {
		return err
	}
	act := acts.Act{Caller: caller, Permission: model.MayManageSlots, Name: "slot.change-code", Object: "slot/" + label, Detail: "node " + s.h.Name()}
	return s.h.Acts.Do(ctx, act, func() error { return s.changeManual(ctx, t, old, code) })
}

// changeManual changes a manual code. Neither code is stored, so it first records that either may be right after a crash.
func (s *changer) changeManual(ctx context.Context, t *seat, old, code []byte) error {
	if err := s.update(t, func() { t.rec.Changing = true }); err != nil {
		return err
	}

	s.h.Fault("code: change stored")
	if err := s.setCode(ctx, t, old, code); err != nil {
		if acts.IsRefusal(err) {
			s.update(t, func() { t.rec.Changing = false })
		}
		return err
	}

	s.h.Fault("code: set on the token")
	if err := s.update(t, func() { t.rec.set(model.Manual, nil) }); err != nil {
		return err
	}

	s.h.Fault("code: stored")
	s.deps.CodeChanged(ctx, t.rec.Slot)
	s.Nudge()
	return nil
}

// A SameModeError reports that a slot already has the requested mode.
type SameModeError struct {
	Slot, Mode string
	Settled    bool // no unfinished change of the code can still alter the mode
}

func (e SameModeError) Error() string {
	text := fmt.Sprintf("slot %q is already in %s mode", e.Slot, ModeName(e.Mode))
	if e.Mode == model.Generated {
		text += `; if another program has changed its code, run "keyferry slots check-code" first`
	}
	return text
}

// SetMode changes who holds the code of a slot. The token checks old, the current code, once.
//
// For generated mode, code is ignored. A slot that is already in that mode gets a new code if its stored one was refused.
// For manual mode, code is the new code, and old is needed only if the stored code is no longer the token's.
// A shared slot can be switched with old, too: if another program has changed the code, the custodians cannot open the token.
func (s *changer) SetMode(ctx context.Context, caller callers.Caller, label, mode string, old, code []byte) error {
	defer clear(old)
	defer clear(code)
	if mode != model.Generated && mode != model.Manual && mode != Kept {
		return acts.Refuse("a slot's mode is %q, %q or %q, not %q", model.Generated, model.Manual, Kept, acts.Clipped(mode))
	}

	t, unlock, err := s.lockCode(ctx, label)
	if err != nil {
		return err
	}
	defer unlock()

	rec := s.recordOf(t)
	switch {
	case mode == Kept:
		return s.setKept(ctx, caller, t, old)
	case mode == model.Manual && rec.isKept() && len(code) == 0: // users already know the code
		return s.switchMode(ctx, caller, label, mode, "", func() error {
			err := s.setStored(t, nil)
			if err == nil {
				s.report(ctx, t)
			}
			return err
		})
	}

	if rec.Mode == model.Shared && len(old) == 0 {
		return acts.Refuse("slot %q is shared: its custodians have to agree to another mode. "+
			"If another program has changed the authentication code of the token, enter its current code", label)
	}
	if rec.Mode == mode && !rec.isKept() && !(mode == model.Generated && rec.Refused) {
		return acts.Refusing(SameModeError{Slot: label, Mode: mode, Settled: rec.Pending == nil})
	}

	if mode == model.Manual {
		if err := tokens.CheckCode(code, rec.MinCode, rec.MaxCode); err != nil {
			return err
		}
	}

	if len(old) == 0 && (mode == model.Generated || rec.Refused) {
		return acts.Refuse("enter the current authentication code of slot %q", label)
	}

	if mode == model.Generated {
		if err := s.checkCanGenerate(rec.Slot); err != nil {
			return err
		}
	}

	if err := s.checkSlotCanChangeCode(rec); err != nil {
		return err
	}

	return s.switchMode(ctx, caller, label, mode, "", func() error {
		if mode == model.Generated {
			return s.toGenerated(ctx, t, old)
		}
		return s.toManual(ctx, t, old, code)
	})
}

// switchMode runs f as the audited act that changes the mode of a slot. more is appended to the act's detail.
func (s *changer) switchMode(ctx context.Context, caller callers.Caller, label, mode, more string, f func() error) error {
	begin := acts.Act{Caller: caller, Permission: model.MayManageCodes, Name: "slot.set-mode", Object: "slot/" + label,
		Detail: "to " + mode + ", node " + s.h.Name() + more}.Begin("")
	begin.Mode, begin.Kept = clusterMode(mode)
	return s.h.Acts.DoAs(ctx, caller, begin, f)
}

// toGenerated stores a new code as pending, sets it on the token, and then makes it current. The caller holds t.changing.
func (s *changer) toGenerated(ctx context.Context, t *seat, old []byte) error {
	rec := s.recordOf(t)
	if err := s.checkCanGenerate(rec.Slot); err != nil {
		return err
	}
	if rec.Pending != nil { // the token may have the pending code, and nobody else knows that code
		s.Nudge()
		return acts.Refuse("it is not known yet whether slot %q has the authentication code that was set last: try again in a moment", rec.Slot)
	}

	code, err := tokens.NewCode(rec.MinCode, rec.MaxCode)
	if err != nil {
		return err
	}
	defer clear(code)

	sealed, err := s.sealCode(&rec, code)
	if err != nil {
		return err
	}
	if err := s.update(t, func() { t.rec.Pending = sealed }); err != nil {
		return err
	}

	s.h.Fault("code: pending stored")
	if err := s.setCode(ctx, t, old, code); err != nil {
		if acts.IsRefusal(err) { // the token certainly still has the old code
			s.update(t, func() { t.rec.Pending = nil })
		}
		return err
	}

	s.h.Fault("code: set on the token")
	if err := s.update(t, func() { t.rec.set(model.Generated, sealed) }); err != nil {
		return err
	}

	s.h.Fault("code: stored")
	if err := s.useCode(ctx, t, code); err != nil {
		return err
	}
	if rec.Mode == model.Generated && !rec.WentBack {
		s.Nudge() // report the age of the new code
		return nil
	}
	return s.putSeat(ctx, t)
}

// toManual sets a code that a user chose, and forgets the stored one.
func (s *changer) toManual(ctx context.Context, t *seat, old, code []byte) error {
	rec := s.recordOf(t)
	stored := len(old) == 0
	if stored {
		code, err := s.unsealCode(&rec, rec.Code)
		if err != nil {
			return err
		}
		defer clear(code)
		old = code
	}

	if err := s.update(t, func() { t.rec.Leaving = true }); err != nil {
		return err
	}

	s.h.Fault("code: leaving stored")
	if err := s.setCode(ctx, t, old, code); err != nil {
		if acts.IsRefusal(err) {
			s.update(t, func() { t.rec.Leaving = false })
		}
		if stored && tokens.Refused(err) {
			s.refuseStored(t, err)
		}
		return err
	}

	s.h.Fault("code: set on the token")
	if err := s.update(t, func() {
		t.rec.set(model.Manual, nil)
		t.reason = waitingReason(t.rec) // only a closed slot has a reason
		if t.open {
			t.reason = ""
		}
	}); err != nil {
		return err
	}

	s.h.Fault("code: stored")
	s.deps.CodeChanged(ctx, rec.Slot)
	return s.putSeat(ctx, t)
}

// setCode changes the token's code. It ignores the cancellation of ctx, because the outcome must be known.
func (s *changer) setCode(ctx context.Context, t *seat, old, code []byte) error {
	ctx = context.WithoutCancel(ctx)
	rec := s.recordOf(t)
	mod, err := s.deps.Module(rec.Module)
	if err != nil {
		return err
	}
	if err := mod.Token(rec.Serial).SetCode(ctx, old, code); err != nil {
		return codeError(rec.Slot, err)
	}

	s.mu.Lock()
	t.changes++
	t.stale = false
	s.mu.Unlock()
	return nil
}

// useCode opens a closed token with its new code, and gives the code to applications.
func (s *changer) useCode(ctx context.Context, t *seat, code []byte) error {
	s.mu.Lock()
	open := t.open
	slot := t.rec.Slot
	s.mu.Unlock()
	if !open {
		if err := s.login(ctx, t, code, s.h.Self().String(), time.Time{}); err != nil {
			return err
		}
	}
	s.deps.CodeChanged(ctx, slot)
	return nil
}
