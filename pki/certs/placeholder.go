package certs

import (
	"crypto/x509"
	"math/big"
	"strings"
	"time"

	"golang.org/x/crypto/cryptobyte/asn1"
)

// Java finds a key on a token only if a certificate has its public key. A placeholder is a certificate that exists for that reason alone.
// Keyferry's own are unsigned (RFC 9925): they vouch for nothing, and need no signature from a key that may be unable to give one.

// unsigned is the algorithm of a certificate without a signature.
const unsigned OID = "1.3.6.1.5.5.7.6.36"

// NoEnd is the end of a certificate that does not expire (RFC 5280, section 4.1.2.5).
var NoEnd = time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)

// NewPlaceholder returns a placeholder for a public key, which is a SubjectPublicKeyInfo. It names itself as its issuer, so that no program
// looks for a chain.
func NewPlaceholder(subject Name, publicKey []byte, serial *big.Int, from time.Time) (*Certificate, error) {
	c := &Certificate{Version: 3, Serial: serial, Algorithm: algorithmID(unsigned), Issuer: subject, Subject: subject, NotBefore: from, NotAfter: NoEnd,
		PublicKey: publicKey, Extensions: Extensions{NewBasicConstraints(false, Unlimited)}}
	return Parse(encode(asn1.SEQUENCE, c.tbs(), c.Algorithm, encode(asn1.BIT_STRING, []byte{0})))
}

// IsPlaceholder is Certificate.IsPlaceholder for a certificate that crypto/x509 has read.
func IsPlaceholder(x *x509.Certificate) bool {
	c, err := Parse(x.Raw)
	return err == nil && c.IsPlaceholder()
}

// IsPlaceholder reports whether the certificate itself says that it only lets programs find a key: it is unsigned, or has a subject that a
// program reserves for its placeholders. Being self-signed is not enough, because servers use such certificates, as keytool creates them.
func (c *Certificate) IsPlaceholder() bool {
	isUnsigned := firstOID(c.Algorithm) == unsigned && len(c.Signature) == 0
	if !isUnsigned && !c.hasDummySubject() {
		return false
	}
	return c.SelfIssued() && !c.IsCA() && len(c.Extensions.Purposes()) == 0 && !c.Extensions.Has(AlternativeNames)
}

// hasDummySubject recognizes the placeholders of EJBCA and SignServer, in the way that SignServer does.
func (c *Certificate) hasDummySubject() bool {
	name := c.Subject.CommonName()
	place := c.Subject.Get(Locality)
	ofEJBCA := name == "Dummy certificate created by a CESeCore application" || (name == "some guy" && place == "around")
	ofSignServer := strings.HasPrefix(name, "Dummy cert for ") || place == "_SignServer_DUMMY_CERT_"
	return ofEJBCA || ofSignServer
}
