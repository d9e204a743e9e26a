package hsmcard

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/subtle"
	"crypto/x509"
	"math/big"
	"slices"

	"github.com/keyferry/keyferry/internal/tlv"
)

// share imports a share of the DKEK, if the command has one, and returns its state.
func (c *Card) share(a command) ([]byte, status) {
	switch {
	case c.shares == 0:
		return nil, notSupported
	case a.p2 != 0:
		return nil, wrongParameter
	case len(a.data) == 0:
	case len(a.data) != len(c.dkek) || c.missing == 0:
		return nil, notAllowed
	default:
		subtle.XORBytes(c.dkek[:], c.dkek[:], a.data)
		c.missing--
	}
	return append([]byte{c.shares, c.missing}, c.checkValue()...), ok
}

func (c *Card) checkValue() []byte {
	sum := sha256.Sum256(c.dkek[:])
	return sum[:8:8]
}

func (c *Card) cipher() cipher.AEAD {
	block, _ := aes.NewCipher(c.dkek[:]) // neither fails with 32 bytes
	gcm, _ := cipher.NewGCMWithRandomNonce(block)
	return gcm
}

// wrap returns a blob that begins with the DKEK's check value, like a real one. That of an RSA key also has a realistic size.
func (c *Card) wrap(a command) ([]byte, status) {
	key := c.key(a.p1)
	plain := c.files[keyFiles|uint16(a.p1)]
	switch {
	case c.shares == 0:
		return nil, notSupported
	case a.p2 != 0x92:
		return nil, wrongParameter
	case key == nil:
		return nil, noReference
	}

	if k, is := key.(*rsa.PrivateKey); is {
		plain = slices.Concat(tlv.Encode(1, k.N.Bytes()), tlv.Encode(2, k.D.Bytes()), tlv.Encode(3, k.Primes[0].Bytes()))
	}
	return c.cipher().Seal(c.checkValue(), nil, plain, nil), ok
}

func (c *Card) unwrap(a command) ([]byte, status) {
	if len(a.data) == 0 {
		a.data = c.files[bufferFile]
		delete(c.files, bufferFile)
	}

	sealed, ours := bytes.CutPrefix(a.data, c.checkValue())
	plain, err := c.cipher().Open(nil, nil, sealed, nil)
	switch {
	case c.shares == 0:
		return nil, notSupported
	case a.p2 != 0x93:
		return nil, wrongParameter
	case !ours || c.missing > 0:
		return nil, noReference
	case err != nil:
		return nil, wrongData
	}

	key, err := x509.ParsePKCS8PrivateKey(plain)
	if err != nil {
		part := func(tag uint16) *big.Int { return new(big.Int).SetBytes(tlv.Find(plain, tag)) }
		n := part(1)
		p := part(3)
		key = &rsa.PrivateKey{PublicKey: rsa.PublicKey{N: n, E: 65537}, D: part(2), Primes: []*big.Int{p, new(big.Int).Div(n, p)}}
	}
	return nil, c.storeKey(a.p1, key)
}
