// This file keeps a token usable when stored data goes back in time and the token does not. That can happen to the replicated state,
// as when a node joins a cluster again, and to the node's own records, as with a snapshot of its virtual machine. So both have what
// opens a token: the custodians' shares, the encrypted domain key and the encrypted SO PIN. Each is repaired from the other. See
// commands.CarrySeat.

package slots

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// carrier is the actor that sends commands.CarrySeat. It stands for root on this node, who has brought the node back. Approval policies
// apply to it, which they would not to the node itself.
var carrier = model.Actor{Kind: model.ByConsole, Name: "returning node"}

// Pack copies what opens each token from the replicated state into the token's record, before the node gives up that state. forked is
// as in commands.CarrySeat.
func (s *table) Pack(ctx context.Context, forked time.Time) error {
	for _, r := range s.records() {
		t, unlock, err := s.lock(ctx, r.Slot)
		if err != nil {
			return err
		}

		state := s.h.State()
		err = s.update(t, func() {
			if !t.rec.Returns {
				t.rec.Carried = t.rec.carriedBy(state, s.h.Name())
				t.rec.Restrictions = state.RestrictionsOf(r.Slot)
				t.rec.Purposes = purposesIn(state, r.Slot, s.h.Name())
			}
			t.rec.Returns = true
			t.rec.Forked = forked
		})
		unlock()
		if err != nil {
			return fmt.Errorf("storing what opens the token of slot %q: %w", r.Slot, err)
		}
	}

	return s.packLeft(forked)
}

// packLeft is Pack for the removed tokens whose codes the node keeps.
func (s *table) packLeft(forked time.Time) error {
	state := s.h.State()
	for _, label := range state.Labels() {
		for _, r := range s.leftIn(label) {
			if r.Returns {
				continue
			}
			r.Returns = true
			r.Forked = forked
			r.Restrictions = state.RestrictionsOf(label)
			r.Carried = state.CarriedFor(label, s.h.Name(), r.Serial)
			r.Purposes = purposesIn(state, label, s.h.Name())
			if err := s.storeLeft(r); err != nil {
				return fmt.Errorf("storing the protections of the removed slot %q: %w", label, err)
			}
		}
	}

	return nil
}

// purposesIn returns the purposes of the keys that a node's token in a slot has or had. A token does not store them.
func purposesIn(s *state.State, label, node string) map[string]string {
	uses := map[string]string{}
	for fp, k := range s.Labeled(label).Removed.Keys {
		uses[fp] = k.Use
	}
	for fp, h := range s.Keys[label][node].List().All() {
		uses[fp] = h.Use
	}
	maps.DeleteFunc(uses, func(_, use string) bool { return use == "" })
	return uses
}

// CarriedPurpose returns the purpose that a key had in a replicated state which this node has given up, or "".
func (s *Slots) CarriedPurpose(label, fingerprint string) string {
	rec, _ := s.record(label) // a slot that is gone has none
	return rec.Purposes[fingerprint]
}

// carriedBy returns what the state s has to open the token. If s lacks the token or its shares, it returns the record's own copy.
func (r *seatRecord) carriedBy(s *state.State, node string) *commands.CarrySeat {
	if slot := s.Slots[r.Slot]; slot.Seats[node].Serial != r.Serial || r.lacksSplit(slot) {
		return r.Carried
	}
	return s.Carried(r.Slot, node, r.Generation, r.Next)
}

// announce records the generation of the shared code that the token is about to get. It copies the shares into the record at once,
// because the node may be removed before carry does that.
func (r *seatRecord) announce(generation int, s *state.State, node string) {
	r.Next = generation
	if !r.Returns {
		r.Carried = r.carriedBy(s, node)
	}
}

// lacksSplit reports whether the token has a shared code whose shares the slot does not have.
func (r *seatRecord) lacksSplit(slot model.Slot) bool {
	_, there := r.split(slot, r.Generation)
	return r.Mode == model.Shared && !there
}

// carriedSplits returns the record's copy of the splits, wrapped in an otherwise empty slot so that the methods of model.Slot apply.
func (r *seatRecord) carriedSplits() model.Slot {
	if r.Carried == nil {
		return model.Slot{}
	}
	return model.Slot{Custody: r.Carried.Splits}
}

// split returns the slot's split for the shared code that the record knows by the number generation. A returning record has its
// numbers from an old state, so its split is found by the secret, and may have another number in the slot.
func (r *seatRecord) split(slot model.Slot, generation int) (model.Split, bool) {
	own, stored := r.carriedSplits().Generation(generation)
	if !stored || !r.Returns {
		return slot.Generation(generation)
	}
	if i := slices.IndexFunc(slot.Custody, own.SameSecret); i >= 0 {
		return slot.Custody[i], true
	}
	return model.Split{}, false
}

// ahead reports whether the record of a returning token may have changes that known, the seat in the replicated state, lacks.
func (r *seatRecord) ahead(known model.Seat) bool {
	sameCode := known.Mode == r.Mode && known.Kept == r.isKept() && known.Generation == r.Generation && known.Next == r.Next
	if r.Returns && r.Restrictions != nil && sameCode && !known.Waits { // the record's restrictions may be newer than the slot's
		return true
	}
	return r.Returns && (known.Serial != r.Serial || r.CodeSince.After(known.CodeSince) || (r.Next > 0 && known.Next == 0 && known.Generation != r.Next))
}

