// This file recovers the codes and records of tokens that the node has lost because its data is older than they are, as after a return
// to a snapshot of its virtual machine. Records are rebuilt from the replicated state or a backup, and codes come from a backup.

package slots

import (
	"cmp"
	"context"
	"crypto/subtle"
	"errors"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/errs"
	"github.com/keyferry/keyferry/node/base/acts"
)

// RestoreCode takes what opens a token from a verified backup of this node. from is the backup's record of the token, and then is the
// replicated state in the backup. The stored code is replaced only by one that the token accepts. For a shared code, the slot
// afterwards waits for its custodians.
func (s *changer) RestoreCode(ctx context.Context, caller callers.Caller, backup string, from Secret, then *state.State) error {
	if err := s.h.Member(); err != nil { // the slots of a removed node stay closed
		return err
	}

	act := acts.Act{Caller: caller, Permission: model.MayManageCodes, Name: "slot.try-code", Object: "slot/" + from.Slot,
		Detail: "node " + s.h.Name() + "; from the backup " + backup}
	return s.h.Acts.DoLocally(ctx, act, func() error {
		recalled := s.recallFrom(ctx, caller.Actor, from.Slot, then)
		t, unlock, err := s.lock(ctx, from.Slot)
		if err != nil {
			return err
		}
		defer unlock()

		rec := s.recordOf(t)
		since := then.Slots[from.Slot].Seats[s.h.Name()].CodeSince
		switch {
		case rec.Serial != from.Serial:
			return acts.Refuse("slot %q had another token when this backup was created: choose a later one", from.Slot)
		case s.IsOpen(from.Slot) && !rec.Refused:
			return acts.Refuse("slot %q is already active on node %s", from.Slot, s.h.Name())
		case from.Code != nil || from.Pending != nil:
			err = s.takeCode(ctx, t, caller.Actor, from, since)
		case recalled && from.Mode == model.Shared: // the rebuilt record has the shares
			err = s.save(rec)
		case from.Mode == model.Shared && from.Generation != rec.Generation && since.After(rec.CodeSince):
			err = s.update(t, func() {
				t.rec.Carried = then.Carried(from.Slot, s.h.Name(), from.Generation)
				t.rec.Returns = true
				t.expect(from.Generation)
			})
		case from.Mode == model.Manual:
			return acts.Refuse("people had the authentication code of slot %q when this backup was created, so it is not in it: enter it instead", from.Slot)
		default:
			return acts.Refuse("this backup has no other authentication code for slot %q: %s", from.Slot, whichBackup)
		}

		s.report(ctx, t) // now, because the user is waiting for the result
		return err
	})
}

const whichBackup = "choose the last backup that this node created while the slot still worked"

const forgottenReason = "the node has no code for this token, because its data is older than the slot. " +
	"Take the code from a later backup with \"keyferry slots restore-code\""

// recall rebuilds the records of tokens that the cluster lists for this node and the HSM has, but that are newer than the node's own
// data. A generated code is then unknown, and is marked as refused, so that an alert tells how to restore it. recall reports whether
// nothing is left to check.
func (s *reporter) recall(ctx context.Context) bool {
	s.reportingRemovals.Lock() // until a removal is reported, its token has a record among the removed ones, and so is not recalled
	defer s.reportingRemovals.Unlock()
	if !s.caughtUp(ctx) {
		return false
	}

	done := true
	for _, slot := range s.h.State().Slots {
		rec, found, err := s.forgottenRecord(ctx, slot)
		done = done && err == nil
		if found {
			s.addRecalled(rec)
		}
	}
	return done
}

// recallFrom rebuilds the record of a token that only the state in a backup lists, because the data of all nodes went back in time.
// The record is marked as returning, like those of a node that joins again. recallFrom reports whether it has added a seat.
func (s *reporter) recallFrom(ctx context.Context, actor model.Actor, label string, then *state.State) bool {
	rec, found, _ := s.forgottenRecord(ctx, then.Slots[label]) // the caller reports that the node has no such slot
	if !found || then.Cluster.ID != s.h.State().Cluster.ID {
		return false
	}
	rec.By = actor
	rec.Returns = true
	rec.Restrictions = then.RestrictionsOf(label)
	rec.Carried = rec.carriedBy(then, s.h.Name())
	rec.Purposes = purposesIn(then, label, s.h.Name())
	s.addRecalled(rec)
	return true
}

