package slots

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/tokens"
)

const refusedReason = "the token refuses the stored code: another program has changed it, or the token is locked, as a TPM can be after power cuts. " +
	"It is not tried again automatically: enter the current code, or unlock the token and try the stored code again. " +
	"If the node has returned to a snapshot, take the code from a later backup with \"keyferry slots restore-code\""

// refuse records that the token refused the stored code; a pending code may still be right. It reports whether the record must be
// stored. The caller holds table.mu.
func (t *seat) refuse(err error) bool {
	switch {
	case !tokens.Refused(err):
		return false
	case t.rec.Pending != nil || t.rec.Leaving || t.rec.Next > 0:
		t.stale = true
		return false
	case !t.rec.opensAutomatically() || t.rec.Refused:
		return false
	}
	t.rec.Refused = true
	if !t.open {
		t.state, t.reason = model.Down, refusedReason
	}
	return true
}

// refuseStored is refuse for callers that do not hold table.mu.
func (s *opener) refuseStored(t *seat, why error) {
	s.mu.Lock()
	changed, rec := t.refuse(why), t.rec
	s.mu.Unlock()
	if mod, err := s.deps.Module(rec.Module); err == nil && rec.Refused {
		mod.Token(rec.Serial).Forget() // the worker's next start must not try it either
	}
	if changed {
		if err := s.save(rec); err != nil {
			s.h.Log.Error("a slot's record cannot be stored", "slot", rec.Slot, "error", err)
		}
	}
	s.Nudge()
}

// openStored opens a seat with its stored code, unless that was refused. After an interrupted change it finds out which of the two
// codes is right. The caller holds t.changing.
func (s *opener) openStored(ctx context.Context, t *seat) {
	s.mu.Lock()
	rec, open, stale, known := t.rec, t.open, t.stale, t.reason
	s.mu.Unlock()
	switch {
	case rec.Refused || rec.Code == nil && rec.Pending == nil:
		return
	case open:
		s.resolveOpenChange(ctx, t)
		return
	case s.h.Member() != nil:
		return
	}
	for _, sealed := range [][]byte{rec.Pending, rec.Code} { // a pending code is the newer one
		if sealed == nil || stale && bytes.Equal(sealed, rec.Code) {
			continue
		}
		code, err := s.unsealCode(&rec, sealed)
		if err == nil {
			err = s.login(ctx, t, code, s.h.Self().String(), time.Time{})
			clear(code)
		}
		switch {
		case err == nil:
			s.confirmCode(t, sealed)
			return
		case errors.Is(err, hsm.CodeLocked): // there is no way to find out which was right
			s.updateOrLog(t, func() { t.rec.Refused = true })
			return
		case !tokens.Refused(err):
			level := slog.LevelError
			if known == acts.Line(err.Error()) { // it is tried every few seconds
				level = slog.LevelDebug
			}
			s.h.Log.Log(ctx, level, "slot cannot be activated", "slot", rec.Slot, "error", err)
			return // the module may come back: try again later
		}
	}
	s.recordNoCodeWorks(t)
}

// resolveOpenChange resolves an unanswered code change on a token that is still open. The module has reopened it since, so the code that
// the module holds is right.
func (s *opener) resolveOpenChange(ctx context.Context, t *seat) {
	rec := s.recordOf(t)
	if rec.Pending == nil && !rec.Leaving && rec.Next == 0 {
		return
	}
	mod, err := s.deps.Module(rec.Module)
	if err == nil {
		_, err = mod.Info(ctx) // waits for a child that is just starting, and opening its tokens
	}
	if err != nil {
		return
	}
	for _, sealed := range [][]byte{rec.Pending, rec.Code} {
		if sealed == nil {
			continue
		}
		code, err := s.unsealCode(&rec, sealed)
		if err != nil {
			s.h.Log.Error("a stored code does not open", "slot", rec.Slot, "error", err)
			return
		}
		_, same := mod.Token(rec.Serial).Holds(code)
		clear(code)
		if same {
			s.confirmCode(t, sealed)
			return
		}
	}
	if open, _ := mod.Token(rec.Serial).Holds(nil); open && rec.Code == nil && rec.Pending != nil { // opened with the manual code
		s.updateOrLog(t, func() { t.rec.Pending = nil })
	}
}

// confirmCode records which of two codes turned out to be right.
func (s *opener) confirmCode(t *seat, right []byte) {
	s.mu.Lock()
	clean := t.rec.Pending == nil && !t.rec.Leaving && t.rec.Next == 0
	changed := t.rec.Pending != nil && bytes.Equal(right, t.rec.Pending)
	s.mu.Unlock()
	if clean {
		return
	}
	s.updateOrLog(t, func() {
		since, mode := t.rec.CodeSince, model.Generated
		if t.rec.isKept() && !changed {
			mode = model.Manual
		}
		t.rec.set(mode, right)
		if !changed {
			t.rec.CodeSince = since
		}
		t.stale = false
	})
	s.Nudge()
}

// recordNoCodeWorks records that no stored code is right.
func (s *opener) recordNoCodeWorks(t *seat) {
	s.updateOrLog(t, func() {
		switch {
		case t.rec.Mode == model.Shared: // the node stopped before a generated code was set
			t.rec.Pending = nil
		case t.rec.Next > 0 && t.rec.Mode == model.Generated: // the token has taken the shared code
			t.rec.share(t.rec.Next)
			t.state, t.reason = model.Down, waitingReason(t.rec)
		case t.rec.isKept() && !t.rec.Leaving && t.rec.Pending == nil:
			t.rec.Refused = true
			t.state, t.reason = model.Down, refusedReason
		case t.rec.Leaving || t.rec.Mode == model.Manual:
			// The node stopped during a switch to manual mode, or before a generated code was set.
			since := t.rec.CodeSince
			if t.rec.Leaving {
				since = time.Now().UTC().Round(0)
			}
			t.rec.set(model.Manual, nil)
			t.rec.CodeSince, t.rec.Told = since, false
			t.state, t.reason = model.Down, waitingReason(t.rec)
		default:
			t.rec.Pending, t.rec.Refused = nil, true
			t.state, t.reason = model.Down, refusedReason
		}
		t.stale = false
	})
	s.Nudge()
}
