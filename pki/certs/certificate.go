// Package certs reads, checks and builds X.509 certificates and requests (RFC 5280, RFC 2986) without changing their bytes.
//
// A renewal has to reproduce names and extensions exactly, and existing CAs have certificates that crypto/x509 refuses:
// other curves, negative serial numbers, strings of the wrong type. So the parts stay in DER and are decoded on demand.
package certs

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"math/big"
	"time"

	"golang.org/x/crypto/cryptobyte"
	"golang.org/x/crypto/cryptobyte/asn1"
)

// A Certificate is an X.509 certificate. One that is not signed yet has no Raw, TBS and Signature.
type Certificate struct {
	Raw       []byte
	TBS       []byte // what the issuer signed
	Algorithm []byte // AlgorithmIdentifier of the signature
	Signature []byte

	Version             int // 1 to 3
	Serial              *big.Int
	Issuer, Subject     Name
	NotBefore, NotAfter time.Time
	PublicKey           []byte // SubjectPublicKeyInfo
	UniqueIDs           []byte // the obsolete identifiers of version 2, as they were encoded
	Extensions          Extensions
}

var errMalformed = errors.New("not a certificate in DER")

// tagged returns the tag [n] of an explicit or constructed value.
func tagged(n int) asn1.Tag { return asn1.Tag(n).ContextSpecific().Constructed() }

// Parse reads a certificate in DER. The result refers to der.
func Parse(der []byte) (*Certificate, error) {
	c := &Certificate{Raw: der}
	var ok bool
	if c.TBS, c.Algorithm, c.Signature, ok = readSigned(der); !ok {
		return nil, errMalformed
	}

	var serial, algorithm, validity, extensions cryptobyte.String
	tbs := contents(c.TBS)
	if !tbs.ReadOptionalASN1Integer(&c.Version, tagged(0), 0) || c.Version < 0 || c.Version > 2 ||
		!tbs.ReadASN1(&serial, asn1.INTEGER) || !tbs.ReadASN1Element(&algorithm, asn1.SEQUENCE) ||
		!readName(&tbs, &c.Issuer) ||
		!tbs.ReadASN1(&validity, asn1.SEQUENCE) || !readTime(&validity, &c.NotBefore) || !readTime(&validity, &c.NotAfter) ||
		!readName(&tbs, &c.Subject) ||
		!tbs.ReadASN1Element((*cryptobyte.String)(&c.PublicKey), asn1.SEQUENCE) {
		return nil, errMalformed
	}

	c.Version++
	c.Serial = integer(serial)
	rest := tbs
	if !tbs.SkipOptionalASN1(asn1.Tag(1).ContextSpecific()) || !tbs.SkipOptionalASN1(asn1.Tag(2).ContextSpecific()) {
		return nil, errMalformed
	}

	c.UniqueIDs = rest[:len(rest)-len(tbs)]
	if !tbs.ReadOptionalASN1(&extensions, &ok, tagged(3)) || !tbs.Empty() || (ok && !readExtensions(&extensions, &c.Extensions)) {
		return nil, errMalformed
	}
	return c, nil
}

// readSigned splits a certificate or a request into its three parts.
func readSigned(der []byte) (signed, algorithm, signature []byte, ok bool) {
	in := cryptobyte.String(der)
	var whole, bits cryptobyte.String
	ok = in.ReadASN1(&whole, asn1.SEQUENCE) && in.Empty() &&
		whole.ReadASN1Element((*cryptobyte.String)(&signed), asn1.SEQUENCE) &&
		whole.ReadASN1Element((*cryptobyte.String)(&algorithm), asn1.SEQUENCE) &&
		whole.ReadASN1(&bits, asn1.BIT_STRING) && bits.Skip(1) && whole.Empty()
	return signed, algorithm, bits, ok
}

// contents returns the contents of a DER value, or nothing if it is malformed.
func contents(der []byte) (inner cryptobyte.String) {
	in := cryptobyte.String(der)
	in.ReadAnyASN1(&inner, new(asn1.Tag))
	return inner
}

// elements splits the contents of a SEQUENCE or SET into its values.
func elements(in cryptobyte.String) (list [][]byte, ok bool) {
	for !in.Empty() {
		var e cryptobyte.String
		if !in.ReadAnyASN1Element(&e, new(asn1.Tag)) {
			return nil, false
		}
		list = append(list, e)
	}
	return list, true
}

// encode returns the DER value with a tag and these contents.
func encode(tag asn1.Tag, parts ...[]byte) []byte {
	var b cryptobyte.Builder
	b.AddASN1(tag, func(b *cryptobyte.Builder) {
		for _, p := range parts {
			b.AddBytes(p)
		}
	})
	return b.BytesOrPanic() // only a tag above 30 fails, and cryptobyte reads none
}

// integer decodes two's complement, also with the needless leading bytes that old CAs wrote.
func integer(b []byte) *big.Int {
	n := new(big.Int).SetBytes(b)
	if len(b) > 0 && b[0]&0x80 != 0 {
		n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(8*len(b))))
	}
	return n
}

func readTime(in *cryptobyte.String, t *time.Time) bool {
	ok := (in.PeekASN1Tag(asn1.UTCTime) && in.ReadASN1UTCTime(t)) || (in.PeekASN1Tag(asn1.GeneralizedTime) && in.ReadASN1GeneralizedTime(t))
	*t = t.UTC()
	return ok
}

// SelfIssued reports whether subject and issuer are the same name. That does not make the certificate self-signed.
func (c *Certificate) SelfIssued() bool { return c.Subject.Equal(c.Issuer) }

// IsCA reports whether the certificate is that of a CA. Like OpenSSL, it accepts the two kinds of roots that predate basic constraints.
func (c *Certificate) IsCA() bool {
	if ca, _, present := c.Extensions.basicConstraints(); present {
		return ca
	}
	usage, _ := c.Extensions.KeyUsage()
	return c.SelfIssued() && (c.Version == 1 || usage&CertSign != 0)
}

// OldRoot reports whether the certificate counts as a CA only because it lacks basic constraints, as self-signed server certificates can.
func (c *Certificate) OldRoot() bool { return c.IsCA() && !c.Extensions.Has(BasicConstraints) }

// SHA256 returns the certificate's fingerprint in hexadecimal.
func (c *Certificate) SHA256() string {
	sum := sha256.Sum256(c.Raw)
	return hex.EncodeToString(sum[:])
}

// PEM returns the certificate as text.
func (c *Certificate) PEM() string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw}))
}
