package store

import "go.etcd.io/bbolt"

// uses is the bucket with what clients have done with keys, until the audit log has it. Package signing defines its content.
var uses = []byte("uses")

// UpdateUses changes the bucket of uses in one durable step.
func (s *Store) UpdateUses(change func(*bbolt.Bucket) error) error { return s.Update(uses, change) }

// ViewUses reads the bucket of uses.
func (s *Store) ViewUses(read func(*bbolt.Bucket) error) error {
	return s.View(func(tx *bbolt.Tx) error { return read(tx.Bucket(uses)) })
}

// ClearUses empties the bucket of uses.
func (s *Store) ClearUses() error { return s.Clear(uses) }
