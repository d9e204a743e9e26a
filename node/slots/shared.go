// This file gives tokens the codes of shared mode, and opens tokens with them. Such a code is derived from a secret that is split
// among custodians, of whom m of n must take part. Each new secret has the next generation number: see model.Split.

package slots

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/tokens"
)

// A SharedCode is the code that the token of this node has in one generation of a shared slot. The caller clears it.
type SharedCode struct {
	Generation int
	Derive     func(minCode, maxCode int) ([]byte, error)
}

// of derives the code in a length that the token of rec accepts.
func (c SharedCode) of(rec seatRecord) ([]byte, error) { return c.Derive(rec.MinCode, rec.MaxCode) }

// OpenShared opens a slot with a code that custodians have rebuilt. entered is the time of the last passphrase. After a crash during
// a change, codes has two entries, the newer first; each is tried once.
func (s *sharer) OpenShared(ctx context.Context, caller callers.Caller, label string, custodians int, codes []SharedCode, entered time.Time) error {
	t, unlock, err := s.lock(ctx, label)
	if err != nil {
		return err
	}
	defer unlock()

	s.mu.Lock()
	rec := t.rec
	open := t.open
	s.mu.Unlock()

	if open {
		return acts.Refuse("slot %q is already active on node %s", label, s.h.Name())
	}

	detail := fmt.Sprintf("node %s, by %d custodians", s.h.Name(), custodians)
	act := acts.Act{Caller: caller, Permission: model.MayActivate, Name: "slot.activate", Object: "slot/" + label, Detail: detail}
	return s.h.Acts.DoLocally(ctx, act, func() error {
		for i, c := range codes {
			code, err := c.of(rec)
			if err != nil {
				return err
			}

			err = s.login(ctx, t, code, caller.String(), entered)
			clear(code)
			if err == nil {
				return s.confirmSharedCode(t, c.Generation)
			}
			if errors.Is(err, hsm.WrongCode) && rec.Next > 0 && (rec.Mode != model.Shared || rec.lacksSplit(s.h.State().Slots[label])) {
				// Forget the new code, or each later activation by the custodians would try it again.
				s.updateOrLog(t, func() { t.rec.Told = false; t.expect(0) })
				return fmt.Errorf("%w. The token has its earlier code: activate it as before", err)
			}
			if !errors.Is(err, hsm.WrongCode) || i == len(codes)-1 {
				return err
			}
		}

		return errors.New("there is no shared code to test")
	})
}

// confirmSharedCode records which shared code was right.
func (s *sharer) confirmSharedCode(t *seat, generation int) error {
	s.mu.Lock()
	clean := t.rec.Mode == model.Shared && t.rec.Generation == generation && t.rec.Next == 0 && !t.rec.Leaving
	s.mu.Unlock()

	if clean {
		return nil
	}

	return s.update(t, func() {
		since := t.rec.CodeSince
		had := t.rec.Mode == model.Shared && t.rec.Generation == generation
		t.rec.share(generation)
		if had { // an interrupted change did not take effect
			t.rec.CodeSince = since
		}
		t.forgetPrepared()
	})
}

// SwitchShared sets the code of the newest split, p, on the token. The current code is the stored one, one entered with Prepare, or
// that of an older generation. codes holds the new code, followed by the older one in the last case.
func (s *sharer) SwitchShared(ctx context.Context, caller callers.Caller, label string, p model.Split, codes []SharedCode) error {
	t, unlock, err := s.lock(ctx, label)
	if err != nil {
		return err
	}
	defer unlock()

	rec := s.recordOf(t)
	if newest, ok := s.h.State().Slots[label].Newest(); !ok || newest.ID != p.ID {
		return acts.Refuse("the custodians of slot %q have changed in the meantime: reload the page", label)
	}

	var old []byte
	switch rec.Mode {
	case model.Generated:
		old, err = s.unsealCode(&rec, rec.Code)
	case model.Manual:
		s.mu.Lock()
		old = t.takePrepared(time.Now())
		s.mu.Unlock()
	case model.Shared:
		old, err = codes[1].of(rec)
	}
	if err != nil {
		return err
	}
	defer clear(old)

	if len(old) == 0 {
		return acts.Refuse("the current authentication code of slot %q on node %s is missing: enter it there first", label, s.h.Name())
	}

	code, err := codes[0].of(rec)
	if err != nil {
		return err
	}
	defer clear(code)

	detail := fmt.Sprintf("to shared, generation %d, node %s, by %d custodians", p.Generation, s.h.Name(), p.Threshold)
	// The security officer decided on the mode when publishing the split; custodians carry it out.
	return s.h.Acts.Do(ctx, acts.Act{Caller: caller, Permission: model.MayActivate, Name: "slot.share", Object: "slot/" + label, Detail: detail}, func() error {
		return s.toShared(ctx, t, p, old, code)
	})
}

