package model

import (
	"crypto/sha256"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/internal/cow"
)

// A key domain (domains.go) can have a spare code: a second code on paper, which opens the domain key and the SO PINs if the recovery code
// or the smart cards are lost. This file has these secrets as they are wrapped for the spare code.
//
// A "lock" here is no mutex, but an encoded hsm.Lock: a public key for which secrets are wrapped, together with its private key in an
// encrypted form that only a code or smart cards open. The spare code has a lock of its own.
//
// Root on a compromised node can write to the State, so a ceremony does not trust a SpareSeal as it finds it. It verifies two values, which
// this package only stores:
//   - Vouch is an HMAC by the spare code. It keeps an attacker from recording a domain key that they know, wrapped for the real lock.
//   - Link is the key of that HMAC, encrypted for the recovery code. It keeps an attacker from recording a spare code of their own, for
//     which the next domain key would be wrapped.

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

// Validate accepts a seal that is complete, or one that is empty apart from Set, which stands for no spare code.
func (p SpareSeal) Validate() error {
	if len(p.Code)+len(p.Lock)+len(p.Key)+len(p.Vouch)+len(p.Link) == 0 {
		return nil
	}
	return Check(
		CheckHash("digest of the spare code", p.Code),
		CheckRange("size of the lock", len(p.Lock), 1, MaxKeyLock),
		CheckRange("size of the wrapped domain key", len(p.Key), WrappedForBackups, WrappedForBackups),
		CheckRange("size of the confirmation", len(p.Vouch), sha256.Size, sha256.Size),
		CheckRange("size of the link", len(p.Link), 1, MaxText),
	)
}

// DropStaleSpares forgets the SO PINs that are wrapped for an earlier spare code.
func (s *Slot) DropStaleSpares() {
	for node, o := range s.Officers {
		if o.SpareLock != "" && !s.Domain.Sealed.Spare.Opens(o) {
			o.SpareLock = ""
			o.SpareKey = ""
			s.Officers = cow.With(s.Officers, node, o)
		}
	}
}

// SpareGrants returns the access that the holder of the domain's spare code has, if there is such a code (access_grants.go). The lock is in
// Terms, which is only compared: so the same code with another lock counts as new access.
func (d Domain) SpareGrants() []access.Grant {
	if !d.HasSpare() {
		return nil
	}
	return []access.Grant{{Way: access.SpareCode, Name: CheckValue(d.Sealed.Spare.Code), Terms: string(d.Sealed.Spare.Lock)}}
}
