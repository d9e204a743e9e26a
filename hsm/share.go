package hsm

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdh"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/binary"
	"errors"
	"fmt"
)

// This file has the holder's side of a share, which needs no HSM: it uses a smart card, or a key derived from the recovery code.

type (
	// Ask is a request to the holder of a share.
	Ask struct {
		Public   []byte // of the backup key
		Share    int
		Check    []byte
		Holders  []Holder
		Receiver []byte // P-521 point of the HSM that asks
		About    []byte // the purpose: a share that is given for one purpose opens for no other
	}
	// Given is a share, wrapped for that HSM.
	Given struct {
		Ephemeral []byte // P-521 point
		Wrapped   []byte // RFC 5649
	}
)

const (
	shareSize    = 32
	wrappedShare = shareSize + 8
)

// Give opens the share with the holder's key, compares its check value, and wraps it for the HSM that asks.
func (a Ask) Give(key ecdh.KeyExchanger) (Given, error) {
	point := key.PublicKey().Bytes()
	for _, h := range a.Holders {
		if subtle.ConstantTimeCompare(h.Point, point) == 1 {
			return a.give(key, h)
		}
	}
	return Given{}, &Error{Code: WrongHolder, Object: fmt.Sprintf("share %d of the backup key", a.Share+1)}
}

func (a Ask) give(key ecdh.KeyExchanger, h Holder) (g Given, err error) {
	broken := func(detail string) (Given, error) {
		return Given{}, &Error{Code: BadWrapped, Object: fmt.Sprintf("share %d of the backup key", a.Share+1), Detail: detail}
	}

	with, err := key.Curve().NewPublicKey(h.Ephemeral)
	if err != nil {
		return broken("the key that it was locked with is no point on its holder's curve")
	}

	agreed, err := key.ECDH(with)
	if err != nil {
		return g, err
	}
	defer clear(agreed)

	kek := SubKey(agreed, HolderContext(a.Public, a.Share, h))
	defer clear(kek)
	share := UnwrapKWP(kek, h.Wrapped)
	defer clear(share)

	if len(share) != shareSize {
		return broken("its holder's key does not open it: it was changed")
	}
	if subtle.ConstantTimeCompare(CheckOf(share), a.Check) != 1 {
		return broken("it has another check value")
	}

	to, err := ecdh.P521().NewPublicKey(a.Receiver)
	if err != nil {
		return g, &Error{Code: BadInput, Detail: "the HSM that asks has no point on P-521"}
	}

	ours, err := ecdh.P521().GenerateKey(rand.Reader)
	if err != nil {
		return g, err
	}

	shared, err := ours.ECDH(to)
	if err != nil {
		return g, err
	}
	defer clear(shared)

	g.Ephemeral = ours.PublicKey().Bytes()
	g.Wrapped = wrapShare(SubKey(shared, GivenContext(a.Public, a.Share, a.Receiver, g.Ephemeral, a.About)), share)
	return g, nil
}

// Contexts bind each derived key to its one use.

// HolderContext returns the context of the key that wraps a share for a holder.
func HolderContext(public []byte, share int, h Holder) []byte {
	return lockContext("holder", public, []byte{byte(share)}, h.Point, h.Ephemeral)
}

// GivenContext returns the context of the key that wraps a share for an HSM.
func GivenContext(public []byte, share int, receiver, ephemeral, about []byte) []byte {
	return lockContext("given", public, []byte{byte(share)}, receiver, ephemeral, about)
}

// BoxContext returns the context of the key for one layer of a box.
func BoxContext(public []byte, group []int, layer int) []byte {
	var shares []byte
	for _, i := range group {
		shares = append(shares, byte(i))
	}
	return lockContext("box", public, shares, []byte{byte(layer)})
}

// CheckContext returns the context of the key that computes a check value.
func CheckContext() []byte { return lockContext("check") }

func lockContext(use string, parts ...[]byte) []byte {
	h := sha256.New()
	for _, p := range append([][]byte{[]byte("keyferry backup key/1"), []byte(use)}, parts...) {
		h.Write(binary.BigEndian.AppendUint32(nil, uint32(len(p))))
		h.Write(p)
	}
	return h.Sum(nil)
}

// PointOn reads an uncompressed point on P-256, P-384 or P-521.
func PointOn(b []byte) (*ecdh.PublicKey, error) {
	curve, ok := map[int]ecdh.Curve{65: ecdh.P256(), 97: ecdh.P384(), 133: ecdh.P521()}[len(b)]
	if !ok {
		return nil, errors.New("not an uncompressed point on P-256, P-384 or P-521")
	}
	return curve.NewPublicKey(b)
}

// SubKey derives a key for one use from the last 32 bytes of another, as tokens do with CKM_AES_CBC_ENCRYPT_DATA.
func SubKey(key, context []byte) []byte {
	block, err := aes.NewCipher(key[len(key)-shareSize:])
	if err != nil {
		panic(err) // 32 bytes are always a valid key
	}
	out := make([]byte, shareSize)
	cipher.NewCBCEncrypter(block, make([]byte, aes.BlockSize)).CryptBlocks(out, context)
	return out
}

// CheckOf returns the check value of a key: a block of zeros, encrypted under a key that is derived from it.
func CheckOf(key []byte) []byte {
	sub := SubKey(key, CheckContext())
	defer clear(sub)
	block, err := aes.NewCipher(sub)
	if err != nil {
		panic(err)
	}
	out := make([]byte, aes.BlockSize)
	block.Encrypt(out, out)
	return out
}

// wrapShare wraps a share by RFC 5649, and clears kek.
func wrapShare(kek, share []byte) []byte {
	defer clear(kek)
	return WrapKWP(kek, share)
}
