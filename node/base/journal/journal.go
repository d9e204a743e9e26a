// Package journal is the write-ahead log of imports. It records keys before they are written to a token, and again once they are
// verified, so that a node can clean up and resume after a crash.
package journal

import (
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/store"
	"go.etcd.io/bbolt"
)

// A Head describes an import in progress.
type Head struct {
	Package string // id
	File    string // SHA-256 of the package file, which the node keeps
	Slot    string
	Serial  string // of the token
	Actor   model.Actor
	Began   time.Time
}

// A Key is one key of an import.
type Key struct {
	ID          string // CKA_ID, hexadecimal
	Fingerprint string
	Done        bool // it is on the token and verified
}

var (
	headKey    = []byte("head")
	keysBucket = []byte("keys")
)

// Journal is the journal of one import.
type Journal struct {
	store *store.Store
	id    []byte
}

// Open opens the journal of an import, or the one that an interrupted import has left.
func Open(s *store.Store, h Head) (*Journal, error) {
	b, err := json.Marshal(h)
	if err != nil {
		return nil, err
	}

	j := Of(s, h.Package)
	return j, s.Update(store.Journal, func(journals *bbolt.Bucket) error {
		bucket, err := journals.CreateBucketIfNotExists(j.id)
		if err != nil {
			return err
		}
		if bucket.Get(headKey) != nil {
			return nil
		}
		if _, err := bucket.CreateBucketIfNotExists(keysBucket); err != nil {
			return err
		}
		return bucket.Put(headKey, b)
	})
}

// Of returns the journal of an import that has begun.
func Of(s *store.Store, id string) *Journal { return &Journal{s, []byte(id)} }

// Write stores keys by their index in the package, in one durable step.
func (j *Journal) Write(keys map[int]Key) error {
	return j.store.Update(store.Journal, func(journals *bbolt.Bucket) error {
		bucket := journals.Bucket(j.id).Bucket(keysBucket)
		for i, k := range keys {
			b, err := json.Marshal(k)
			if err != nil {
				return err
			}
			if err := bucket.Put(binary.BigEndian.AppendUint32(nil, uint32(i)), b); err != nil {
				return err
			}
		}
		return nil
	})
}

// Close deletes the journal of a finished import.
func (j *Journal) Close() error {
	return j.store.Update(store.Journal, func(journals *bbolt.Bucket) error { return journals.DeleteBucket(j.id) })
}

// Read reads the journal of one import. It returns store.ErrAbsent if there is none.
func Read(s *store.Store, id string) (h Head, keys []Key, err error) {
	err = s.View(func(tx *bbolt.Tx) error {
		bucket := tx.Bucket(store.Journal).Bucket([]byte(id))
		if bucket == nil {
			return store.ErrAbsent
		}
		if err := json.Unmarshal(bucket.Get(headKey), &h); err != nil {
			return err
		}
		return bucket.Bucket(keysBucket).ForEach(func(_, b []byte) error {
			var k Key
			err := json.Unmarshal(b, &k)
			keys = append(keys, k)
			return err
		})
	})

	return h, keys, err
}

// List lists the imports that are open.
func List(s *store.Store) (ids []string, err error) {
	err = s.View(func(tx *bbolt.Tx) error {
		return tx.Bucket(store.Journal).ForEachBucket(func(k []byte) error {
			ids = append(ids, string(k))
			return nil
		})
	})
	slices.Sort(ids)
	return ids, err
}

// Importing reports whether an import into a slot is open.
func Importing(s *store.Store, slot string) (bool, error) {
	ids, err := List(s)
	for _, id := range ids {
		h, _, gone := Read(s, id)
		if err == nil && gone == nil && h.Slot == slot {
			return true, nil
		}
	}
	return false, err
}

// Unproved returns the CKA_IDs of the keys that were begun and not verified.
func Unproved(keys []Key) [][]byte {
	var ids [][]byte
	for _, k := range keys {
		if id, err := hex.DecodeString(k.ID); err == nil && !k.Done {
			ids = append(ids, id)
		}
	}
	return ids
}

// IsOpen reports whether an import of a package is in progress, or was interrupted.
func IsOpen(s *store.Store, id string) bool {
	_, _, err := Read(s, id)
	return !errors.Is(err, store.ErrAbsent)
}
