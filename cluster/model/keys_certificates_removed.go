package model

import (
	"bytes"
	"slices"
	"time"
)

// When a PKCS#11 client removes a certificate from a key, the command that orders the removal also records the certificate. These records
// have limits of their own, so they never displace the records of people's actions. Only certificates that a client has stored itself are
// ever evicted. If there is no room for any other certificate, the client is refused.

// A RemovedCertificate is what is kept of a certificate that a client takes from a key.
type RemovedCertificate struct {
	DER   [][]byte `json:"der"` // the certificate and its issuers
	Label []byte   `json:"label,omitempty"`
}

// Record returns the certificate as a KeptRemoved record that is never evicted.
func (c RemovedCertificate) Record(slot, fp string, by Actor, at time.Time) CertificateRecord {
	return CertificateRecord{Slot: slot, Key: fp, As: KeptRemoved, DER: c.DER, Label: c.Label, Time: at, By: by.String()}
}

// A recordLimit bounds one class of KeptRemoved records: their number for each key, their total number, and their total size.
type recordLimit struct{ PerKey, count, Size int }

var (
	PermanentLimit = recordLimit{PerKey: 20, count: MaxKept, Size: MaxKeptTotal}
	EvictableLimit = recordLimit{PerKey: 10, count: MaxKept / 4, Size: MaxKeptTotal / 4}
)

// removedUse measures the KeptRemoved records that are of the same class as r, evictable or permanent. PerKey counts those
// for the key of r.
func (list CertificateRecords) removedUse(r CertificateRecord) (use recordLimit) {
	for _, o := range list {
		if o.As != KeptRemoved || o.Evictable != r.Evictable {
			continue
		}
		use.Size += o.Size()
		use.count++
		if o.sameKey(r) {
			use.PerKey++
		}
	}
	return use
}

func (r CertificateRecord) sameKey(o CertificateRecord) bool {
	return r.Key == o.Key && r.Slot == o.Slot
}

// RemovedPercent returns how much of the room for removed certificates is taken by those that are never evicted.
func (list CertificateRecords) RemovedPercent() int {
	use := list.removedUse(CertificateRecord{})
	return max(100*use.count/PermanentLimit.count, 100*use.Size/PermanentLimit.Size)
}

// WithRemoved returns the list with a KeptRemoved record, or an error if there is no room for it.
func (list CertificateRecords) WithRemoved(r CertificateRecord) (CertificateRecords, error) {
	list = list.Without(func(o CertificateRecord) bool {
		same := o.As == KeptRemoved && o.sameKey(r) && bytes.Equal(o.DER[0], r.DER[0])
		// Storing and removing a certificate again neither makes its record evictable nor drops its issuers.
		if same && (!o.Evictable || len(o.DER) > len(r.DER)) {
			r.DER = o.DER
			r.Evictable = r.Evictable && o.Evictable
		}
		return same
	})

	use := list.removedUse(r)
	full := func(l recordLimit) bool { return use.count >= l.count || use.Size+r.Size() > l.Size }
	switch {
	case r.Evictable:
		list = list.Without(func(o CertificateRecord) bool {
			ofKey := o.sameKey(r)
			if o.As != KeptRemoved || !o.Evictable || (!full(EvictableLimit) && (!ofKey || use.PerKey < EvictableLimit.PerKey)) {
				return false
			}
			use.Size -= o.Size()
			use.count--
			if ofKey {
				use.PerKey--
			}
			return true
		})
	case use.PerKey >= PermanentLimit.PerKey:
		return nil, Refuse("key-history-full", Clip(r.Key), r.Slot)
	case full(PermanentLimit):
		return nil, Refuse("history-full")
	}

	return append(list, r), nil
}

// FromClient reports whether a client has stored a certificate for a key, or is about to. A key's first certificate does not count,
// because it is the original. Neither does a certificate that may have been on the token before the client's order.
func (i Inventory) FromClient(h Held, sha256 string) bool {
	digest := sha256[:CertDigestLength]
	return h.FromClients.Has(digest) ||
		(i.Orders[sha256].ByClient && h.Certs+h.CertsGone != "" && h.Certificates <= maxCerts && !h.Certs.Has(digest) && !h.Astray.Has(digest))
}

// FromClients returns Held.FromClients for a key that a node reports as h, and has listed as old.
func (i Inventory) FromClients(h, old Held) Certs {
	digests := old.FromClients.List()
	for sha256, order := range i.Orders {
		if order.Key == h.Fingerprint && i.FromClient(old, sha256) {
			digests = append(digests, sha256[:CertDigestLength])
		}
	}
	return NewCerts(slices.DeleteFunc(digests, func(d string) bool { return !h.Certs.Has(d) && !h.Astray.Has(d) }))
}