// carry takes one step to bring the record of a seat and the replicated state into agreement. It acts only on a current state.
func (s *reporter) carry(ctx context.Context, t *seat) {
	if s.carryStep(ctx, t) == nil || !t.changing.TryLock() {
		return
	}
	defer t.changing.Unlock()

	if !s.caughtUp(ctx) {
		return
	}

	if step := s.carryStep(ctx, t); step != nil {
		if err := step(); err != nil {
			s.h.Log.Warn("what opens a token is not yet both on its node and in the cluster", "slot", s.recordOf(t).Slot, "error", err)
			return
		}
		s.Nudge()
	}
}

// caughtUp reports whether this node's copy of the replicated state is current. After a start, that copy may be older than the node's
// own records.
func (s *table) caughtUp(ctx context.Context) bool {
	return s.deps.CatchUp != nil && s.h.Cluster.Status().Quorum && s.deps.CatchUp(ctx)
}

// carryStep returns what carry has to do next, or nil.
func (s *reporter) carryStep(ctx context.Context, t *seat) func() error {
	s.mu.Lock()
	rec := t.rec
	open := t.open
	after := t.carryAfter
	s.mu.Unlock()

	state := s.h.State()
	me := s.h.Name()
	slot := state.Slots[rec.Slot]
	known := slot.Seats[me]
	change := func(f func()) func() error { return func() error { return s.update(t, f) } }

	theirs, shared := slot.Generation(known.Generation)
	own, _ := rec.split(slot, rec.Generation)
	switch {
	case !rec.Told || known.Serial != rec.Serial || rec.ahead(known):
		return nil
	case known.Mode != rec.Mode && rec.Mode != model.Shared && (open || !rec.WentBack):
		return change(func() { t.goBack(known) })
	case shared && !open && rec.Next == 0 && known.Generation != rec.Generation && !own.SameSecret(theirs):
		return change(func() { t.expect(known.Generation) }) // the record is older than the replicated state
	case rec.Mode == model.Shared && known.Mode != model.Shared:
		return change(func() { t.rec.Told = false })
	case rec.Carried != nil && (rec.Returns || rec.lacksSplit(slot)):
		c := *rec.Carried
		c.Forked = rec.Forked
		if !fsm.LacksSeat(state, &c, me) {
			break
		}
		if time.Now().Before(after) {
			return nil
		}
		return func() error { return s.sendCarried(ctx, t, &c) }
	}

	for _, generation := range []*int{&rec.Generation, &rec.Next} {
		if p, there := rec.split(slot, *generation); there {
			*generation = p.Generation
		}
	}

	returned := rec.Returns
	rec.Returns = false
	if c := rec.carriedBy(state, me); returned || !reflect.DeepEqual(c, rec.Carried) {
		return change(func() {
			t.rec.Carried = c
			t.rec.Returns = false
			t.rec.Forked = time.Time{}
			t.rec.Generation = rec.Generation
			t.rec.Next = rec.Next
		})
	}

	return nil
}

const wentBackReason = "the mode of this slot has changed since the snapshot to which the node has returned. " +
	"If people have the code, activate the slot with it. Otherwise take the code from a later backup with \"keyferry slots restore-code\""

// goBack handles a record that is older than the cluster's seat, and has another mode. If the token is open, it has accepted the old
// code, so it has gone back too, and the cluster must learn that. Otherwise the token may have a generated code that only a backup
// has. The caller holds table.mu.
func (t *seat) goBack(known model.Seat) {
	t.rec.WentBack = true
	t.rec.Told = !t.open
	t.rec.Refused = t.rec.Refused || (!t.open && t.rec.Code == nil && known.Mode == model.Generated)
	if t.state == model.Down && t.rec.Refused {
		t.reason = waitingReason(t.rec)
	}
}

// InRecordedMode reports whether the cluster knows the mode of a token. Until then, the token must get no keys.
func (s *Slots) InRecordedMode(label string) bool {
	rec, err := s.record(label)
	known := s.h.State().Slots[label].Seats[s.h.Name()]
	return err == nil && known.Mode == rec.Mode && (known.Kept || !rec.isKept())
}

// expect records that the token may have a shared code which the node has forgotten. The caller holds table.mu.
func (t *seat) expect(generation int) {
	t.rec.Next = generation
	if t.state == model.Down {
		t.reason = waitingReason(t.rec)
	}
}

// sendCarried sends the cluster what it lacks to open the token. Each refusal adds an entry to the audit log, so the next attempt
// after a refusal waits for an hour.
func (s *reporter) sendCarried(ctx context.Context, t *seat, c *commands.CarrySeat) error {
	index, err := s.h.Cluster.Apply(ctx, c, callers.Unreviewed(carrier))
	if err != nil && index > 0 && !errors.Is(err, model.Behind) {
		s.mu.Lock()
		t.carryAfter = time.Now().Add(time.Hour)
		s.mu.Unlock()
	}
	return err
}
