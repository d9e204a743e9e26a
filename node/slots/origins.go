// This file finds the slots that an existing token and its keys come from, because the protections of those slots then apply. The
// audited act that adopts the token must name these origins. But the keys are known only after the login, which is part of the act. So
// an act that has named too few origins is repeated.

package slots

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
)

var errOrigins = acts.Refuse("the token has keys of other slots, so the action has to begin again and name them")

// maxAttempts bounds how often the act that adopts a token is run. The second attempt names the origins that the login showed. More
// are needed if another slot reports one of the token's keys while the act runs.
const maxAttempts = 5

// runAdoption runs the act that puts an existing token into a slot. f gets the record of the seat, with the origins that were authorized.
func (s *Slots) runAdoption(ctx context.Context, caller callers.Caller, create *commands.BeginAct, rec seatRecord, n NewSlot,
	f func(seatRecord) error) (err error) {
	var prints []string
	requested := s.requested(rec)
	// Start with the keys that the earlier attempt found, so that the act is the one that was approved. Check the confirmation before
	// the act begins, so that a missing one does not use up the approval.
	if requested {
		var seen bool
		prints, seen = s.cachedKeys(rec)
		if err := s.checkImmediateCopy(rec, n, prints, seen); err != nil {
			return err
		}
	}

	for attempt := range maxAttempts {
		rec.From = origins(s.h.State(), rec, prints)
		create.From = model.ListOf(rec.From...)
		if err = s.h.Acts.DoAs(ctx, caller, create, func() error { return f(rec) }); !errors.Is(err, errOrigins) {
			if attempt > 0 {
				return s.explainRetry(err, requested)
			}
			break
		}
		prints, _ = s.cachedKeys(rec)
	}

	return err
}

// explainRetry adds an explanation to an error that asks for approval: the keys that the login revealed have made the approval
// necessary. second says that there was an earlier request. Other errors are returned unchanged.
func (s *Slots) explainRetry(err error, second bool) error {
	e, ok := errors.AsType[*model.Error](err)
	if !ok || e.Code != model.NeedsApproval {
		return err
	}

	why := "the login showed that the token has keys of other slots"
	if from := s.h.State().Approvals[e.Approval].From.Items(); len(from) > 0 {
		why += " (" + coverage.ListOf(from) + ")"
	}
	if second {
		why += ". The earlier request did not name them, so there is a second one"
	}

	told := *e
	told.Message = why + ": " + e.Message
	return &told
}

// requested reports whether the creator of a seat has a waiting request for approval to create it.
func (s *Slots) requested(rec seatRecord) bool {
	state := s.h.State()
	me := s.h.Name()
	for _, a := range state.Approvals {
		if a.Act == "slot.create" && a.Slot == rec.Slot && a.Node == me && a.StateAt(s.h.Now()) == model.ApprovalWaiting && state.AskedBy(a, rec.By, me) {
			return true
		}
	}
	return false
}

// origins returns the sorted IDs of the slots that the token of a seat comes from, and that the keys with the fingerprints in prints
// come from.
func origins(s *state.State, rec seatRecord, prints []string) []string {
	ids := s.Origins(rec.Slot, prints)
	for _, slot := range slotsWithHistory(s) {
		if _, left := removedToken(slot, rec.Module, rec.Serial); left && slot.Label == rec.Slot {
			ids = append(ids, slot.ID())
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(ids)))
}

// checkOrigins refuses keys that come from a slot which the act has not named.
func (s *Slots) checkOrigins(rec seatRecord, prints []string) error {
	if slices.ContainsFunc(s.h.State().Origins(rec.Slot, prints), func(id string) bool { return !slices.Contains(rec.From, id) }) {
		return errOrigins
	}
	return nil
}

// cacheKeys caches the fingerprints of a token's keys, and returns them.
func (s *table) cacheKeys(rec seatRecord, keys map[string]model.Held) []string {
	prints := slices.Collect(maps.Keys(keys))
	s.mu.Lock()
	defer s.mu.Unlock()
	s.keyCache[rec.token()] = prints
	return prints
}

// cachedKeys returns the fingerprints that a token had at the last attempt to adopt it.
func (s *table) cachedKeys(rec seatRecord) (prints []string, seen bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	prints, seen = s.keyCache[rec.token()]
	return prints, seen
}

// checkUnrelated refuses to put the keys of an unrelated token under the label of a removed slot that makes keys non-extractable,
// because that change cannot be undone.
func checkUnrelated(s *state.State, rec seatRecord, prints []string) error {
	slot := s.Labeled(rec.Slot)
	if _, removed := s.Removed[slot.ID()]; !removed || !slot.Sync.Seal || len(prints) == 0 || slices.Contains(rec.From, slot.ID()) {
		return nil
	}
	return acts.Refuse("the removed slot %q makes keys non-extractable, and this token has other keys: choose another label, or forget that slot first", rec.Slot)
}
