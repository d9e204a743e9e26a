// Package pubkey handles the public keys that HSMs hold: it reads them from the attributes of PKCS#11 objects and from
// certificates, gives each one encoding, and verifies their signatures. Beyond what crypto/x509 supports, it has
// P-224, secp256k1 and Brainpool curves, explicit curve parameters, RSA keys with large exponents, and ML-DSA.
package pubkey

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/ed25519"
	"encoding/asn1"
	"errors"
	"fmt"
	"math/big"
)

// Types of keys.
const (
	RSA     = "RSA"
	EC      = "EC"
	Ed25519 = "Ed25519"
	X25519  = "X25519" // agrees on secrets, and signs nothing
)

// A Key is a public key.
type Key struct {
	Type  string
	Bits  int    // of an RSA modulus
	Curve string // of an EC key: see Curves

	modulus, exponent *big.Int // RSA
	ec                *ecdsa.PublicKey
	point             []byte // the encoding of all but RSA keys
}

// spki is a SubjectPublicKeyInfo (RFC 5280, section 4.1).
type spki struct {
	Algorithm struct {
		OID    asn1.ObjectIdentifier
		Params asn1.RawValue `asn1:"optional"`
	}
	Key asn1.BitString
}

var (
	oidRSA     = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 1, 1}
	oidEC      = asn1.ObjectIdentifier{1, 2, 840, 10045, 2, 1}
	oidX25519  = asn1.ObjectIdentifier{1, 3, 101, 110}
	oidEd25519 = asn1.ObjectIdentifier{1, 3, 101, 112}
)

type rsaNumbers struct{ N, E *big.Int }

// ErrForm means that a public key is not in its canonical encoding. A second encoding would give one key two fingerprints.
var ErrForm = errors.New("the public key is not in its canonical DER form")

// Parse reads a SubjectPublicKeyInfo.
func Parse(der []byte) (*Key, error) {
	var s spki
	if rest, err := asn1.Unmarshal(der, &s); err != nil || len(rest) > 0 {
		return nil, fmt.Errorf("not a SubjectPublicKeyInfo in DER")
	}

	var k *Key
	var err error
	switch oid := s.Algorithm.OID; {
	case oid.Equal(oidRSA):
		var n rsaNumbers
		if rest, err := asn1.Unmarshal(s.Key.Bytes, &n); err != nil || len(rest) > 0 {
			return nil, errors.New("not an RSA public key in DER")
		}
		k, err = newRSA(n.N, n.E)
	case oid.Equal(oidEC):
		k, err = NewEC(s.Algorithm.Params.FullBytes, s.Key.Bytes)
	case oid.Equal(oidEd25519):
		k, err = newOctets(Ed25519, s.Key.Bytes)
	case oid.Equal(oidX25519):
		k, err = newOctets(X25519, s.Key.Bytes)
	case MLDSAOf(oid.String()) != "":
		k, err = NewMLDSA(MLDSAOf(oid.String()), s.Key.Bytes)
	default:
		return nil, fmt.Errorf("a public key of an unknown kind (%s)", oid)
	}
	if err != nil {
		return nil, err
	}

	if !bytes.Equal(k.DER(), der) {
		return nil, ErrForm
	}
	return k, nil
}

// NewRSA creates a key from CKA_MODULUS and CKA_PUBLIC_EXPONENT.
func NewRSA(modulus, exponent []byte) (*Key, error) {
	return newRSA(new(big.Int).SetBytes(modulus), new(big.Int).SetBytes(exponent))
}

func newRSA(n, e *big.Int) (*Key, error) {
	if n.Sign() <= 0 || e.Sign() <= 0 || e.Cmp(n) >= 0 {
		return nil, errors.New("not the numbers of an RSA key")
	}
	return &Key{Type: RSA, Bits: n.BitLen(), modulus: n, exponent: e}, nil
}

// newOctets creates an Ed25519 or X25519 key from its 32 bytes.
func newOctets(typ string, point []byte) (*Key, error) {
	if len(point) != ed25519.PublicKeySize {
		return nil, fmt.Errorf("an %s key of %d bytes", typ, len(point))
	}
	return &Key{Type: typ, point: bytes.Clone(point)}, nil
}

// DER returns the key as a canonical SubjectPublicKeyInfo.
func (k *Key) DER() []byte {
	var s spki
	content := k.point
	switch k.Type {
	case RSA:
		s.Algorithm.OID = oidRSA
		s.Algorithm.Params = asn1.NullRawValue
		content, _ = asn1.Marshal(rsaNumbers{k.modulus, k.exponent}) // two positive numbers always marshal
	case EC:
		s.Algorithm.OID = oidEC
		s.Algorithm.Params = asn1.RawValue{FullBytes: curves[k.Curve].oid}
	case Ed25519:
		s.Algorithm.OID = oidEd25519
	case X25519:
		s.Algorithm.OID = oidX25519
	default:
		s.Algorithm.OID = mldsaSets[k.Type].oid
	}

	s.Key = asn1.BitString{Bytes: content, BitLength: 8 * len(content)}
	der, _ := asn1.Marshal(s)
	return der
}

// Numbers returns the modulus and the exponent of an RSA key, as in PKCS#11 objects.
func (k *Key) Numbers() (modulus, exponent []byte) { return k.modulus.Bytes(), k.exponent.Bytes() }

// Point returns the encoded point of a key on a curve, or the value of an ML-DSA key.
func (k *Key) Point() []byte { return k.point }

// LargeExponent reports whether an RSA key has an exponent that crypto/rsa refuses.
func (k *Key) LargeExponent() bool { return k.exponent != nil && k.exponent.BitLen() > 31 }
