package pubkey

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509"
	"encoding/asn1"
	"math/big"
	"slices"
	"testing"
	"time"
)

// On every curve: of the two keys that are computed from a signature one has signed, and both verify it.
func TestSigners(t *testing.T) {
	short := sha256.Sum256([]byte("a message"))
	long := sha512.Sum512([]byte("a message"))
	for _, name := range Curves() {
		key, own := made(t, name)
		for _, digest := range [][]byte{short[:], long[:]} {
			signature := signed(t, key, digest)
			signers := Signers(name, digest, signature)
			if len(signers) != 2 || !slices.ContainsFunc(signers, func(k *Key) bool { return bytes.Equal(k.DER(), own.DER()) }) {
				t.Errorf("%s, digest of %d bytes: the signer is not among %d keys", name, len(digest), len(signers))
			}

			for _, k := range signers {
				if !k.VerifyDigest(digest, signature) {
					t.Errorf("%s, digest of %d bytes: a computed key does not verify the signature", name, len(digest))
				}
			}

			half := len(signature) / 2
			for _, bad := range [][]byte{
				nil, {1}, signature[1:], make([]byte, 2*half), bytes.Repeat([]byte{0xff}, 2*half), append(make([]byte, half), signature[half:]...),
			} {
				for _, k := range Signers(name, digest, bad) {
					if bytes.Equal(k.DER(), own.DER()) {
						t.Errorf("%s: the key has signed %x", name, bad)
					}
				}
			}
		}
	}

	if Signers("secp256k1", make([]byte, 32), bytes.Repeat([]byte{1}, 64)) != nil {
		t.Error("a signer of no message")
	}
	if Signers("none", short[:], make([]byte, 64)) != nil {
		t.Error("a signer on a curve that there is not")
	}
}

// On every curve and with X25519 both sides agree on the same secret, and on another one with another key.
func TestPartner(t *testing.T) {
	for _, name := range append(Curves(), X25519) {
		one := NewPartner(name)
		other := NewPartner(name)
		third := NewPartner(name)
		public := func(p *Partner) *Key {
			k, err := NewEC(Params(name), p.Point())
			if name == X25519 {
				k, err = newOctets(X25519, p.Point())
			}
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			return k
		}

		secret := one.Secret(public(other))
		if len(secret) == 0 || !bytes.Equal(secret, other.Secret(public(one))) || bytes.Equal(secret, third.Secret(public(one))) {
			t.Errorf("%s: the secrets are not as they should be", name)
		}
	}

	if NewPartner("none") != nil {
		t.Error("a partner on a curve that there is not")
	}
}

// The public key of a certificate is the same in each form that it may have there.
func TestOfCertificate(t *testing.T) {
	for _, name := range []string{"P-224", "P-256", "P-384", "P-521"} {
		key, own := made(t, name)
		c := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now()}
		der, err := x509.CreateCertificate(rand.Reader, c, c, key.Public(), key)
		if err != nil {
			t.Fatal(err)
		}

		compressed := append([]byte{2 + own.point[len(own.point)-1]&1}, own.point[1:1+len(own.point)/2]...)
		for what, public := range map[string]spki{
			"as usual":   {Algorithm: algorithm(oidEC, Params(name)), Key: asn1.BitString{Bytes: own.point, BitLength: 8 * len(own.point)}},
			"compressed": {Algorithm: algorithm(oidEC, Params(name)), Key: asn1.BitString{Bytes: compressed, BitLength: 8 * len(compressed)}},
		} {
			other, err := asn1.Marshal(public)
			if err != nil {
				t.Fatal(err)
			}
			if what == "as usual" && !bytes.Contains(der, other) {
				t.Fatalf("%s: the certificate has its key in a form that this test does not know", name)
			}
			if k, err := OfCertificate(around(t, other)); err != nil || !bytes.Equal(k.DER(), own.DER()) {
				t.Errorf("%s, %s: %v", name, what, err)
			}
		}

		if k, err := OfCertificate(der); err != nil || !bytes.Equal(k.DER(), own.DER()) {
			t.Errorf("%s: %v", name, err)
		}

		for n := range len(der) {
			OfCertificate(der[:n]) // must not panic
		}
	}

	numbers, _ := asn1.Marshal(rsaNumbers{big.NewInt(1<<40 + 1), big.NewInt(65537)})
	plain, _ := NewRSA(big.NewInt(1<<40+1).Bytes(), []byte{1, 0, 1})
	pss, err := asn1.Marshal(spki{Algorithm: algorithm(oidPSS, nil), Key: asn1.BitString{Bytes: numbers, BitLength: 8 * len(numbers)}})
	if err != nil {
		t.Fatal(err)
	}
	if k, err := OfCertificate(around(t, pss)); err != nil || !bytes.Equal(k.DER(), plain.DER()) {
		t.Errorf("RSA-PSS: %v", err)
	}
}

func made(t *testing.T, curve string) (*ecdsa.PrivateKey, *Key) {
	t.Helper()
	key, err := ecdsa.GenerateKey(curves[curve].Curve, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	size := (key.Params().BitSize + 7) / 8
	public, err := NewEC(Params(curve), append(append([]byte{4}, key.X.FillBytes(make([]byte, size))...), key.Y.FillBytes(make([]byte, size))...))
	if err != nil {
		t.Fatal(err)
	}
	return key, public
}

func signed(t *testing.T, key *ecdsa.PrivateKey, digest []byte) []byte {
	t.Helper()
	r, s, err := ecdsa.Sign(rand.Reader, key, digest)
	if err != nil {
		t.Fatal(err)
	}
	size := (key.Params().N.BitLen() + 7) / 8
	return append(r.FillBytes(make([]byte, size)), s.FillBytes(make([]byte, size))...)
}

func algorithm(oid asn1.ObjectIdentifier, params []byte) (a struct {
	OID    asn1.ObjectIdentifier
	Params asn1.RawValue `asn1:"optional"`
}) {
	a.OID = oid
	a.Params.FullBytes = params
	return a
}

// around is a certificate with a public key and a negative serial number, which crypto/x509 refuses.
func around(t *testing.T, public []byte) []byte {
	t.Helper()
	empty := asn1.RawValue{FullBytes: []byte{0x30, 0}}
	der, err := asn1.Marshal(struct{ TBS any }{struct {
		Serial                               int
		Algorithm, Issuer, Validity, Subject asn1.RawValue
		Public                               asn1.RawValue
	}{-5, empty, empty, empty, empty, asn1.RawValue{FullBytes: public}}})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := x509.ParseCertificate(der); err == nil {
		t.Fatal("crypto/x509 takes it")
	}
	return der
}

func BenchmarkSigners(b *testing.B) {
	for _, name := range Curves() {
		b.Run(name, func(b *testing.B) {
			key, _ := ecdsa.GenerateKey(curves[name].Curve, rand.Reader)
			r, s, _ := ecdsa.Sign(rand.Reader, key, make([]byte, 32))
			size := (key.Params().N.BitLen() + 7) / 8
			signature := append(r.FillBytes(make([]byte, size)), s.FillBytes(make([]byte, size))...)
			for b.Loop() {
				Signers(name, bytes.Repeat([]byte{1}, 32), signature)
			}
		})
	}
}
