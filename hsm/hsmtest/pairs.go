package hsmtest

import (
	"crypto"
	"crypto/ecdh"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"maps"
	"math/big"
	"testing"
	"time"

	"github.com/miekg/pkcs11"
)

// A Pair is a key pair that a test generates itself, so that it knows which halves belong together.
type Pair struct {
	Private interface{ Public() crypto.PublicKey }
	DER     string // SubjectPublicKeyInfo
}

func NewPair(t testing.TB, private interface{ Public() crypto.PublicKey }, err error) Pair {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.MarshalPKIXPublicKey(private.Public())
	if err != nil {
		t.Fatal(err)
	}
	return Pair{private, string(der)}
}

func NewECPair(t testing.TB, curve elliptic.Curve) Pair {
	t.Helper()
	key, err := ecdsa.GenerateKey(curve, rand.Reader)
	return NewPair(t, key, err)
}

// CKA_EC_PARAMS
var ecParams = map[string]string{"P-256": "\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07",
	"P-384": "\x06\x05\x2b\x81\x04\x00\x22", "P-521": "\x06\x05\x2b\x81\x04\x00\x23"}

const (
	edwards25519 = "\x13\x0cedwards25519"
	curve25519   = "\x13\x0acurve25519"
	keyEdwards   = 0x40 // CKK_EC_EDWARDS, which SoftHSM uses for both
)

// Halves returns the objects of a key pair, as a program would create them. The private key is readable, so tests can identify it.
func (p Pair) Halves(id, label string) (private, public Object) {
	private = Object{pkcs11.CKA_CLASS: Number(pkcs11.CKO_PRIVATE_KEY), pkcs11.CKA_ID: id, pkcs11.CKA_LABEL: label, pkcs11.CKA_PRIVATE: Flag(true),
		pkcs11.CKA_SENSITIVE: Flag(false), pkcs11.CKA_EXTRACTABLE: Flag(true), pkcs11.CKA_SIGN: Flag(true), pkcs11.CKA_DERIVE: Flag(false)}
	public = Object{pkcs11.CKA_CLASS: Number(pkcs11.CKO_PUBLIC_KEY), pkcs11.CKA_ID: id,
		pkcs11.CKA_LABEL: label, pkcs11.CKA_PRIVATE: Flag(false), pkcs11.CKA_VERIFY: Flag(true)}
	both := func(a uint, v string) {
		private[a] = v
		public[a] = v
	}

	octets := func(b []byte) string { der, _ := asn1.Marshal(b); return string(der) }
	switch key := p.Private.(type) {
	case *ecdsa.PrivateKey:
		d, _ := key.Bytes()
		point, _ := key.PublicKey.Bytes()
		both(pkcs11.CKA_KEY_TYPE, Number(pkcs11.CKK_EC))
		both(pkcs11.CKA_EC_PARAMS, ecParams[key.Params().Name])
		public[pkcs11.CKA_EC_POINT] = octets(point)
		private[pkcs11.CKA_VALUE] = string(d)
	case ed25519.PrivateKey:
		both(pkcs11.CKA_KEY_TYPE, Number(keyEdwards))
		both(pkcs11.CKA_EC_PARAMS, edwards25519)
		private[pkcs11.CKA_VALUE], public[pkcs11.CKA_EC_POINT] = string(key.Seed()), octets(key.Public().(ed25519.PublicKey))
	case *ecdh.PrivateKey: // X25519
		both(pkcs11.CKA_KEY_TYPE, Number(keyEdwards))
		both(pkcs11.CKA_EC_PARAMS, curve25519)
		private[pkcs11.CKA_VALUE], public[pkcs11.CKA_EC_POINT] = string(key.Bytes()), octets(key.PublicKey().Bytes())
		private[pkcs11.CKA_SIGN] = Flag(false)
		private[pkcs11.CKA_DERIVE] = Flag(true)
	case *rsa.PrivateKey:
		both(pkcs11.CKA_KEY_TYPE, Number(pkcs11.CKK_RSA))
		both(pkcs11.CKA_MODULUS, string(key.N.Bytes()))
		both(pkcs11.CKA_PUBLIC_EXPONENT, string(big.NewInt(int64(key.E)).Bytes()))
		for a, n := range map[uint]*big.Int{pkcs11.CKA_PRIVATE_EXPONENT: key.D, pkcs11.CKA_PRIME_1: key.Primes[0], pkcs11.CKA_PRIME_2: key.Primes[1],
			pkcs11.CKA_EXPONENT_1: key.Precomputed.Dp, pkcs11.CKA_EXPONENT_2: key.Precomputed.Dq, pkcs11.CKA_COEFFICIENT: key.Precomputed.Qinv} {
			private[a] = string(n.Bytes())
		}
	}

	return private, public
}

// Certificate returns a new certificate for the pair's public key, with a unique serial number.
func (p Pair) Certificate(t testing.TB, id, label string) Object {
	t.Helper()
	serial, err := rand.Int(rand.Reader, big.NewInt(1<<60))
	if err != nil {
		t.Fatal(err)
	}
	c := &x509.Certificate{SerialNumber: serial, Subject: pkix.Name{CommonName: "test"}, NotBefore: time.Now(), NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, c, c, p.Private.Public(), p.Private.(crypto.Signer))
	if err != nil {
		t.Fatal(err)
	}
	return Object{pkcs11.CKA_CLASS: Number(pkcs11.CKO_CERTIFICATE), pkcs11.CKA_CERTIFICATE_TYPE: Number(0), pkcs11.CKA_PRIVATE: Flag(false),
		pkcs11.CKA_ID: id, pkcs11.CKA_LABEL: label, pkcs11.CKA_SUBJECT: "0\x00", pkcs11.CKA_VALUE: string(der)}
}

// With returns a copy with other attributes. Each value is a bool, a string, or nil to remove the attribute.
func (o Object) With(attributes ...any) Object {
	o = maps.Clone(o)
	for i := 0; i < len(attributes); i += 2 {
		a := uint(attributes[i].(int))
		switch v := attributes[i+1].(type) {
		case bool:
			o[a] = Flag(v)
		case string:
			o[a] = v
		case nil:
			delete(o, a)
		}
	}
	return o
}
