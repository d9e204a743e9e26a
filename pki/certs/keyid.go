package certs

import (
	"crypto/sha1"
	"crypto/sha256"
	"encoding/hex"
)

// KeyIDOf computes a key identifier by the first method of RFC 7093.
func KeyIDOf(publicKey []byte) []byte {
	sum := sha256.Sum256(keyBits(publicKey))
	return sum[:20]
}

// SHA1KeyIDOf computes a key identifier by the first method of RFC 5280, as most other programs do.
func SHA1KeyIDOf(publicKey []byte) []byte {
	sum := sha1.Sum(keyBits(publicKey))
	return sum[:]
}

func keyBits(publicKey []byte) []byte {
	_, rest := first(publicKey)
	bits := contents(rest)
	bits.Skip(1)
	return bits
}

// ShortDigest returns 16 hexadecimal digits that stand for a value of any length, such as a key identifier. It is empty for no value.
func ShortDigest(value []byte) string {
	if len(value) == 0 {
		return ""
	}
	sum := sha256.Sum256(value)
	return hex.EncodeToString(sum[:8])
}

// IssuerKeyID returns the key identifier of the issuer, or nil if the certificate does not show it.
func (c *Certificate) IssuerKeyID() []byte {
	id := c.Extensions.Authority().KeyID
	if len(id) == 0 && c.SelfIssued() && c.SelfSigned() { // roots often have no authority key identifier
		return c.Extensions.KeyID()
	}
	return id
}
