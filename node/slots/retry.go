// This file lets a person order one more try of a stored code that the token has refused. The node never does that on its own, because
// wrong tries can lock the token.

package slots

import (
	"context"
	"errors"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/errs"
	"github.com/keyferry/keyferry/node/base/acts"
)

// RetryCode is like TryCode, but also tries a refused code: a locked token refuses the right code, and in generated mode nobody
// could enter it. If the token accepts the code, the slot opens. If not, that may have used up an attempt.
func (s *changer) RetryCode(ctx context.Context, caller callers.Caller, label string) error {
	t, unlock, err := s.lock(ctx, label)
	if err != nil {
		return err
	}

	rec := s.recordOf(t)
	if !rec.Refused || !rec.opensAutomatically() {
		unlock()
		return s.TryCode(ctx, caller, label)
	}
	defer unlock()

	if rec.Code == nil && rec.Pending == nil {
		return acts.Refuse("slot %q: %s", label, forgottenReason)
	}
	if err := s.h.Member(); err != nil { // the slots of a removed node stay closed
		return err
	}

	act := acts.Act{Caller: caller, Permission: model.MayManageCodes, Name: "slot.try-code", Object: "slot/" + label,
		Detail: "node " + s.h.Name() + "; once more, although the token has refused it"}
	return s.h.Acts.DoLocally(ctx, act, func() error { return s.retry(ctx, t, caller.Actor) })
}

// retry tries the stored code, or both stored codes after an interrupted change. The record stays marked as refused until the token
// accepts one, so a crash causes no further attempt. The caller holds t.changing.
func (s *changer) retry(ctx context.Context, t *seat, actor model.Actor) (err error) {
	rec := s.recordOf(t)
	for _, sealed := range [][]byte{rec.Pending, rec.Code} {
		if sealed == nil {
			continue
		}
		if err = s.reopen(ctx, t, sealed, actor); err == nil {
			s.confirmCode(t, sealed)
			err = s.update(t, func() { t.rec.Refused = false })
			s.report(ctx, t) // now, because the user is waiting for the result
			return err
		}
		if !errors.Is(err, hsm.WrongCode) {
			break
		}
	}
	if errors.Is(err, hsm.WrongCode) {
		return acts.Refusing(errs.Explain(err, "the token of slot %q still refuses the stored code; it was tried once", rec.Slot))
	}
	return err
}

// reopen logs in with a stored code. A slot that is still open stays open if the token refuses the code.
func (s *changer) reopen(ctx context.Context, t *seat, sealed []byte, actor model.Actor) error {
	s.mu.Lock()
	rec := t.rec
	open := t.open
	s.mu.Unlock()

	mod, err := s.deps.Module(rec.Module)
	if err != nil {
		return err
	}

	code, err := s.unsealCode(&rec, sealed)
	if err != nil {
		return err
	}
	defer clear(code)

	if open {
		token := mod.Token(rec.Serial)
		if err := token.TryCode(ctx, code); err != nil {
			return codeError(rec.Slot, err)
		}
		if err := token.Logout(ctx); err != nil { // only a login makes the module keep the code for its restarts
			return err
		}
	}

	return s.login(ctx, t, code, actor.String(), time.Now()) // the current time makes the module restart first, so that it has no old code cached
}
