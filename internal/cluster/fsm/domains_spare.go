package fsm

import (
	"crypto/sha256"
	"time"

	"github.com/keyferry/keyferry/internal/access"
)

// A key domain can have a spare code, which opens the domain key without the recovery code and the smart cards. This file keeps the
// domain key and the SO PINs as they are wrapped for that code.

const (
	protocolSpare = 6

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

func (p SpareSeal) validate() error {
	if len(p.Code)+len(p.Lock)+len(p.Key)+len(p.Vouch)+len(p.Link) == 0 {
		return nil
	}
	return check(checkHash("digest of the spare code", p.Code), checkRange("size of the lock", len(p.Lock), 1, maxKeyLock),
		checkRange("size of the wrapped domain key", len(p.Key), wrappedForBackups, wrappedForBackups),
		checkRange("size of the confirmation", len(p.Vouch), sha256.Size, sha256.Size), checkRange("size of the link", len(p.Link), 1, maxText))
}

// nextSpare returns the spare seal that a domain has after a ceremony. Only an act that was approved for that purpose can add a spare
// code.
func (c *SetDomain) nextSpare(s *State, m Meta, was SpareSeal) (SpareSeal, error) {
	next := c.Sealed.Spare
	switch {
	case !next.Set.Equal(was.Set):
		return next, refuse("domain-changed", c.Slot)
	case next.Code == was.Code && LockID(next.Lock) == LockID(was.Lock):
		return next, nil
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

// mergeSpare gives a slot the spare code that was set or removed last: the returning node's, or the one that the slot had before.
func (c *CarrySeat) mergeSpare(slot *Slot, before Slot, node string) {
	ours := before.Domain.Sealed.Spare
	theirs := c.Domain.Sealed.Spare
	spare := &slot.Domain.Sealed.Spare
	switch {
	case slot.Domain.ID != c.Domain.ID || ours.Set.Equal(theirs.Set):
	case c.later(theirs.Set, ours.Set):
		*spare = theirs
	case slot.Domain.ID == before.Domain.ID:
		*spare = ours
	default: // ours opens only the domain that was replaced
		*spare = SpareSeal{Set: ours.Set}
	}

	for _, known := range []Officer{before.Officers[node], c.Officer} {
		if o := slot.Officers[node]; o.Serial == known.Serial && spare.Opens(known) && !spare.Opens(o) {
			o.SpareLock = known.SpareLock
			o.SpareKey = known.SpareKey
			slot.Officers = with(slot.Officers, node, o)
		}
	}
	slot.dropStaleSpares()
}

// spareGrants returns the grant for the domain's spare code, if it has one.
func (d Domain) spareGrants() []access.Grant {
	if !d.HasSpare() {
		return nil
	}
	return []access.Grant{{Way: access.SpareCode, Name: CheckValue(d.Sealed.Spare.Code), Terms: string(d.Sealed.Spare.Lock)}}
}
