package certs

import (
	"fmt"

	"github.com/keyferry/keyferry/pki/pubkey"
)

// minCertifiedBits is the size of the smallest RSA key that gets a new certificate (NIST SP 800-131A).
const minCertifiedBits = 2048

// Weakness says why a key is too weak for a new certificate, as in "an RSA key of 1024 bits", or returns "". publicKey is a
// SubjectPublicKeyInfo. A key whose strength is not known counts as weak.
func Weakness(publicKey []byte) string {
	algorithm, _ := first(publicKey)
	switch firstOID(algorithm) {
	case keyDSA:
		return "a DSA key"
	case keyEd448:
		return ""
	}

	key, err := pubkey.OfInfo(publicKey)
	switch {
	case err != nil:
		return "a key of unknown strength"
	case key.Type == pubkey.RSA && key.Bits < minCertifiedBits:
		return fmt.Sprintf("an RSA key of %d bits", key.Bits)
	case key.Curve == "P-224":
		return "a key on the curve P-224"
	}
	return ""
}

// HasExplicitCurve reports whether an EC key spells out its curve instead of naming it, which RFC 5480 forbids in certificates.
func HasExplicitCurve(publicKey []byte) bool {
	algorithm, _ := first(publicKey)
	kind, parameters := splitAlgorithm(algorithm)
	var curve OID
	return kind == keyEC && !readOID(&parameters, &curve)
}
