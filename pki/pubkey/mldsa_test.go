package pubkey

import (
	"bytes"
	"encoding/pem"
	"os"
	"slices"
	"testing"
)

// TestMLDSA reads the keys, certificates and signatures that OpenSSL wrote.
func TestMLDSA(t *testing.T) {
	read := func(name string) []byte {
		b, err := os.ReadFile("../../testdata/mldsa/" + name)
		if err != nil {
			t.Fatal(err)
		}
		if block, _ := pem.Decode(b); block != nil {
			return block.Bytes
		}
		return b
	}

	message := read("message")
	for _, typ := range MLDSATypes() {
		der := read(typ + ".pub")
		signature := read(typ + ".sig")
		key, err := Parse(der)
		if err != nil || key.Type != typ {
			t.Fatalf("%s: %+v, %v", typ, key, err)
		}
		if certified, err := OfCertificate(read(typ + ".crt")); err != nil || !bytes.Equal(certified.DER(), der) {
			t.Errorf("the certificate of %s has another key: %v", typ, err)
		}
		if !key.Verify(message, signature) {
			t.Errorf("the %s signature does not verify", typ)
		}

		flipped := slices.Clone(signature)
		flipped[100] ^= 1
		for _, wrong := range [][]byte{nil, flipped, signature[1:], append(slices.Clip(signature), 0)} {
			if key.Verify(message, wrong) {
				t.Errorf("%s: a changed signature of %d bytes verifies", typ, len(wrong))
			}
		}

		if key.Verify(message[1:], signature) {
			t.Errorf("%s: the signature verifies for another message", typ)
		}
		if _, err := NewMLDSA(typ, key.Point()[1:]); err == nil {
			t.Errorf("%s: a short key is accepted", typ)
		}
	}

	seed := read("ML-DSA-44.seed.key")
	seed = seed[len(seed)-MLDSASeedSize:]
	public, expanded, err := ExpandMLDSA(MLDSA44, seed)
	if err != nil || !bytes.Equal(public.DER(), read("ML-DSA-44.pub")) {
		t.Fatalf("the seed has another public key: %v", err)
	}
	if !bytes.Equal(MLDSAPKCS8(MLDSA44, seed, expanded), read("ML-DSA-44.seed-priv.key")) ||
		!bytes.Equal(MLDSAPKCS8(MLDSA44, nil, expanded), read("ML-DSA-44.priv-only.key")) {
		t.Error("OpenSSL encodes the private key differently")
	}
}
