package pivcard

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"fmt"
	"math/big"
	"time"

	"github.com/keyferry/keyferry/internal/tlv"
)

// Algorithms.
const (
	rsa1024 = 0x06
	rsa2048 = 0x07
	rsa3072 = 0x05
	rsa4096 = 0x16
	p256    = 0x11
	p384    = 0x14
	edwards = 0xe0
)

var (
	rsaBits = map[byte]int{rsa1024: 1024, rsa2048: 2048, rsa3072: 3072, rsa4096: 4096}
	curves  = map[byte]elliptic.Curve{p256: elliptic.P256(), p384: elliptic.P384()}
)

// Policies for when a key needs the PIN or a touch.
const (
	tagPINPolicy = 0xaa
	pinNever     = 1
	pinOnce      = 2
	pinAlways    = 3
	touchNever   = 1
)

type key struct {
	algorithm byte
	private   crypto.Signer
	policy    byte
	imported  bool
}

// object returns the tag of the slot's certificate, or 0 if there is no such slot.
func (s Slot) object() int {
	if s >= 0x82 && s <= 0x95 {
		return 0x5fc10d + int(s-0x82)
	}
	return map[Slot]int{Authentication: 0x5fc105, Signature: 0x5fc10a, KeyManagement: 0x5fc10b, CardAuthentication: 0x5fc101}[s]
}

// supports reports whether the firmware has an algorithm.
func (c *Card) supports(algorithm byte) bool {
	switch algorithm {
	case rsa1024, rsa2048, p256, p384:
		return true
	case rsa3072, rsa4096, edwards:
		return c.firmware == Firmware57
	}
	return false
}

// put replaces the key in a slot without asking, as real cards do. The certificate stays.
func (c *Card) put(s Slot, k *key, policy []byte) {
	switch {
	case number(policy) != 0:
		k.policy = policy[0]
	case s == Signature:
		k.policy = pinAlways
	case s == CardAuthentication:
		k.policy = pinNever
	default:
		k.policy = pinOnce
	}
	c.keys[s] = k
}

func (c *Card) generate(a apdu) ([]byte, status) {
	f := fields(fields(a.data)[0xac])
	k := &key{algorithm: byte(number(f[0x80]))}
	var err error
	switch {
	case Slot(a.p2).object() == 0:
		return nil, wrongParameter
	case !c.supports(k.algorithm):
		return nil, wrongData
	case k.algorithm == edwards:
		_, k.private, err = ed25519.GenerateKey(rand.Reader)
	case curves[k.algorithm] != nil:
		k.private, err = ecdsa.GenerateKey(curves[k.algorithm], rand.Reader)
	default:
		k.private, err = rsa.GenerateKey(rand.Reader, rsaBits[k.algorithm])
	}
	if err != nil {
		return nil, wrongData
	}
	c.put(Slot(a.p2), k, f[tagPINPolicy])
	return tlv.Encode(0x7f49, k.public()), ok
}

func (c *Card) importKey(a apdu) status {
	f := fields(a.data)
	k := &key{algorithm: a.p1, imported: true}
	var err error
	switch {
	case Slot(a.p2).object() == 0 || !c.supports(k.algorithm):
		return wrongParameter
	case k.algorithm == edwards && len(f[7]) == ed25519.SeedSize:
		k.private = ed25519.NewKeyFromSeed(f[7])
	case curves[k.algorithm] != nil:
		k.private, err = ecdsa.ParseRawPrivateKey(curves[k.algorithm], f[6])
	default:
		k.private, err = rsaFromPrimes(new(big.Int).SetBytes(f[1]), new(big.Int).SetBytes(f[2]))
	}
	if err != nil {
		return wrongData
	}
	c.put(Slot(a.p2), k, f[tagPINPolicy])
	return ok
}

func rsaFromPrimes(p, q *big.Int) (*rsa.PrivateKey, error) {
	const e = 65537
	one := big.NewInt(1)
	order := new(big.Int).Mul(new(big.Int).Sub(p, one), new(big.Int).Sub(q, one))
	k := &rsa.PrivateKey{PublicKey: rsa.PublicKey{N: new(big.Int).Mul(p, q), E: e}, D: new(big.Int), Primes: []*big.Int{p, q}}
	k.D.ModInverse(big.NewInt(e), order)
	return k, k.Validate()
}

// deleteKey handles the move of a key to slot 0xff, which deletes it. Other moves are not emulated.
func (c *Card) deleteKey(a apdu) status {
	switch {
	case c.firmware != Firmware57 || a.p1 != 0xff:
		return notSupported
	case c.keys[Slot(a.p2)] == nil:
		return noReference
	}
	delete(c.keys, Slot(a.p2))
	return ok
}

