// This file versions the entries of keys, and changes them to match other nodes. An entry is the label, ID, public key object and
// certificates of a key on one node: see package reconcile. The node journals its own writes, so that a scan does not mistake them for
// changes by another program.

package inventory

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/reconcile"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/coverage/entries"
)

// A change is a write by which this node makes one key match other nodes. It is stored until the cluster knows the result.
type change struct {
	reconcile.Change
	Basis time.Time `json:"basis"` // Held.CertsSince of the report that it starts from
}

// loadChanges reads the changes of a slot that were not reported before the node stopped. The caller holds s.scanMu.
func (k *Keys) loadChanges(label string, s *slotScan) (err error) {
	if s.changes != nil {
		return nil
	}
	if s.changes, err = store.Get[map[string]change](k.h.Store, store.Changes, label); errors.Is(err, store.ErrAbsent) {
		s.changes = map[string]change{}
		err = nil
	}
	return err
}

// storeChanges replaces the changes of a slot. The caller holds s.scanMu.
func (k *Keys) storeChanges(label string, s *slotScan, changes map[string]change) (err error) {
	if len(changes) == 0 {
		err = k.h.Store.Drop(store.Changes, label)
	} else {
		err = k.h.Store.Put(store.Changes, label, changes)
	}
	if err == nil {
		s.changes = changes
	}
	return err
}

// forgetChanges deletes the changes whose result the cluster knows. The caller holds s.scanMu.
func (k *Keys) forgetChanges(label string, s *slotScan) error {
	state := k.h.State()
	if err := k.followed.prune(state, k.h.Name()); err != nil || len(s.changes) == 0 {
		return err
	}

	reports := entries.In(state, state.Slots[label], k.h.Now())
	known := state.Keys[label][k.h.Name()].List()
	left := maps.Clone(s.changes)
	maps.DeleteFunc(left, func(fp string, c change) bool {
		h, there := s.held[fp]
		return !there || known.Get(fp).CertsSince.After(c.Basis) || k.versioned(state, reports, label, s, h).Entry == known.Get(fp).Entry
	})

	if len(left) == len(s.changes) {
		return nil
	}
	return k.storeChanges(label, s, left)
}

// versioned returns a key that was seen on the token, with the versions of its parts. The caller holds s.scanMu.
func (k *Keys) versioned(state *state.State, reports *entries.Slot, label string, s *slotScan, h model.Held) model.Held {
	me := k.h.Name()
	fp := h.Fingerprint
	known, listed := state.Keys[label][me].List().Lookup(fp)

	c, changing := s.changes[fp]
	changing = changing && !known.CertsSince.After(c.Basis)
	if !changing && !known.Entry.IsZero() && h.Stored == known.Stored && h.Certs == known.Certs && h.Certificates == known.Certificates {
		h.Entry = known.Entry
		return h
	}

	var e reconcile.Entry
	goal := reports.Goal(me, fp)
	seen := h.Entry.Decode()
	switch {
	case s.rollback.mayTakeBack(known):
		e = goal.First(seen)
	case changing:
		e = goal.Observe(c.Reached(seen, s.stores), seen)
	case !listed:
		e = goal.First(seen)
	case known.Entry.IsZero():
		e = goal.Upgrade(seen, k.followed.earlier(state.Keys[label], label, known, h))
	default:
		e = goal.Observe(lastReport(state, label, me, known).Entry.Decode(), seen)
	}

	h.Entry = e.Encode()
	return h
}

// lastReport returns the latest report on a key by any node that sees the same token as me. Otherwise one of these nodes would mistake
// the write of another for a program's change.
func lastReport(state *state.State, label, me string, known model.Held) model.Held {
	for _, other := range state.Slots[label].SameCertificates()[me] {
		if h := state.Keys[label][other].List().Get(known.Fingerprint); !h.Entry.IsZero() && h.CertsSince.After(known.CertsSince) {
			known = h
		}
	}
	return known
}

