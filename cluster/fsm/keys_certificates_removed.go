package fsm

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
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
type recordLimit struct{ perKey, count, size int }

var (
	permanentLimit = recordLimit{perKey: 20, count: maxKept, size: maxKeptTotal}
	evictableLimit = recordLimit{perKey: 10, count: maxKept / 4, size: maxKeptTotal / 4}
)

// removedUse measures the KeptRemoved records that are of the same class as r, evictable or permanent. perKey counts those for the key of
// r.
func (list CertificateRecords) removedUse(r CertificateRecord) (use recordLimit) {
	for _, o := range list {
		if o.As != KeptRemoved || o.Evictable != r.Evictable {
			continue
		}
		use.size += o.size()
		use.count++
		if o.sameKey(r) {
			use.perKey++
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
	return max(100*use.count/permanentLimit.count, 100*use.size/permanentLimit.size)
}

// WithRemoved returns the list with a KeptRemoved record, or an error if there is no room for it.
func (list CertificateRecords) WithRemoved(r CertificateRecord) (CertificateRecords, error) {
	list = list.without(func(o CertificateRecord) bool {
		same := o.As == KeptRemoved && o.sameKey(r) && bytes.Equal(o.DER[0], r.DER[0])
		// Storing and removing a certificate again neither makes its record evictable nor drops its issuers.
		if same && (!o.Evictable || len(o.DER) > len(r.DER)) {
			r.DER = o.DER
			r.Evictable = r.Evictable && o.Evictable
		}
		return same
	})

	use := list.removedUse(r)
	full := func(l recordLimit) bool { return use.count >= l.count || use.size+r.size() > l.size }
	switch {
	case r.Evictable:
		list = list.without(func(o CertificateRecord) bool {
			ofKey := o.sameKey(r)
			if o.As != KeptRemoved || !o.Evictable || (!full(evictableLimit) && (!ofKey || use.perKey < evictableLimit.perKey)) {
				return false
			}
			use.size -= o.size()
			use.count--
			if ofKey {
				use.perKey--
			}
			return true
		})
	case use.perKey >= permanentLimit.perKey:
		return nil, refuse("key-history-full", clip(r.Key), r.Slot)
	case full(permanentLimit):
		return nil, refuse("history-full")
	}

	return append(list, r), nil
}

// keepRemoved records the certificate that an order takes from its key.
func (s *State) keepRemoved(c *OrderCertificate, act Act, m Meta) (err error) {
	if d, ordered := s.Destruction(c.Slot, c.Order.Key); c.Keep == nil || (ordered && d.DeletedOn == "") {
		return nil
	}
	r := c.Keep.Record(c.Slot, c.Order.Key, act.Actor, m.Time)
	inv := s.Keys[c.Slot][m.Node]
	r.Evictable = inv.fromClient(inv.List().Get(r.Key), c.SHA256)
	r.Node = m.Node
	s.Certificates, err = s.Certificates.WithRemoved(r)
	return err
}

// fromClient reports whether a client has stored a certificate for a key, or is about to. A key's first certificate does not count,
// because it is the original. Neither does a certificate that may have been on the token before the client's order.
func (i Inventory) fromClient(h Held, sha256 string) bool {
	digest := sha256[:CertDigest]
	return h.FromClients.has(digest) ||
		(i.Orders[sha256].ByClient && h.Certs+h.CertsGone != "" && h.Certificates <= maxCerts && !h.Certs.has(digest) && !h.Astray.has(digest))
}

// fromClients returns Held.FromClients for a key that a node reports as h, and has listed as old.
func (i Inventory) fromClients(h, old Held) Certs {
	digests := old.FromClients.List()
	for sha256, order := range i.Orders {
		if order.Key == h.Fingerprint && i.fromClient(old, sha256) {
			digests = append(digests, sha256[:CertDigest])
		}
	}
	return NewCerts(slices.DeleteFunc(digests, func(d string) bool { return !h.Certs.has(d) && !h.Astray.has(d) }))
}

func (c Certs) has(digest string) bool { return strings.Contains(string(c), digest) }

// surplusOfClient reports whether r is a client's certificate that a renewal replaces, and the same renewal has already recorded another
// certificate. Such a record is kept as evictable. Otherwise a client could store many certificates, and the next renewal would evict the
// key's earlier certificates to make room for them.
func (s *State) surplusOfClient(r CertificateRecord) bool {
	if r.As != KeptEarlier {
		return false
	}
	sum := sha256.Sum256(r.DER[0])
	return s.Keys[r.Slot][r.Node].List().Get(r.Key).FromClients.has(hex.EncodeToString(sum[:CertDigest/2])) &&
		slices.ContainsFunc(s.Certificates.Of(r.Slot, r.Key, KeptEarlier), func(o CertificateRecord) bool { return o.Next == r.Next })
}

// checkKeep validates OrderCertificate.Keep.
func (c *OrderCertificate) checkKeep() error {
	if c.Keep == nil {
		return nil
	}
	chain := KeepCertificate{CertificateRecord{Slot: c.Slot, Key: c.Order.Key, As: KeptEarlier, DER: c.Keep.DER}}
	if err := chain.validate(); err != nil {
		return err
	}
	if sum := sha256.Sum256(c.Keep.DER[0]); hex.EncodeToString(sum[:]) != c.SHA256 {
		return Errorf(Invalid, "the certificate to keep does not have the digest %q", clip(c.SHA256))
	}
	return checkRange("size of its label", len(c.Keep.Label), 0, maxKeyLabel)
}
