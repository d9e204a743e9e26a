package issuing

import (
	"encoding/pem"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/pki/certs"
)

// A Brief holds the fields of a certificate that lists show.
type Brief struct {
	SHA256  string
	Key     string // fingerprint of the key that it certifies
	Subject string
	Name    string // the common name, if the subject has one
	Serial  string // hexadecimal
	Issuer  string // digest of its name
	From    time.Time
	Due     time.Time // when renewal becomes due
	Ends    time.Time
	CA      bool
	CAName  string // of a CA: digest of its subject
	KeyID   string // of a CA: digest of its key identifier; empty if that is not known

	// A summary lacks these, so they are set only if this node has read the certificate itself.
	IssuerName string
	Hosts      model.List[string]
	Algorithms Algorithms

	Authority string // digest of the key identifier of its issuer; empty if that is not known

	Placeholder bool // it only lets programs such as Java find the key

	points string             // the value of its extension with CRL addresses, if this node has read the certificate
	whole  *certs.Certificate // see ProvableBriefOf
}

// Algorithms are those of a certificate. One that is not known is empty.
type Algorithms struct {
	Key       string // such as "EC P-384"
	Signature string // such as "ECDSA with SHA-384"
}

// briefOf returns nil if der cannot be parsed.
func briefOf(der []byte) *Brief {
	c, err := certs.Parse(der)
	if err != nil {
		return nil
	}
	return briefOfParsed(c)
}

// ProvableBriefOf is like briefOf, but keeps the certificate of a CA, so that signatures can be verified. Its result refers to der.
func ProvableBriefOf(der []byte) *Brief {
	c, err := certs.Parse(der)
	if err != nil {
		return nil
	}

	b := briefOfParsed(c)
	if b.CA {
		b.whole = c
	}
	return b
}

// revocationOf returns the revocation of a certificate, or nil.
func (i *Issuing) revocationOf(c *certs.Certificate) *Revoked {
	return wholeBrief(c).RevocationIn(i.h.State())
}

// wholeBrief returns a Brief whose signature can be checked.
func wholeBrief(c *certs.Certificate) *Brief {
	b := briefOfParsed(c)
	b.whole = c
	return b
}

func briefOfParsed(c *certs.Certificate) *Brief {
	points, _ := c.Extensions.Get(certs.CRLDistribution)
	b := completed(c, model.CertificateSummary{SHA256: c.SHA256(), Subject: c.Subject.String(), Name: c.Subject.CommonName(),
		Serial: c.Serial.Text(16), Issuer: c.Issuer.Digest(), From: c.NotBefore, Until: c.NotAfter, CA: c.IsCA(), CAName: c.Subject.Digest(),
		Authority: certs.ShortDigest(c.IssuerKeyID()), Placeholder: c.IsPlaceholder()})
	b.points = string(points.Value)
	return b
}

// BriefOf converts the summary of a certificate for the key with a fingerprint.
func BriefOf(fingerprint string, c model.CertificateSummary) *Brief {
	before := renewOther
	name := ""
	if c.CA {
		before = renewCA
		name = c.CAName
	}
	return &Brief{SHA256: c.SHA256, Key: fingerprint, Subject: c.Subject, Name: c.Name, Serial: c.Serial, Issuer: c.Issuer, From: c.From, KeyID: c.KeyID,
		Due: c.Until.Add(-min(before, c.Until.Sub(c.From)/3)), Ends: c.Until, CA: c.CA, CAName: name, Authority: c.Authority, Placeholder: c.Placeholder}
}

// NeedsRenewal reports whether the certificate is a Task, if its key has no later one.
func (b *Brief) NeedsRenewal(now time.Time) bool {
	return !b.Placeholder && now.After(b.Due) && now.Before(b.Ends.Add(expiredTaskAge))
}

// NamesCRL reports whether the certificate is known to have a CRL address.
func (b *Brief) NamesCRL() bool { return b.points != "" }

// LooksSelfSigned reports whether the certificate is issued under its own name, and names no other key than its own.
func (b *Brief) LooksSelfSigned() bool {
	if b.CA {
		return b.Issuer == b.CAName && (b.Authority == "" || b.KeyID == "" || b.Authority == b.KeyID)
	}
	return b.IssuerName != "" && b.IssuerName == b.Subject
}

// A Catalog holds the certificates that this node last read from a token, also those without a key. It is indexed by digest,
// so a stale catalog may be incomplete but is never wrong.
type Catalog map[string]*Brief

// Add adds a certificate.
func (c Catalog) Add(b *Brief) { c[b.SHA256[:model.CertDigestLength]] = b }

// Find returns the certificate with a SHA-256 or a digest of model.Certs, or nil.
func (c Catalog) Find(digest string) *Brief {
	return c[digest[:min(len(digest), model.CertDigestLength)]]
}

// Catalog returns the certificates of a slot. Callers must not change them.
func (i *Issuing) Catalog(slot string) Catalog {
	i.cacheMu.Lock()
	defer i.cacheMu.Unlock()
	return i.bySlot[slot].catalog
}

// Key returns the fingerprint of the key that the certificate is for; empty if that cannot be read.
func (s Signed) Key() string {
	if block, _ := pem.Decode([]byte(s.Chain)); block != nil {
		if b := briefOf(block.Bytes); b != nil {
			return b.Key
		}
	}
	return ""
}
