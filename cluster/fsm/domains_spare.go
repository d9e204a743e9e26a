package fsm

import (
	"crypto/sha256"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
)

// A key domain (domains.go) can have a spare code: a second code on paper, which opens the domain key and the SO PINs if the recovery code
// or the smart cards are lost. This file keeps these secrets as they are wrapped for the spare code, and decides who may change them.
//
// A "lock" here is no mutex, but an encoded hsm.Lock: a public key for which secrets are wrapped, together with its private key in an
// encrypted form that only a code or smart cards open. The spare code has a lock of its own.
//
// Root on a compromised node can write to the State, so a ceremony does not trust a SpareSeal as it finds it. It verifies two values, which
// this package only stores:
//   - Vouch is an HMAC by the spare code. It keeps an attacker from recording a domain key that they know, wrapped for the real lock.
//   - Link is the key of that HMAC, encrypted for the recovery code. It keeps an attacker from recording a spare code of their own, for
//     which the next domain key would be wrapped.

const (
	spareCreate = "domain.spare"
	spareRemove = "domain.remove-spare"
)

// A SpareSeal is the second way into a domain: its key, wrapped for a key that only the spare code opens. None of it is secret.
// A removed one keeps Set, so that a returning node does not bring it back.
type SpareSeal struct {
	Code  string    `json:"code,omitempty"` // the digest of the spare code
	Lock  []byte    `json:"lock,omitempty"`
	Key   []byte    `json:"key,omitempty"`   // the domain key, wrapped for that lock
	Vouch []byte    `json:"vouch,omitempty"` // lets the spare code confirm the domain
	Link  []byte    `json:"link,omitempty"`  // lets the recovery code confirm the spare code
	Set   time.Time `json:"set,omitzero"`    // when it was created or removed; a ceremony reports the time that it has seen
}

// HasSpare reports whether the domain has a spare code.
func (d Domain) HasSpare() bool { return d.Sealed.Spare.Code != "" }

// Opens reports whether the spare code opens an SO PIN.
func (p SpareSeal) Opens(o Officer) bool { return p.Code != "" && o.SpareLock == LockID(p.Lock) }

// ForSpare returns the SO PIN as it is wrapped for the spare code.
func (o Officer) ForSpare() Officer {
	return Officer{Serial: o.Serial, Lock: o.SpareLock, Key: o.SpareKey}
}

// validate accepts a seal that is complete, or one that is empty apart from Set, which stands for no spare code.
func (p SpareSeal) validate() error {
	if len(p.Code)+len(p.Lock)+len(p.Key)+len(p.Vouch)+len(p.Link) == 0 {
		return nil
	}
	return check(checkHash("digest of the spare code", p.Code), checkRange("size of the lock", len(p.Lock), 1, maxKeyLock),
		checkRange("size of the wrapped domain key", len(p.Key), wrappedForBackups, wrappedForBackups),
		checkRange("size of the confirmation", len(p.Vouch), sha256.Size, sha256.Size), checkRange("size of the link", len(p.Link), 1, maxText))
}

// nextSpare returns the spare seal that a domain has after the ceremony that c reports. was is the seal in the State.
func (c *SetDomain) nextSpare(s *State, m Meta, was SpareSeal) (SpareSeal, error) {
	next := c.Sealed.Spare
	switch {
	// A compare-and-swap: the ceremony reports the Set that it has read. Another value means that the spare code has changed since.
	case !next.Set.Equal(was.Set):
		return next, refuse("domain-changed", c.Slot)
	// The spare code stays the same. The wrapped key, Vouch and Link may be new.
	case next.Code == was.Code && LockID(next.Lock) == LockID(was.Lock):
		return next, nil
	// Adding or removing a spare code needs a running act that was authorized for that purpose. Only a ceremony that replaces the domain,
	// so that c.ID differs from c.Replaces, may drop the spare code without such an act. The old seal holds only the old domain key, and
	// the ceremony wraps the new key only for a spare code that it could verify.
	case next.Code != "" && !s.inCeremony(c.Slot, m.Node, spareCreate),
		next.Code == "" && c.ID == c.Replaces && !s.inCeremony(c.Slot, m.Node, spareRemove):
		return next, refuse("domain-no-ceremony", m.Node, c.Slot)
	}
	next.Set = m.Time
	return next, nil
}

// dropStaleSpares forgets the SO PINs that are wrapped for an earlier spare code.
func (s *Slot) dropStaleSpares() {
	for node, o := range s.Officers {
		if o.SpareLock != "" && !s.Domain.Sealed.Spare.Opens(o) {
			o.SpareLock = ""
			o.SpareKey = ""
			s.Officers = with(s.Officers, node, o)
		}
	}
}

// mergeSpare decides which spare code a slot has after a node has returned with its own copy of the domain (custody_carry.go). The later
// decision wins, whether it has created a spare code or removed one.
//
// before is the slot as the cluster had it. slot is the result so far, whose domain is already either the cluster's or the node's.
func (c *CarrySeat) mergeSpare(slot *Slot, before Slot, node string) {
	ours := before.Domain.Sealed.Spare // the cluster's
	theirs := c.Domain.Sealed.Spare    // the returning node's
	spare := &slot.Domain.Sealed.Spare // the result
	switch {
	case slot.Domain.ID != c.Domain.ID || ours.Set.Equal(theirs.Set): // the node's domain was not taken, or both know the same decision
	case c.later(theirs.Set, ours.Set):
		*spare = theirs
	case slot.Domain.ID == before.Domain.ID: // ours wins, and is for the slot's domain
		*spare = ours
	default: // ours wins, but opens only the domain that was replaced, so no spare code is left
		*spare = SpareSeal{Set: ours.Set}
	}

	// Either side may have the SO PIN of the node's token as it is wrapped for the spare code that has won.
	for _, known := range []Officer{before.Officers[node], c.Officer} {
		if o := slot.Officers[node]; o.Serial == known.Serial && spare.Opens(known) && !spare.Opens(o) {
			o.SpareLock = known.SpareLock
			o.SpareKey = known.SpareKey
			slot.Officers = with(slot.Officers, node, o)
		}
	}
	slot.dropStaleSpares()
}

// spareGrants returns the access that the holder of the domain's spare code has, if there is such a code (access_grants.go). The lock is in
// Terms, which is only compared: so the same code with another lock counts as new access.
func (d Domain) spareGrants() []access.Grant {
	if !d.HasSpare() {
		return nil
	}
	return []access.Grant{{Way: access.SpareCode, Name: CheckValue(d.Sealed.Spare.Code), Terms: string(d.Sealed.Spare.Lock)}}
}
