// This file gives a first entry to keys that were last listed in protocol 3; see entries.go. Nodes of that protocol stored a record
// whenever they changed a key to match another node, so that their own change did not count as a new one.

package inventory

import (
	"cmp"
	"errors"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/reconcile"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/store"
	"go.etcd.io/bbolt"
)

// followedKeys has the records of the keys that were changed to match another node. Their token may not have stored the change exactly.
type followedKeys struct {
	store *store.Store

	mu   sync.Mutex
	like map[heldKey]followed
	void map[heldKey]bool // obsolete records, which prune deletes from the store
}

// A followed holds the values to report for a key until a program changes it.
type followed struct {
	Slot  string    `json:"slot"`
	Key   string    `json:"key"`          // fingerprint
	Like  string    `json:"like"`         // the other node's model.Held.Stored; if empty, the key's own is reported
	Since time.Time `json:"since"`        // the other node's model.Held.StoredSince
	Is    string    `json:"is,omitempty"` // the digest as the token has stored it; empty if the node stopped before it was known
}

func (f followed) id() string { return f.Slot + "/" + f.Key }

func readFollowedKeys(s *store.Store) (*followedKeys, error) {
	f := &followedKeys{store: s, like: map[heldKey]followed{}, void: map[heldKey]bool{}}
	list, err := store.All[followed](s, store.Followed)
	for _, l := range list {
		f.like[heldKey{l.Slot, l.Key}] = l
	}
	return f, err
}

// told returns a key as a node of protocol 3 would report it.
func (f *followedKeys) told(slot string, h model.Held) model.Held {
	k := heldKey{slot, h.Fingerprint}
	f.mu.Lock()
	defer f.mu.Unlock()

	l, follows := f.like[k]
	switch {
	case !follows || h.Stored == "":
		return h
	case l.Is == "":
		l.Is = h.Stored
		f.like[k] = l
	case l.Is != h.Stored: // a program has changed it since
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
func (f *followedKeys) prune(s *state.State, node string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	for k, l := range f.like {
		h, listed := s.Keys[k.slot][node].List().Lookup(k.fingerprint)
		if !listed || !h.Entry.IsZero() || (h.Stored == l.Is && h.Stored == cmp.Or(l.Like, l.Is)) {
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
func (f *followedKeys) earlier(held map[string]model.Inventory, slot string, known, h model.Held) reconcile.Legacy {
	changed := known.Stored != "" && f.told(slot, h).Stored != known.Stored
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
