// This file remembers which locks are genuine. A lock is the backup key, encrypted for the recovery code or for smart cards. Root on
// any node could put a backup key of their own into the replicated state. So each node remembers the locks that it has created or
// verified, and wraps the key of a domain for no other.

package backups

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/store"
)

// lockRecord returns the key in the node's store under which a lock is remembered.
func lockRecord(lock []byte, code string, cards bool) string {
	if cards { // a lock for cards stays valid when the recovery code is replaced
		code = ""
	}
	return "lock/" + model.LockID(lock) + "/" + code
}

// RememberLock records a genuine lock. code is the digest of the recovery code at that time.
func RememberLock(st *store.Store, lock []byte, code string, cards bool) error {
	return st.Put(store.Domains, lockRecord(lock, code, cards), true)
}

// KnowsLock reports whether this node has recorded the current lock as genuine.
func KnowsLock(st *store.Store, b model.Backup) bool {
	known, _ := store.Get[bool](st, store.Domains, lockRecord(b.KeyLock(), b.Code.Digest(), b.Cards.Need > 0))
	return known
}

// knownLocks returns the IDs of the genuine locks for a backup to list: that of the current lock if this node knows it, or else none.
func knownLocks(st *store.Store, b model.Backup) []string {
	if !KnowsLock(st, b) {
		return nil
	}
	return []string{model.LockID(b.KeyLock())}
}

// RestoreLocks records the current lock of a restored state as genuine, if it was so for the node that created the backup.
func (n *Secrets) RestoreLocks(st *store.Store, b model.Backup) error {
	if !slices.Contains(n.Locks, model.LockID(b.KeyLock())) {
		return nil
	}
	return RememberLock(st, b.KeyLock(), b.Code.Digest(), b.Cards.Need > 0)
}

// LacksLock reports whether a restored cluster has a domain to relock, and this node cannot verify the backup key for that.
// Confirming the recovery code, or choosing the smart cards again, then creates a new one.
func LacksLock(st *store.Store, s *state.State) bool {
	return s.Backup.After != nil && !KnowsLock(st, s.Backup) && slices.ContainsFunc(s.Labels(), func(label string) bool {
		d := s.Labeled(label).Domain
		return d.ID != "" && !d.Opens(s.Backup)
	})
}
