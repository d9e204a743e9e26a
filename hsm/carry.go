package hsm

import (
	"bytes"
	"crypto/aes"
	"crypto/ecdh"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/subtle"
	"crypto/x509"
	"encoding/binary"
	"fmt"
)

// This file wraps a private key from a file in software, so that a token can import it like a key that another token has exported. The
// receiver is the token's transport key: the key pair for which other parties wrap what they send to that token.

// A Carried key was read from a file and wrapped in software for the transport key of one token. Only that token can open it.
type Carried struct {
	Ephemeral  []byte `json:"ephemeral"`   // the sender's ephemeral public key, as an uncompressed P-521 point; empty for an RSA transport key
	PackageKey []byte `json:"package_key"` // the key that wraps Blob, itself wrapped as in RFC 5649, or by RSA-OAEP with SHA-256
	Blob       []byte `json:"blob"`        // the private key in PKCS #8, wrapped as in RFC 5649
}

// CarriedContext returns the input of the key derivation in Scheme. It binds the wrapped key to the receiver's transport key, the sender's
// ephemeral key and the public half of the carried key: if any of them is changed, the token derives another key, and cannot unwrap. SchemeRSA
// does not use the context; see Carry.
func CarriedContext(transport, ephemeral, public []byte) []byte {
	h := sha256.New()
	h.Write([]byte("keyferry-carried-key\x00"))
	for _, part := range [][]byte{transport, ephemeral, public} {
		h.Write(binary.BigEndian.AppendUint32(nil, uint32(len(part))))
		h.Write(part)
	}
	return h.Sum(nil)
}

// Carry wraps a private key (PKCS #8, DER) for a transport key, as an export does inside a token. public is the public half of that private
// key. The form of transport selects the scheme: a P-521 point for Scheme, an RSA SubjectPublicKeyInfo for SchemeRSA.
//
// Only Scheme binds the result to public. RSA-OAEP could bind it only through its label, and the label stays empty because some HSMs accept
// no other. In both schemes, the importing token verifies the unwrapped key against the public key that it is given.
func Carry(transport, private, public []byte) (Carried, error) {
	key := make([]byte, 32)
	defer clear(key)
	rand.Read(key)
	parsed, _ := x509.ParsePKIXPublicKey(transport) // fails for a P-521 point, which is handled below
	if to, is := parsed.(*rsa.PublicKey); is {
		wrapped, err := rsa.EncryptOAEP(sha256.New(), rand.Reader, to, key, nil) // no label, so public is not used
		return Carried{Ephemeral: []byte{}, PackageKey: wrapped, Blob: WrapKWP(key, private)}, err
	}

	to, err := ecdh.P521().NewPublicKey(transport)
	if err != nil {
		return Carried{}, fmt.Errorf("the transport key of the slot: %w", err)
	}

	own, err := ecdh.P521().GenerateKey(rand.Reader)
	if err != nil {
		return Carried{}, err
	}

	shared, err := own.ECDH(to)
	if err != nil {
		return Carried{}, err
	}
	defer clear(shared)

	c := Carried{Ephemeral: own.PublicKey().Bytes()}
	kek := SubKey(shared, CarriedContext(transport, c.Ephemeral, public))
	defer clear(kek)

	c.PackageKey = WrapKWP(kek, key)
	c.Blob = WrapKWP(key, private)
	return c, nil
}

// WrapKWP is RFC 5649 in software, for more than 8 bytes.
func WrapKWP(kek, plain []byte) []byte {
	block, err := aes.NewCipher(kek)
	if err != nil {
		panic(err) // the key length is fixed by the callers
	}

	out := binary.BigEndian.AppendUint32([]byte{0xA6, 0x59, 0x59, 0xA6}, uint32(len(plain)))
	out = append(out, plain...)
	out = append(out, make([]byte, -len(plain)&7)...)
	n := len(out)/8 - 1
	var b [aes.BlockSize]byte
	copy(b[:8], out)

	for t := 1; t <= 6*n; t++ {
		part := out[8*((t-1)%n+1):][:8]
		copy(b[8:], part)
		block.Encrypt(b[:], b[:])
		copy(part, b[8:])
		binary.BigEndian.PutUint64(b[:8], binary.BigEndian.Uint64(b[:8])^uint64(t))
	}

	copy(out, b[:8])
	return out
}

// UnwrapKWP is the inverse of WrapKWP. It returns nil if the blob is not for the key.
func UnwrapKWP(kek, blob []byte) []byte {
	block, err := aes.NewCipher(kek)
	n := len(blob)/8 - 1
	if err != nil || n < 2 || len(blob)%8 != 0 {
		return nil
	}

	b := [aes.BlockSize]byte(blob)
	plain := bytes.Clone(blob[8:])
	for t := 6 * n; t > 0; t-- {
		part := plain[8*((t-1)%n):][:8]
		binary.BigEndian.PutUint64(b[:], binary.BigEndian.Uint64(b[:])^uint64(t))
		copy(b[8:], part)
		block.Decrypt(b[:], b[:])
		copy(part, b[8:])
	}

	plain = plain[:min(len(plain), int(binary.BigEndian.Uint32(b[4:])))]
	if subtle.ConstantTimeCompare(WrapKWP(kek, plain), blob) != 1 {
		return nil
	}
	return plain
}