// point returns nil for RSA.
func (k *key) point() (point []byte) {
	switch public := k.private.Public().(type) {
	case *ecdsa.PublicKey:
		point, _ = public.Bytes() // the key is valid
	case ed25519.PublicKey:
		point = public
	}
	return point
}

func (k *key) public() []byte {
	if public, isRSA := k.private.Public().(*rsa.PublicKey); isRSA {
		return append(tlv.Encode(0x81, public.N.Bytes()), tlv.Encode(0x82, big.NewInt(int64(public.E)).Bytes())...)
	}
	return tlv.Encode(0x86, k.point())
}

func (c *Card) useKey(a apdu) ([]byte, status) {
	k := c.keys[Slot(a.p2)]
	switch {
	case k == nil || k.algorithm != a.p1:
		return nil, wrongData
	case k.policy != pinNever && !c.verified, k.policy == pinAlways && !c.justVerified:
		return nil, notAllowed
	}
	f := fields(fields(a.data)[tagTemplate])
	result, err := k.apply(f[tagChallenge], f[tagPoint])
	if err != nil {
		return nil, wrongData
	}
	return tlv.Encode(tagTemplate, tlv.Encode(tagResponse, result)), ok
}

// apply agrees on a secret with a point, or else signs. With RSA the host pads, so signing and decrypting are the same.
func (k *key) apply(input, point []byte) ([]byte, error) {
	switch private := k.private.(type) {
	case *rsa.PrivateKey:
		n := new(big.Int).SetBytes(input)
		if len(input) != private.Size() || n.Cmp(private.N) >= 0 {
			return nil, rsa.ErrMessageTooLong
		}
		return n.Exp(n, private.D, private.N).FillBytes(make([]byte, len(input))), nil
	case *ecdsa.PrivateKey:
		if point == nil {
			return ecdsa.SignASN1(rand.Reader, private, input)
		}
		own, err := private.ECDH()
		if err != nil {
			return nil, err
		}
		other, err := own.Curve().NewPublicKey(point)
		if err != nil {
			return nil, err
		}
		return own.ECDH(other)
	}

	return k.private.Sign(rand.Reader, input, crypto.Hash(0))
}

func (c *Card) metadata(a apdu) ([]byte, status) {
	const tagAlgorithm, tagPolicy, tagOrigin, tagPublic, tagDefault, tagTries = 1, 2, 3, 4, 5, 6
	item := func(tag uint16, value ...byte) []byte { return tlv.Encode(tag, value) }
	bit := map[bool]byte{true: 1}
	ofCode := func(c code, usual string) []byte {
		return bytes.Join([][]byte{item(tagAlgorithm, 0xff), item(tagDefault, bit[bytes.Equal(c.value, padded(usual))]),
			item(tagTries, MaxTries, byte(c.tries))}, nil)
	}

	switch k := c.keys[Slot(a.p2)]; {
	case a.p2 == pinReference:
		return ofCode(c.pin, DefaultPIN), ok
	case a.p2 == pukReference:
		return ofCode(c.puk, DefaultPUK), ok
	case a.p2 == managementReference:
		return bytes.Join([][]byte{item(tagAlgorithm, tripleDES), item(tagPolicy, 0, touchNever),
			item(tagDefault, bit[bytes.Equal(c.management, unhex(ManagementKey))])}, nil), ok
	case k != nil:
		return bytes.Join([][]byte{item(tagAlgorithm, k.algorithm), item(tagPolicy, k.policy, c.rules.touchPolicy()),
			item(tagOrigin, 1+bit[k.imported]), tlv.Encode(tagPublic, k.public())}, nil), ok
	}

	return nil, noReference
}

const attesterName = "Emulated PIV Attestation"

// attest certifies a key that the card has generated. ykcs11 shows this certificate beside the stored one, with the same ID.
func (c *Card) attest(a apdu) ([]byte, status) {
	k := c.keys[Slot(a.p1)]
	if k == nil || k.imported {
		return nil, wrongData
	}
	policy := pkix.Extension{Id: asn1.ObjectIdentifier{1, 3, 6, 1, 4, 1, 41482, 3, 8}, Value: []byte{k.policy, touchNever}}
	der, err := c.certify(&x509.Certificate{ExtraExtensions: []pkix.Extension{policy}}, fmt.Sprintf("YubiKey PIV Attestation %x", a.p1), k.private.Public())
	if err != nil {
		return nil, wrongData
	}
	return der, ok
}

func (c *Card) certify(template *x509.Certificate, name string, public crypto.PublicKey) ([]byte, error) {
	template.Subject.CommonName = name
	template.NotBefore = time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)
	template.NotAfter = time.Date(2099, 1, 1, 0, 0, 0, 0, time.UTC)
	return x509.CreateCertificate(rand.Reader, template, &x509.Certificate{Subject: pkix.Name{CommonName: attesterName}}, public, c.attester)
}
