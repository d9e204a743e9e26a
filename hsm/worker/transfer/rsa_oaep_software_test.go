package transfer

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"math/big"
	"testing"
)

func TestUnpadOAEP(t *testing.T) {
	private, err := rsa.GenerateKey(rand.Reader, 1024)
	if err != nil {
		t.Fatal(err)
	}

	pad := func(key, label []byte) []byte {
		blob, err := rsa.EncryptOAEP(sha256.New(), rand.Reader, &private.PublicKey, key, label)
		if err != nil {
			t.Fatal(err)
		}
		return new(big.Int).Exp(new(big.Int).SetBytes(blob), private.D, private.N).FillBytes(blob)
	}

	key := []byte("thirty-two bytes of package key.")
	good := pad(key, nil)
	if got, ok := unpadOAEP(bytes.Clone(good)); !ok || !bytes.Equal(got, key) {
		t.Fatalf("%q, %v", got, ok)
	}

	bad := [][]byte{pad(key[1:], nil), pad(append([]byte{1}, key...), nil), pad(key, []byte("label"))}
	for i := range good {
		changed := bytes.Clone(good)
		changed[i] ^= 1
		bad = append(bad, changed, bytes.Clone(good[:i]))
	}

	for i, padded := range bad {
		if _, ok := unpadOAEP(padded); ok {
			t.Errorf("case %d is accepted", i)
		}
	}
}
