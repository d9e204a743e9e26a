package fsm

import (
	"slices"
	"time"
)

// This file records the certificates that CA keys have issued, so that people can revoke one without having its file.

// MaxIssued limits the records of issued certificates, of all keys together.
const MaxIssued = 20_000

// An IssuedCertificate records a certificate that a CA key has signed for another key, so that it can be revoked without its file.
type IssuedCertificate struct {
	Slot    string    `json:"slot"`
	Key     string    `json:"key"`    // fingerprint of the CA key
	Issuer  string    `json:"issuer"` // digest of the CA's name
	Serial  string    `json:"serial"` // hexadecimal
	Subject string    `json:"subject,omitempty"`
	Until   time.Time `json:"not_after"`
	CA      bool      `json:"ca,omitempty"`
	Time    time.Time `json:"time,omitzero"` // apply sets it

	NoCRL bool `json:"no_crl,omitempty"` // it is known to have no CRL address
}

// RecordIssued adds an IssuedCertificate. A node sends it before it stores or hands out the certificate.
type RecordIssued struct {
	Certificate IssuedCertificate `json:"certificate"`
}

func (c *RecordIssued) Kind() string { return "certificate.record" }
func (c *RecordIssued) rules() rules { return report(naming(c.Certificate.Slot, c.Certificate.Key)) }

func (c *RecordIssued) describe() (string, string) {
	return "slot/" + c.Certificate.Slot, c.Certificate.Serial
}

func (c *RecordIssued) validate() error {
	r := c.Certificate
	return check(CRLRef{r.Slot, r.Key}.validate(), checkToken("digest of the issuer", r.Issuer), checkSerial(r.Serial),
		checkText("subject", r.Subject, maxText))
}

func (c *RecordIssued) apply(s *State, m Meta) error {
	r := c.Certificate
	if _, found := s.Recording(m.Node, CertificateRecord{Slot: r.Slot, As: KeptIssued}); !found {
		return refuse("record-without-action", m.Node, r.Slot)
	}

	list := slices.DeleteFunc(slices.Clone(s.Issued), func(o IssuedCertificate) bool { // a renewal can keep its serial number
		return o.Key == r.Key && o.Serial == r.Serial
	})

	// If the list is full, the certificate that expires first is dropped. The certificates of CAs that are still valid go last.
	if len(list) >= MaxIssued {
		first := 0
		for i, o := range list {
			if kept, firstKept := o.validCA(m.Time), list[first].validCA(m.Time); (firstKept && !kept) || (kept == firstKept && o.Until.Before(list[first].Until)) {
				first = i
			}
		}
		list = slices.Delete(list, first, first+1)
	}

	r.Time = m.Time
	s.Issued = append(list, r)
	return nil
}

// validCA reports whether c is the certificate of a CA, and has not expired.
func (c IssuedCertificate) validCA(now time.Time) bool { return c.CA && c.Until.After(now) }
