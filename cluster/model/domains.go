package model

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"time"
)

// A Domain is the key domain of a slot. The zero value is none.
type Domain struct {
	ID      string    `json:"id"` // the check value of the domain key
	Created time.Time `json:"created"`
	By      string    `json:"by"`
	Node    string    `json:"node"` // whose HSM has created it

	Sealed SealedDomain `json:"sealed,omitzero"` // left out of lists
}

// Check returns the check value as people compare it, or "" if there is no domain.
func (d Domain) Check() string { return CheckValue(d.ID) }

// DomainOffer bounds the time for which the members of a cluster can join a new domain without the recovery code.
const DomainOffer = 15 * time.Minute

// OfferedUntil returns the time after which joining needs the recovery code. It is zero if that was always so.
func (d Domain) OfferedUntil() time.Time {
	if d.ID == "" || len(d.Sealed.Vouch) > 0 {
		return time.Time{}
	}
	return d.Created.Add(DomainOffer)
}

// SealedDomain holds what a ceremony needs. None of it is secret.
type SealedDomain struct {
	Lock  []byte `json:"lock"`            // of the backup key
	Key   []byte `json:"key"`             // the domain key, wrapped for that
	Cards bool   `json:"cards,omitempty"` // smart cards open that lock

	Code  string `json:"code"`            // the digest of the recovery code at that time
	Vouch []byte `json:"vouch,omitempty"` // lets that code confirm the domain; only the first domain of a slot may lack it

	Carried *CarriedSeal `json:"carried,omitempty"` // the same key for a recovery code that the cluster has forgotten
	Spare   SpareSeal    `json:"spare,omitzero"`
}

// A CarriedSeal is a domain key as a returning node had it. People who have relocked it there may have only that recovery code left.
type CarriedSeal struct {
	Lock  []byte `json:"lock"`
	Key   []byte `json:"key"`
	Cards bool   `json:"cards,omitempty"`
	Code  string `json:"code"`
	Vouch []byte `json:"vouch"`

	Officers map[string]Officer `json:"officers,omitempty"` // of the nodes that have returned
}

// SealedFor returns the slot with the carried seal in place of its own, if the carried seal is for the recovery code
// with the digest code.
func (s Slot) SealedFor(code string) Slot {
	if c := s.Domain.Sealed.Carried; c != nil && c.Code == code {
		s.Domain.Sealed = SealedDomain{Lock: c.Lock, Key: c.Key, Cards: c.Cards, Code: c.Code, Vouch: c.Vouch, Spare: s.Domain.Sealed.Spare}
		s.Officers = c.Officers
	}
	return s
}

// ProtocolOfficerLocks is the protocol from which SO PINs are relocked without a domain.
const ProtocolOfficerLocks = 8

// An Officer is the SO PIN of a token that Keyferry has created, in a form that only the backup key and the spare code open.
type Officer struct {
	Serial string `json:"serial"`
	Lock   string `json:"lock"` // the SHA-256 of the lock of the backup key
	Key    string `json:"key"`  // the key from which the PIN is derived, wrapped for that; in hexadecimal, so that this type is comparable

	SpareLock string `json:"spare_lock,omitempty"` // like Lock, for the spare code
	SpareKey  string `json:"spare_key,omitempty"`  // like Key, for the spare code
}

// Wrapped returns the bytes of Key, or nil if that is malformed.
func (o Officer) Wrapped() []byte {
	b, err := hex.DecodeString(o.Key)
	if err != nil {
		return nil
	}
	return b
}

// LockID identifies the lock of a backup key.
func LockID(lock []byte) string {
	sum := sha256.Sum256(lock)
	return hex.EncodeToString(sum[:])
}

// Opens reports whether the current backup key opens the domain, and the current recovery code confirms it.
func (d Domain) Opens(b Backup) bool {
	return bytes.Equal(d.Sealed.Lock, b.KeyLock()) && d.Sealed.Code == b.Code.Digest()
}

// OutsideDomain reports whether the slot has a domain, and a node has not proved that its token is in it.
func (s Slot) OutsideDomain(node string) bool {
	seat, seated := s.Seats[node]
	return seated && s.Domain.ID != "" && seat.Domain != s.Domain.ID
}

// OfficerOf returns the wrapped SO PIN of a node's token, if it is wrapped for the backup key that has the given lock.
func (s Slot) OfficerOf(node string, lock []byte) (Officer, bool) {
	o, there := s.Officers[node]
	return o, there && o.Serial == s.Seats[node].Serial && o.Lock == LockID(lock)
}

// WrappedForBackups is the size of a key that is wrapped for the backup key: an ephemeral point, and the key by RFC 5649.
const WrappedForBackups = 133 + 40

func (o Officer) Validate() error {
	if o.SpareLock != "" || o.SpareKey != "" {
		if err := o.ForSpare().Validate(); err != nil {
			return err
		}
	}
	return Check(
		CheckLine("token serial", o.Serial, MaxTokenSerial),
		CheckHash("ID of the lock", o.Lock),
		CheckRange("size of the wrapped SO PIN", len(o.Wrapped()), WrappedForBackups, WrappedForBackups),
	)
}