// toShared sets a shared code on the token. Before that, it reports the new generation, so that the cluster keeps its split. It also
// stores the generation, so that the node knows after a crash which code the token may have. The caller holds t.changing.
func (s *sharer) toShared(ctx context.Context, t *seat, p model.Split, old, code []byte) error {
	s.mu.Lock()
	report := &commands.ReportSeat{Slot: t.rec.Slot, State: t.state, Reason: t.reason, Next: p.Generation, CodeFacts: t.facts()}
	s.mu.Unlock()

	if _, err := s.h.Cluster.Apply(ctx, report, s.h.Self()); err != nil {
		return err
	}
	if err := s.update(t, func() { t.rec.announce(p.Generation, s.h.State(), s.h.Name()) }); err != nil {
		return err
	}

	s.h.Fault("shared: next stored")
	if err := s.setCode(ctx, t, old, code); err != nil {
		if refused := acts.IsRefusal(err); refused { // the token certainly still has the old code
			s.update(t, func() { t.rec.Next = 0 })
		}
		return err
	}

	s.h.Fault("shared: set on the token")
	if err := s.confirmSharedCode(t, p.Generation); err != nil {
		return err
	}

	s.h.Fault("code: stored")
	if err := s.useCode(ctx, t, code); err != nil {
		return err
	}
	return s.putSeat(ctx, t)
}

// LeaveShared switches a shared token to a generated or manual code. now is the current code, which custodians have rebuilt.
func (s *sharer) LeaveShared(ctx context.Context, caller callers.Caller, label string, custodians int, now SharedCode, mode string, code []byte) error {
	t, unlock, err := s.lock(ctx, label)
	if err != nil {
		return err
	}
	defer unlock()

	rec := s.recordOf(t)
	if rec.Mode != model.Shared || rec.Generation != now.Generation {
		return acts.Refuse("slot %q has changed in the meantime: reload the page", label)
	}

	old, err := now.of(rec)
	if err != nil {
		return err
	}
	defer clear(old)

	return s.switchMode(ctx, caller, label, mode, fmt.Sprintf(", by %d custodians", custodians), func() error {
		if mode == model.Generated {
			return s.toGenerated(ctx, t, old)
		}
		return s.toManual(ctx, t, old, code)
	})
}

// MayLeaveShared validates the new mode and code for LeaveShared, and returns the generation of the current code.
func (s *sharer) MayLeaveShared(label, mode string, code []byte) (generation int, err error) {
	rec, err := s.record(label)
	if err != nil {
		return 0, err
	}
	if rec.Mode != model.Shared {
		return 0, acts.Refuse("slot %q is not shared on node %s", label, s.h.Name())
	}

	switch mode {
	case model.Generated:
		_, err = tokens.CodeSize(rec.MinCode, rec.MaxCode)
	case model.Manual:
		err = tokens.CheckCode(code, rec.MinCode, rec.MaxCode)
	default:
		err = acts.Refuse("a slot's mode is %q or %q, not %q", model.Generated, model.Manual, mode)
	}

	return rec.Generation, err
}

// AwaitShares lists the shares that this node's tokens need from custodians.
func (s *sharer) AwaitShares() (list []acts.ShareNeed) {
	state := s.h.State()
	s.mu.Lock()
	defer s.mu.Unlock()
	for label, t := range s.seats {
		list = append(list, t.needs(state.Slots[label], label, s.h.Name())...)
	}
	return list
}

