package model

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"time"
)

// A token stores only the current certificates of a key, and some tokens store none. The State has the rest, for all nodes and backups:
// earlier and issued certificates, pending requests, and the certificates that a token cannot store.

// A CertificateRecord holds certificate data of a key that its tokens do not store. apply does not parse the DER.
type CertificateRecord struct {
	Slot    string    `json:"slot"`
	Key     string    `json:"key"`               // fingerprint
	As      string    `json:"as"`                // KeptEarlier, ...
	DER     [][]byte  `json:"der,omitempty"`     // a certificate and its issuers, or a request
	Follows string    `json:"follows,omitempty"` // SHA-256 of the certificate that the key had then; for KeptCurrent, of the one on its token
	Next    string    `json:"next,omitempty"`    // of an earlier certificate: SHA-256 of the one that replaces it
	Node    string    `json:"node,omitempty"`
	Time    time.Time `json:"time,omitzero"`
	By      string    `json:"by,omitempty"`

	Label     []byte `json:"label,omitempty"`     // of a removed certificate: its CKA_LABEL, by which Java names the key
	Evictable bool   `json:"evictable,omitempty"` // of a removed certificate: a client had stored it
}

// Kinds of records.
const (
	KeptEarlier = "earlier" // a certificate of the key that was replaced
	KeptIssued  = "issued"  // a certificate that the key has signed for a request
	KeptRequest = "request" // the key's pending request; a record without DER removes the request
	KeptPurpose = "purpose" // the key's purpose is no longer a default: a user has chosen it, or stored a certificate
	KeptCurrent = "current" // the certificate of a key whose token cannot store it; without DER, the key awaits one
	KeptRemoved = "removed" // a certificate of the key that a PKCS#11 client has removed; see keys_certificates_removed.go
	KeptLatest  = "latest"  // the certificate of the last renewal, which a key that is restored from an earlier backup lacks

	KeptFalseIssuer = "false-issuer" // a certificate that an import has removed, because it only had the name of an issuer of the key
)

// KeptPerKey limits the records of each kind that a key has.
var KeptPerKey = map[string]int{KeptEarlier: 10, KeptIssued: 20, KeptRequest: 1, KeptPurpose: 1, KeptCurrent: 1, KeptLatest: 1, KeptFalseIssuer: 10}

// Limits of the records of all keys, which every node has in memory.
const (
	MaxKeptSize  = 128 << 10 // of one record: a certificate in a package has 64 KiB at most
	MaxKeptChain = 10
	MaxKept      = 20_000
	MaxKeptTotal = 32 << 20
)

// Size returns the bytes of a record that count toward the limits.
func (r CertificateRecord) Size() (n int) {
	for _, der := range r.DER {
		n += len(der)
	}
	return n + len(r.Label)
}

// CertificateRecords lists records in the order in which they were added.
type CertificateRecords []CertificateRecord

// Of returns the records of one kind that a key has.
func (list CertificateRecords) Of(slot, fp, as string) (found CertificateRecords) {
	for _, r := range list {
		if r.Key == fp && r.Slot == slot && r.As == as {
			found = append(found, r)
		}
	}
	return found
}

// Fits reports whether there is room for a KeptCurrent record. These are never trimmed, so they get half of the limits.
func (list CertificateRecords) Fits(r CertificateRecord) bool {
	count := 1
	total := r.Size()
	for _, o := range list {
		if o.As == KeptCurrent && (o.Key != r.Key || o.Slot != r.Slot) {
			count++
			total += o.Size()
		}
	}
	return count <= MaxKept/2 && total <= MaxKeptTotal/2
}

// Without returns a copy without the matching records, or nil if none is left, as in a snapshot.
func (list CertificateRecords) Without(gone func(CertificateRecord) bool) CertificateRecords {
	if list = slices.DeleteFunc(slices.Clone(list), gone); len(list) == 0 {
		return nil
	}
	return list
}

// With returns the list with r added, and without the records that are evicted for it.
func (list CertificateRecords) With(r CertificateRecord) CertificateRecords {
	like := func(o CertificateRecord) bool { return o.Key == r.Key && o.Slot == r.Slot && o.As == r.As }
	if first := slices.IndexFunc(list, like); r.As == KeptEarlier && first >= 0 && bytes.Equal(list[first].DER[0], r.DER[0]) {
		return slices.Replace(slices.Clone(list), first, first+1, r) // r takes the place of the key's original certificate
	}

	list = list.Without(func(o CertificateRecord) bool {
		return like(o) && (KeptPerKey[r.As] == 1 || bytes.Equal(o.DER[0], r.DER[0]))
	})
	if r.As == KeptRequest && len(r.DER) == 0 {
		return list
	}

	if len(list.Of(r.Slot, r.Key, r.As)) >= KeptPerKey[r.As] {
		at := slices.IndexFunc(list, like)
		if r.As == KeptEarlier { // the first one stays, so that no series of mistakes removes the original
			at += 1 + slices.IndexFunc(list[at+1:], like)
		}
		list = slices.Delete(list, at, at+1)
	}
	return append(list, r)
}

// RenewalLockTime limits how long the replacement of a certificate blocks other nodes from replacing it. The new certificate normally
// reaches them in seconds. The limit keeps a node that fails at that moment from blocking renewals.
const RenewalLockTime = 2 * time.Minute

// ConcurrentRenewal returns the record of another node that has just replaced the same certificate as r, by a different one. If both
// nodes continued, the key would have two certificates on every node, and Java might choose the wrong one. A replacement does not count
// if the old certificate was put back since.
func (list CertificateRecords) ConcurrentRenewal(r CertificateRecord) (rival CertificateRecord, found bool) {
	if r.As != KeptEarlier {
		return rival, false
	}

	earlier := list.Of(r.Slot, r.Key, KeptEarlier)
	sum := sha256.Sum256(r.DER[0])
	for _, o := range earlier {
		if bytes.Equal(o.DER[0], r.DER[0]) && o.Node != r.Node && o.Next != r.Next && r.Time.Sub(o.Time) < RenewalLockTime {
			putBack := func(later CertificateRecord) bool {
				return later.Next == hex.EncodeToString(sum[:]) && !later.Time.Before(o.Time)
			}
			return o, !slices.ContainsFunc(earlier, putBack)
		}
	}

	return rival, false
}
