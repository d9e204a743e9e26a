package hsmcard

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	_ "crypto/sha1" // for hashes
	"crypto/x509"
	"errors"
	"math/big"
	"slices"

	"github.com/keyferry/keyferry/internal/tlv"
)

// certificate returns a card-verifiable certificate (BSI TR-03110) with a random signature, which OpenSC does not check.
func (c *Card) certificate(public ...[]byte) []byte {
	name := []byte(c.Serial + "00000")
	body := tlv.Encode(0x7f4e, tlv.Encode(0x5f29, []byte{0}), tlv.Encode(0x42, name), tlv.Encode(0x7f49, public...), tlv.Encode(0x5f20, name))
	return tlv.Encode(0x7f21, body, tlv.Encode(0x5f37, random(64)))
}

// generate returns the new public key as a certificate request. The caller stores that.
func (c *Card) generate(a command) ([]byte, status) {
	if c.missing > 0 {
		return nil, notAllowed
	}
	asked := tlv.Find(a.data, 0x7f49)
	key, public, err := newKey(asked)
	if err != nil {
		return nil, wrongData
	}
	if s := c.storeKey(a.p1, key); s != ok {
		return nil, s
	}
	request := c.certificate(tlv.Encode(0x06, tlv.Find(asked, 0x06)), public)
	return tlv.Encode(0x67, request, tlv.Encode(0x42, []byte(c.Serial+"00000")), tlv.Encode(0x5f37, random(64))), ok
}

func newKey(asked []byte) (key any, public []byte, err error) {
	if bits := number(tlv.Find(asked, 0x02)); bits != 0 {
		k, err := rsa.GenerateKey(rand.Reader, bits)
		if err != nil {
			return nil, nil, err
		}
		return k, append(tlv.Encode(0x81, k.N.Bytes()), tlv.Encode(0x82, []byte{1, 0, 1})...), nil
	}

	for _, curve := range []elliptic.Curve{elliptic.P256(), elliptic.P384(), elliptic.P521()} {
		if !bytes.Equal(tlv.Find(asked, 0x81), curve.Params().P.Bytes()) {
			continue
		}
		k, err := ecdsa.GenerateKey(curve, rand.Reader)
		if err != nil {
			return nil, nil, err
		}
		for tag := uint16(0x81); tag <= 0x85; tag++ { // the curve
			public = append(public, tlv.Encode(tag, tlv.Find(asked, tag))...)
		}
		point, err := k.PublicKey.Bytes()
		return k, slices.Concat(public, tlv.Encode(0x86, point), tlv.Encode(0x87, []byte{1})), err
	}

	return nil, nil, errors.ErrUnsupported
}

func (c *Card) storeKey(reference byte, key any) status {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil || reference == 0 {
		return wrongData
	}
	return c.store(keyFiles|uint16(reference), der)
}

// key returns nil for a free reference.
func (c *Card) key(reference byte) any {
	key, _ := x509.ParsePKCS8PrivateKey(c.files[keyFiles|uint16(reference)])
	return key
}

// The upper half of an algorithm. The lower half of those that sign is the hash that the card computes, if any.
const (
	rawRSA   = 0x20
	pkcs1    = 0x30
	pss      = 0x40
	rawECDSA = 0x70
	ecdh     = 0x80
)

var hashes = [16]crypto.Hash{1: crypto.SHA1, crypto.SHA224, crypto.SHA256, crypto.SHA384, crypto.SHA512}

// use signs, decrypts or agrees on a secret.
func (c *Card) use(a command) (result []byte, _ status) {
	algorithm := a.p2 & 0xf0
	hash := hashes[a.p2&0xf]
	data := a.data
	err := errors.ErrUnsupported

	if hash != 0 && algorithm != rawRSA {
		h := hash.New()
		h.Write(data)
		data = h.Sum(nil)
	}

	switch k := c.key(a.p1).(type) {
	case *rsa.PrivateKey:
		sized := slices.IndexFunc(hashes[:], func(h crypto.Hash) bool { return h != 0 && h.Size() == len(data) })
		switch {
		case algorithm == rawRSA && len(data) == k.Size():
			result = new(big.Int).Exp(new(big.Int).SetBytes(data), k.D, k.N).FillBytes(make([]byte, k.Size()))
			err = nil
		case algorithm == pkcs1:
			result, err = rsa.SignPKCS1v15(nil, k, hash, data)
		case algorithm == pss && sized > 0:
			result, err = rsa.SignPSS(rand.Reader, k, hashes[sized], data, &rsa.PSSOptions{SaltLength: len(data)})
		}
	case *ecdsa.PrivateKey:
		switch algorithm {
		case rawECDSA:
			result, err = ecdsa.SignASN1(rand.Reader, k, data)
		case ecdh:
			result, err = agree(k, data)
		}
	default:
		return nil, noReference
	}
	if err != nil {
		return nil, wrongData
	}
	return result, ok
}

// agree returns the shared point, with zeros for y.
func agree(k *ecdsa.PrivateKey, point []byte) ([]byte, error) {
	private, err := k.ECDH()
	if err != nil {
		return nil, err
	}
	public, err := private.Curve().NewPublicKey(point)
	if err != nil {
		return nil, err
	}
	x, err := private.ECDH(public)
	return slices.Concat([]byte{4}, x, make([]byte, len(x))), err
}
