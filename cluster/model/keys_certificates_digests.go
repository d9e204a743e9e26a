package model

import (
	"slices"
	"strings"
	"time"
)

// Certs names certificates that stand beside a key: the first CertDigestLength hexadecimal digits of the SHA-256 of each,
// in order, with a blank between them. Two nodes with the same Certs have the same certificates there.
type Certs string

const (
	// CertDigestLength is enough to tell the certificates beside one key apart; whoever could make two with the same one
	// would only keep one of them from being sent.
	CertDigestLength = 24

	// maxCerts bounds the certificates that are named, as packages do; of more, only the first are.
	maxCerts = 16
)

// NewCerts makes Certs of the digests of certificates, hexadecimal, in any order.
func NewCerts(digests []string) Certs {
	var list []string
	for _, d := range digests {
		list = append(list, d[:min(len(d), CertDigestLength)])
	}
	slices.Sort(list)
	list = slices.Compact(list)
	return Certs(strings.Join(list[:min(len(list), maxCerts)], " "))
}

// List returns the digests.
func (c Certs) List() []string { return strings.Fields(string(c)) }

func (c Certs) Has(digest string) bool { return strings.Contains(string(c), digest) }

// without returns what is in c and in none of the others.
func (c Certs) without(others ...Certs) Certs {
	return NewCerts(slices.DeleteFunc(c.List(), func(d string) bool {
		return slices.ContainsFunc(others, func(o Certs) bool { return strings.Contains(string(o), d) })
	}))
}

func (c Certs) with(other Certs) Certs { return NewCerts(append(c.List(), other.List()...)) }

func (c Certs) Validate() error {
	list := c.List()
	for _, d := range list {
		if len(d) != CertDigestLength {
			return Errorf(Invalid, "a digest of a certificate has %d digits; %d are needed", len(d), CertDigestLength)
		}
		if err := CheckMatch("digest of a certificate", d, HexPattern, "hexadecimal digits in lower case are needed"); err != nil {
			return err
		}
	}
	if NewCerts(list) != c {
		return Errorf(Invalid, "the digests of certificates are not in order, or too many")
	}
	return nil
}

// Changed notes what a report changed about the certificates beside a key.
func (h *Held) Changed(old Held, at time.Time) {
	h.CertsSince = old.CertsSince
	if h.Certs != old.Certs {
		h.CertsSince = at
	}
	if h.Stored == "" { // as before protocol 3
		h.CertsGone = old.CertsGone.without(h.Certs).with(old.Certs.without(h.Certs))
		return
	}
	// The oldest removals are forgotten first, because other nodes still have to follow the latest.
	gone := slices.DeleteFunc(append(old.CertsGone.List(), old.Certs.List()...), func(d string) bool { return strings.Contains(string(h.Certs), d) })
	h.CertsGone = Certs(strings.Join(gone[max(0, len(gone)-maxCerts):], " "))
}

// LacksCerts tells whether a copy of the key on another node has certificates beside it that are not here. Those that
// were removed here do not count: they do not come back by themselves.
func (h Held) LacksCerts(other Held) bool {
	return other.Certs != h.Certs && other.Certs.without(h.Certs, h.CertsGone) != ""
}
