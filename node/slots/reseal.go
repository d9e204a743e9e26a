// This file renews the stored codes after the node key has been replaced. A generated code stays encrypted with the retired key until it
// has been replaced too, so that no crash loses track of it.

package slots

import (
	"context"
	"maps"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/members/nodekey"
)

// Reseal encrypts the stored codes that the node cannot replace with the current node key.
func (s *changer) Reseal(ctx context.Context, key *nodekey.Key) error {
	for _, rec := range s.records() {
		if !key.Outdated(rec.sealedName(), rec.Code) || s.canReplace(rec) {
			continue
		}

		t, unlock, err := s.lock(ctx, rec.Slot)
		if err != nil {
			return err
		}

		err = s.update(t, func() { t.rec.Code = key.Reseal(t.rec.sealedName(), t.rec.Code) })
		unlock()
		if err != nil {
			return err
		}
	}
	return s.resealLeft(key)
}

// resealLeft is Reseal for the tokens that have left their slots.
func (s *recordStore) resealLeft(key *nodekey.Key) error {
	s.storing.Lock()
	defer s.storing.Unlock()

	s.mu.Lock()
	left := maps.Clone(s.left)
	s.mu.Unlock()

	for _, r := range left {
		name := r.sealedName()
		if !key.Outdated(name, r.Code) && !key.Outdated(name, r.Pending) {
			continue
		}

		r.Code = key.Reseal(name, r.Code)
		r.Pending = key.Reseal(name, r.Pending)
		if err := s.replaceLeft(r); err != nil {
			return err
		}
	}
	return nil
}

// canReplace reports whether a code is generated, and used by no other node.
func (s *changer) canReplace(rec seatRecord) bool {
	return rec.Mode == model.Generated && s.checkCanGenerate(rec.Slot) == nil
}

// OldCodes returns the slots whose generated codes a retired node key opens.
func (s *changer) OldCodes(key *nodekey.Key) (labels []string) {
	for _, rec := range s.records() {
		if key.Outdated(rec.sealedName(), rec.Code) && s.canReplace(rec) {
			labels = append(labels, rec.Slot)
		}
	}
	return labels
}

// ReplaceOldCodes rotates those of OldCodes for which that is possible now. After a failure, it leaves a slot alone for rotationRetryDelay.
func (s *changer) ReplaceOldCodes(ctx context.Context, key *nodekey.Key) {
	if s.h.State().Unfinished() { // a restore can be repeated only while the codes in its backup work
		return
	}

	for _, label := range s.OldCodes(key) {
		s.mu.Lock()
		t := s.seats[label]
		s.mu.Unlock()

		if t != nil && s.h.Cluster.Status().Quorum && s.checkCanRotate(t) == nil {
			s.rotateBySchedule(ctx, label, time.Now())
		}
	}
}
