package signing

import (
	"crypto"
	"errors"
	"strings"
	"testing"

	"github.com/cloudflare/circl/sign/mldsa/mldsa44"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// TestMLDSAOrders signs in software, because SoftHSM cannot hold such keys.
func TestMLDSAOrders(t *testing.T) {
	own, private := mldsa44.NewKeyFromSeed(&[32]byte{1})
	_, other := mldsa44.NewKeyFromSeed(&[32]byte{2})
	public, err := pubkey.NewMLDSA(pubkey.MLDSA44, own.Bytes())
	if err != nil {
		t.Fatal(err)
	}

	k := newKey(&hsm.Key{Type: pubkey.MLDSA44, Public: public.DER(), Usage: hsm.UseSign})
	message := make([]byte, maxMessage)
	o, err := Request{Mechanism: MLDSA, Message: base(message)}.toProtocol()
	if err != nil || k.checkSign(o) != nil {
		t.Fatal(err, k.checkSign(o))
	}

	for by, want := range map[*mldsa44.PrivateKey]error{private: nil, other: errBadSignature} {
		signature, err := by.Sign(nil, k.input(o), crypto.Hash(0))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := k.verified(o, signature); !errors.Is(err, want) {
			t.Errorf("want %v, got %v", want, err)
		}
	}

	for says, q := range map[string]Request{
		"ML-DSA signs messages, not digests": digestOf("text", "", MLDSA, "sha512"),
		"1 to 32768":                         {Mechanism: MLDSA, Message: base(append(message, 0))},
		"use ml-dsa":                         {Mechanism: Ed25519, Message: "eA=="},
	} {
		o, err := q.toProtocol()
		if err == nil {
			err = k.checkSign(o)
		}
		if err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("want %q, got %v", says, err)
		}
	}
}
