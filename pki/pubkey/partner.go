package pubkey

import (
	"bytes"
	"crypto/ecdh"
	"crypto/rand"
	"math/big"
)

// A Partner is a temporary key for identifying a private key by key agreement. It protects nothing, and must have no other use.
type Partner struct {
	curve  string
	secret []byte
	x      *ecdh.PrivateKey // on Curve25519
}

// NewPartner creates a key on a curve, or of the type X25519. It returns nil for an unknown name.
func NewPartner(curve string) *Partner {
	if curve == X25519 {
		key, err := ecdh.X25519().GenerateKey(rand.Reader)
		if err != nil {
			return nil
		}
		return &Partner{x: key}
	}

	c, known := curves[curve]
	if !known {
		return nil
	}

	n, err := rand.Int(rand.Reader, new(big.Int).Sub(c.Params().N, big.NewInt(1)))
	if err != nil {
		return nil
	}
	return &Partner{curve: curve, secret: n.Add(n, big.NewInt(1)).Bytes()}
}

// Point returns the public half, as CKM_ECDH1_DERIVE takes it.
func (p *Partner) Point() []byte {
	if p.x != nil {
		return p.x.PublicKey().Bytes()
	}
	c := curves[p.curve]
	x, y := c.ScalarBaseMult(p.secret)
	size := (c.Params().BitSize + 7) / 8
	return append(append([]byte{4}, x.FillBytes(make([]byte, size))...), y.FillBytes(make([]byte, size))...)
}

// Secret returns the shared secret with the public key k, without leading zeros: modules differ in those.
func (p *Partner) Secret(k *Key) []byte {
	var secret []byte
	switch {
	case p.x != nil && k.Type == X25519:
		if other, err := ecdh.X25519().NewPublicKey(k.point); err == nil {
			secret, _ = p.x.ECDH(other) // none with a point of small order
		}
	case k.Type == EC && k.Curve == p.curve:
		half := 1 + len(k.point)/2
		x, _ := curves[p.curve].ScalarMult(new(big.Int).SetBytes(k.point[1:half]), new(big.Int).SetBytes(k.point[half:]), p.secret)
		secret = x.Bytes()
	}
	return Trim(secret)
}

// Trim removes the leading zeros of a secret.
func Trim(secret []byte) []byte { return bytes.TrimLeft(secret, "\x00") }