// forgottenRecord returns a record for this node's token in a slot, if the HSM has that token and the node has no record of it.
func (s *reporter) forgottenRecord(ctx context.Context, slot model.Slot) (rec seatRecord, found bool, err error) {
	known, listed := slot.Seats[s.h.Name()]
	if has, _ := s.Opened(slot.Label); !listed || has || known.Mode == model.Manual ||
		slices.ContainsFunc(s.recordsOf(known.Module), func(r seatRecord) bool { return r.Serial == known.Serial }) {
		return rec, false, nil
	}

	var info hsm.Info
	mod, err := s.deps.Module(known.Module)
	if err == nil {
		info, err = mod.Info(ctx)
	}

	i := slices.IndexFunc(info.Tokens, func(t hsm.TokenInfo) bool { return t.Initialized && t.Serial == known.Serial })
	if i < 0 {
		return rec, false, err
	}

	return seatRecord{Slot: slot.Label, Module: known.Module, Serial: known.Serial, Label: info.Tokens[i].Label, Mode: known.Mode, Told: true,
		By: s.h.Self().Actor, MinCode: known.MinCode, MaxCode: known.MaxCode, Generation: known.Generation, Next: known.Next,
		CodeSince: known.CodeSince, Wrapping: known.Wrapping, Refused: known.Mode == model.Generated}, true, nil
}

// addRecalled adds a closed seat for a rebuilt record, unless the slot has a seat by now.
func (s *reporter) addRecalled(rec seatRecord) {
	s.registerToken(rec)
	s.mu.Lock()
	s.seats[rec.Slot] = cmp.Or(s.seats[rec.Slot], &seat{rec: rec, state: model.Down, reason: waitingReason(rec), since: time.Now()})
	s.mu.Unlock()
	s.Nudge()
}

// takeCode tries each code of a backup that the token has not refused before. The caller holds t.changing.
func (s *changer) takeCode(ctx context.Context, t *seat, actor model.Actor, from Secret, since time.Time) error {
	rec := s.recordOf(t)
	refusal := acts.Refuse("the token of slot %q has already refused the code in this backup, so it was not tried again: %s", rec.Slot, whichBackup)
	for _, c := range []struct {
		code []byte
		mode string
	}{{from.Pending, model.Generated}, {from.Code, from.Mode}} {
		if c.code == nil || s.wasRefused(rec, c.code) {
			continue
		}

		sealed, err := s.sealCode(&rec, c.code)
		if err == nil {
			err = s.reopen(ctx, t, sealed, actor)
		}
		if err == nil {
			defer s.deps.CodeChanged(ctx, rec.Slot)
			return s.update(t, func() {
				t.rec.set(c.mode, sealed)
				t.rec.CodeSince = since
				t.stale = false
			})
		}

		if !errors.Is(err, hsm.WrongCode) {
			return err
		}

		refusal = acts.Refusing(errs.Explain(err, "the token of slot %q refuses the code in this backup, which was tried once: %s", rec.Slot, whichBackup))
		if err := s.update(t, func() { t.rec.Wrong = append(t.rec.Wrong, sealed); t.expect(t.rec.Next) }); err != nil {
			return err
		}
	}

	return refusal
}

// wasRefused reports whether the token has refused a code since it last accepted a new one.
func (s *recordStore) wasRefused(rec seatRecord, code []byte) bool {
	refused := rec.Wrong
	if rec.Refused && rec.Code != nil {
		refused = append(slices.Clip(refused), rec.Code)
	}
	return slices.ContainsFunc(refused, func(sealed []byte) bool {
		old, err := s.unsealCode(&rec, sealed)
		defer clear(old)
		return err == nil && subtle.ConstantTimeCompare(old, code) == 1
	})
}