// stores reports whether a certificate is on the token, under any ID.
func (s *slotScan) stores(digest string) bool {
	return slices.ContainsFunc(s.certificates, func(c hsm.Certificate) bool { return entries.Digest(c.DER) == digest })
}

// following reports whether this node, and no program, has removed the certificates of a key. The caller holds s.scanMu.
func (s *slotScan) following(h model.Held) bool {
	c, changing := s.changes[h.Fingerprint]
	return changing && !c.To.Certified()
}

// An Edit changes keys on a token so that they follow other nodes. The slot is not scanned until End is called.
type Edit struct {
	Token   *hsm.Token
	Objects hsm.Objects

	keys   *Keys
	label  string
	scan   *slotScan
	prints []string
}

// Edit reads some keys again, and reports what programs have changed, so that it is not overwritten.
func (k *Keys) Edit(ctx context.Context, label string, fingerprints []string) (*Edit, error) {
	e := &Edit{keys: k, label: label, scan: k.lockScan(label), prints: fingerprints}
	k.begin(e.scan, time.Now())
	err := k.loadChanges(label, e.scan)
	if err == nil {
		e.Token, e.Objects, err = k.reread(ctx, label, e.scan, fingerprints)
	}
	if err != nil {
		e.End()
		return nil, err
	}
	e.report(ctx)
	return e, nil
}

// End lets scans of the slot resume.
func (e *Edit) End() {
	e.keys.begin(e.scan, time.Time{})
	e.scan.scanMu.Unlock()
	retry.Wake(e.scan.wake) // the next scan publishes the rest
}

// report sends the cluster what has changed on the token. It only logs a failure, because users import packages on nodes that are cut
// off; a later scan then sends the report.
func (e *Edit) report(ctx context.Context) {
	if e.scan.settled || !e.keys.h.Cluster.Status().Quorum {
		return
	}
	if _, err := e.keys.report(ctx, e.label, e.scan, e.Token); err != nil {
		e.keys.h.Log.Warn("the cluster does not know the current names and certificates yet", "slot", e.label, "error", err)
	}
}

// Entry returns the current entry of a key, and whether the key is on the token.
func (e *Edit) Entry(fp string) (reconcile.Entry, bool) {
	h, there := e.scan.held[fp]
	if !there {
		return reconcile.Entry{}, false
	}
	state := e.keys.h.State()
	return e.keys.versioned(state, entries.In(state, state.Slots[e.label], e.keys.h.Now()), e.label, e.scan, h).Entry.Decode(), true
}

// Write journals the target entries, calls write, and reports the result. write returns the keys that it has changed without error.
func (e *Edit) Write(ctx context.Context, to map[string]reconcile.Entry, write func() (done []string, err error)) error {
	k := e.keys
	s := e.scan
	known := k.h.State().Keys[e.label][k.h.Name()].List()
	changes := maps.Clone(s.changes)
	for fp, intended := range to {
		from, _ := e.Entry(fp)
		changes[fp] = change{reconcile.Change{From: from, To: intended}, known.Get(fp).CertsSince}
	}

	if err := k.storeChanges(e.label, s, changes); err != nil {
		return err
	}

	s.settled = false
	k.h.Fault("follow: journaled")
	done, stopped := write()
	k.h.Fault("follow: written")
	var err error
	if _, e.Objects, err = k.reread(ctx, e.label, s, e.prints); err != nil {
		return errors.Join(stopped, err)
	}

	for _, fp := range done {
		if h, there := s.held[fp]; there {
			c := s.changes[fp]
			c.To = c.ReadBack(h.Entry.Decode(), s.stores)
			c.From = c.To
			s.changes[fp] = c
		}
	}

	e.report(ctx)
	if len(s.changes) > 0 {
		err = k.storeChanges(e.label, s, s.changes)
	}
	return errors.Join(stopped, err)
}
