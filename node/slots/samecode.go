// This file handles a token that several nodes see, as on a network HSM. Such a token has one code, so users keep that code and enter
// a new one on each node. A code that one node generates would lock the others out, and their tries of the old code could lock the
// token for all.

package slots

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/syncpkg"
)

// sameTokenNodesLocked lists the other nodes that see the token of this node in a slot. The caller holds mu.
func (s *table) sameTokenNodesLocked(slot model.Slot) []string {
	if s.same == nil {
		s.same = map[string]coverage.KnownTokens{}
	}
	m := s.same[slot.Label]
	same := m.Of(slot)
	s.same[slot.Label] = m
	return same.Others(s.h.Name())
}

// sameTokenNodes is sameTokenNodesLocked for callers that do not hold mu.
func (s *table) sameTokenNodes(slot model.Slot) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.sameTokenNodesLocked(slot)
}

// OwnCode returns the refusal of a code that only node would have. others are the nodes that see the same token; if there are none, it
// returns nil.
func OwnCode(slot, node string, others []string) error {
	if len(others) == 0 {
		return nil
	}
	return acts.Refuse("%s the same token as %s in slot %q, and an authentication code that only %s gets would lock %s out. "+
		"Use manual mode, and enter the code on each of these nodes",
		coverage.SeeWord(others, "sees", "see"), node, slot, node, coverage.ListOf(others))
}

// checkCanGenerate refuses a generated code for a slot whose token other nodes see.
func (s *changer) checkCanGenerate(label string) error {
	return OwnCode(label, s.h.Name(), s.sameTokenNodes(s.h.State().Slots[label]))
}

// checkCanAdopt is checkCanGenerate for an open token that is being adopted.
func (s *Slots) checkCanAdopt(ctx context.Context, token *hsm.Token, label string) error {
	keys, err := tokens.TransportKeys(ctx, token)
	if err != nil || len(keys) == 0 {
		return err
	}
	slot := s.h.State().Slots[label]
	me := s.h.Name()
	seats := maps.Clone(slot.Seats)
	maps.DeleteFunc(seats, func(node string, seat model.Seat) bool {
		return node == me || syncpkg.StatedTransport(seat.Receiver) != keys[0].Stated()
	})
	return OwnCode(label, me, slices.Sorted(maps.Keys(seats)))
}

// changedOn returns which of the nodes in others last changed the token's code, and when. node is empty unless that change is later
// than this seat's last activation, its own last change, and the last change that it has heard of.
func changedOn(slot model.Slot, others []string, rec seatRecord) (node string, at time.Time) {
	at = coverage.Latest(rec.Opened, rec.CodeSince, rec.Heard)
	for _, other := range others {
		if since := slot.Seats[other].CodeSince; since.After(at) {
			node = other
			at = since
		}
	}
	return node, at
}

// lastPeerCodeChange returns the time of the last recorded code change by another node that sees the same token.
func (s *opener) lastPeerCodeChange(label string) (at time.Time) {
	slot := s.h.State().Slots[label]
	for _, other := range s.sameTokenNodes(slot) {
		at = coverage.Latest(at, slot.Seats[other].CodeSince)
	}
	return at
}

// followChange closes a seat whose code was changed on another node, so that neither a restarted module nor the applications that
// get the code from this node try the old one. The caller holds t.changing.
func (s *opener) followChange(ctx context.Context, t *seat) {
	rec := s.recordOf(t)
	slot := s.h.State().Slots[rec.Slot]
	node, at := changedOn(slot, s.sameTokenNodes(slot), rec)
	if node == "" {
		return
	}

	s.updateOrLog(t, func() {
		since := t.rec.CodeSince
		t.rec.set(model.Manual, nil) // the stored code is obsolete
		t.rec.CodeSince = since
		t.rec.Heard = at
		t.rec.ChangedOn = node
		rec = t.rec
	})

	mod, err := s.deps.Module(rec.Module)
	if err == nil {
		err = mod.Token(rec.Serial).Logout(ctx)
	}
	if err != nil {
		s.h.Log.Warn("a slot whose code was changed on another node is not closed yet", "slot", rec.Slot, "error", err)
	}
	s.set(t, model.Down, waitingReason(rec), nil, "")
}

func changedReason(node string) string {
	return fmt.Sprintf("the authentication code of this token was changed on %s: enter the new one here", node)
}