// needs lists the shares that a seat needs. The caller holds table.mu.
func (t *seat) needs(slot model.Slot, label, node string) []acts.ShareNeed {
	var list []acts.ShareNeed
	add := func(purpose string, generations ...int) {
		n := acts.ShareNeed{Slot: label, Purpose: purpose}
		for _, g := range generations {
			p, ok := t.rec.split(slot, g)
			if !ok {
				return // the split is not replicated to this node yet, or already dropped
			}
			n.Splits = append(n.Splits, p.ID)
		}
		list = append(list, n)
	}

	r := t.rec
	if t.state == model.Down && !t.open {
		switch {
		case r.Next > 0 && (r.Mode == model.Manual || r.Refused || r.lacksSplit(slot)):
			add(acts.ForOpening, r.Next)
		case r.Mode == model.Shared && r.Next > 0:
			add(acts.ForOpening, r.Next, r.Generation)
		case r.Mode == model.Shared && slot.Seats[node].Waits && slot.Due(node): // replaced custodians only help to set the new code
		case r.Mode == model.Shared:
			add(acts.ForOpening, r.Generation)
		}
	}

	newest, ok := slot.Newest()
	if !ok || !slices.Contains(newest.Nodes, node) || (r.Mode == model.Shared && r.Generation == newest.Generation) || r.Next > 0 || t.state == model.Broken {
		return list
	}

	switch {
	case r.Mode == model.Shared:
		add(acts.ForSwitching, newest.Generation, r.Generation)
	case r.Mode == model.Generated && t.open, r.Mode == model.Manual && t.prepared(time.Now()):
		add(acts.ForSwitching, newest.Generation)
	}
	return list
}

// wipeExpiredCodes wipes the prepared codes that have expired.
func (s *table) wipeExpiredCodes(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range s.seats {
		if !t.prepared(now) {
			t.forgetPrepared()
		}
	}
}

// preparedLife bounds how long an entered code is kept for custodians.
const preparedLife = time.Hour

// Prepare verifies the current code of a manual slot and keeps it in memory for up to an hour, so that custodians can replace it.
func (s *sharer) Prepare(ctx context.Context, caller callers.Caller, label string, code []byte) error {
	defer clear(code)
	t, unlock, err := s.lock(ctx, label)
	if err != nil {
		return err
	}
	defer unlock()

	rec := s.recordOf(t)
	if rec.Mode != model.Manual {
		return acts.Refuse("slot %q on node %s is in %s mode: the current authentication code is not needed", label, s.h.Name(), rec.Mode)
	}
	if !s.h.State().Slots[label].Due(s.h.Name()) {
		return acts.Refuse("slot %q has no custodians who are waiting for its authentication code on node %s", label, s.h.Name())
	}
	if len(code) == 0 {
		return acts.Refuse("enter the current authentication code of slot %q", label)
	}

	mod, err := s.deps.Module(rec.Module)
	if err != nil {
		return err
	}

	act := acts.Act{Caller: caller, Permission: model.MayActivate, Name: "slot.prepare", Object: "slot/" + label, Detail: "node " + s.h.Name()}
	return s.h.Acts.Do(ctx, act, func() error {
		if held, same := mod.Token(rec.Serial).Holds(code); held && !same {
			return acts.Refuse("that is not the authentication code with which slot %q was activated; it was not tried on the token", label)
		} else if !held {
			if err := s.login(ctx, t, code, caller.String(), tokens.JustNow()); err != nil {
				return err
			}
		}
		s.mu.Lock()
		t.prepare(code, time.Now())
		s.mu.Unlock()
		return nil
	})
}

// prepare keeps a code for custodians. The caller holds table.mu.
func (t *seat) prepare(code []byte, now time.Time) {
	t.forgetPrepared()
	t.preparedCode = append([]byte(nil), code...)
	t.preparedUntil = now.Add(preparedLife)
}

// prepared reports whether the seat has a code from prepare that has not expired.
func (t *seat) prepared(now time.Time) bool {
	return t.preparedCode != nil && now.Before(t.preparedUntil)
}

// takePrepared hands the code from prepare to the caller, who clears it. It returns nil if there is none, or it has expired.
func (t *seat) takePrepared(now time.Time) []byte {
	if !t.prepared(now) {
		t.forgetPrepared()
		return nil
	}
	code := t.preparedCode
	t.preparedCode = nil
	return code
}

func (t *seat) forgetPrepared() {
	clear(t.preparedCode)
	t.preparedCode = nil
}
