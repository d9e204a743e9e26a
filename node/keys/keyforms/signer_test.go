package keyforms

import (
	"crypto/rsa"
	"crypto/x509"
	"math/big"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
)

func TestSignerNamesTheCause(t *testing.T) {
	large, err := x509.MarshalPKIXPublicKey(&rsa.PublicKey{N: new(big.Int).SetBit(big.NewInt(1), 2047, 1), E: 1<<32 + 1})
	if err != nil {
		t.Fatal(err)
	}

	for want, key := range map[string]hsm.Key{
		"asks for its authentication code": {Usage: hsm.UseSign, AlwaysAuth: true},
		"CKA_SIGN":                         {Usage: hsm.UseDecrypt},
		"public exponent":                  {Usage: hsm.UseSign, Type: "RSA", Public: large},
		"brainpoolP256r1":                  {Usage: hsm.UseSign, Type: "EC", Curve: "brainpoolP256r1", Public: []byte("not known to Go")},
	} {
		if _, err := Signer(nil, key); !acts.IsRefusal(err) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
