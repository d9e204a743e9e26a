// This file keeps a node from reporting its own changes to a key's names and certificates as new ones. It is for clusters in which
// some node still speaks protocol 3; later protocols use entries.go.

package inventory

import (
	"cmp"
	"errors"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/reconcile"
	"github.com/keyferry/keyferry/node/base/store"
	"go.etcd.io/bbolt"
)

// A Follower remembers the keys that were changed to match another node. Their token may not store the change exactly, and
// scans see intermediate states; neither must be reported as a change that others follow.
type Follower struct {
	store *store.Store

	mu   sync.Mutex
	like map[heldKey]followed
	busy map[heldKey]bool // being changed just now
	void map[heldKey]bool // obsolete records, which prune deletes from the store
}

// A followed holds the values to report for a key until a program changes it.
type followed struct {
	Slot  string    `json:"slot"`
	Key   string    `json:"key"`          // fingerprint
	Like  string    `json:"like"`         // the other node's fsm.Held.Stored; if empty, the key's own is reported
	Since time.Time `json:"since"`        // the other node's fsm.Held.StoredSince
	Is    string    `json:"is,omitempty"` // the digest as the token has stored it; empty if the node stopped before it was known
}

func (f followed) id() string { return f.Slot + "/" + f.Key }

func newFollower(s *store.Store) (*Follower, error) {
	f := &Follower{store: s, like: map[heldKey]followed{}, busy: map[heldKey]bool{}, void: map[heldKey]bool{}}
	list, err := store.All[followed](s, store.Followed)
	for _, l := range list {
		f.like[heldKey{l.Slot, l.Key}] = l
	}
	return f, err
}

// Begin records the keys that are being changed to match another node, by fingerprint.
func (f *Follower) Begin(slot string, to map[string]fsm.Held) error {
	for fp, h := range to {
		l := followed{Slot: slot, Key: fp, Like: h.Stored, Since: h.StoredSince}
		if err := f.store.Put(store.Followed, l.id(), l); err != nil {
			return err
		}
		f.mu.Lock()
		f.like[heldKey{slot, fp}] = l
		f.busy[heldKey{slot, fp}] = true
		delete(f.void, heldKey{slot, fp})
		f.mu.Unlock()
	}
	return nil
}

// End records the results. A key whose change failed is reported as it was, so that it is tried again.
func (f *Follower) End(slot string, was, is map[string]fsm.Held, failed map[string]bool) error {
	var errs []error
	for fp := range was {
		k := heldKey{slot, fp}
		f.mu.Lock()
		l := f.like[k]
		f.mu.Unlock()

		l.Is = is[fp].Stored
		if failed[fp] {
			l.Like = was[fp].Stored
			l.Since = was[fp].StoredSince
		}

		errs = append(errs, f.store.Put(store.Followed, l.id(), l))
		f.mu.Lock()
		f.like[k] = l
		delete(f.busy, k)
		f.mu.Unlock()
	}

	return errors.Join(errs...)
}

// made reports whether a key is still as this node has changed it.
func (f *Follower) made(slot string, h fsm.Held) bool {
	k := heldKey{slot, h.Fingerprint}
	f.mu.Lock()
	defer f.mu.Unlock()
	l, follows := f.like[k]
	return follows && (f.busy[k] || l.Is == "" || l.Is == h.Stored)
}

// Told returns a key as it is reported to the cluster.
func (f *Follower) Told(slot string, h fsm.Held) fsm.Held {
	k := heldKey{slot, h.Fingerprint}
	f.mu.Lock()
	defer f.mu.Unlock()

	l, follows := f.like[k]
	switch {
	case !follows || h.Stored == "":
		return h
	case l.Is == "" && !f.busy[k]:
		l.Is = h.Stored
		f.like[k] = l
	case l.Is != h.Stored && !f.busy[k]: // a program has changed it since
		delete(f.like, k)
		f.void[k] = true
		return h
	}

	h.Stored = cmp.Or(l.Like, h.Stored)
	h.StoredSince = l.Since
	return h
}

// prune deletes the records that no report needs any longer: those of keys that are gone, that have an entry, or that the cluster
// lists as the token has them.
func (f *Follower) prune(s *fsm.State, node string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	for k, l := range f.like {
		h, listed := s.Keys[k.slot][node].List().Lookup(k.fingerprint)
		if !f.busy[k] && (!listed || !h.Entry.IsZero() || (h.Stored == l.Is && h.Stored == cmp.Or(l.Like, l.Is))) {
			delete(f.like, k)
			f.void[k] = true
		}
	}

	if len(f.void) == 0 {
		return nil
	}

	err := f.store.Update(store.Followed, func(b *bbolt.Bucket) (err error) {
		for k := range f.void {
			err = errors.Join(err, b.Delete([]byte(followed{Slot: k.slot, Key: k.fingerprint}.id())))
		}
		return err
	})
	if err == nil {
		clear(f.void)
	}
	return err
}

// earlier returns what is known of a key that was listed before protocol 4, and is now seen as h.
func (f *Follower) earlier(held map[string]fsm.Inventory, slot string, known, h fsm.Held) reconcile.Legacy {
	changed := known.Stored != "" && f.Told(slot, h).Stored != known.Stored
	was := reconcile.Legacy{
		// Otherwise the token has not kept the change that it copied from another node.
		Latest:   !known.StoredSince.IsZero() && (changed || h.Stored == known.Stored),
		Oldest:   true,
		NewID:    changed && h.ID != known.ID,
		NewLabel: changed && h.Label != known.Label,
		Listed:   known.Certs.List(),
		Removed:  known.CertsGone.List(),
	}

	for _, inv := range held {
		if other, has := inv.List().Lookup(h.Fingerprint); has {
			was.Latest = was.Latest && (other.Stored == known.Stored || !other.StoredSince.After(known.StoredSince))
			was.Oldest = was.Oldest && !other.Since.Before(known.Since)
		}
	}
	return was
}
