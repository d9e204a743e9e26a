package certs_test

import (
	"encoding/pem"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/keyferry/keyferry/pki/certs"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// TestMLDSA reads the chain and the requests that OpenSSL wrote, and renews each certificate with a software key.
func TestMLDSA(t *testing.T) {
	read := func(name string) []byte {
		text, err := os.ReadFile("../../testdata/mldsa/" + name)
		if err != nil {
			t.Fatal(err)
		}
		block, _ := pem.Decode(text)
		return block.Bytes
	}

	var chain []*certs.Certificate
	types := pubkey.MLDSATypes()
	for _, typ := range types {
		c, err := certs.Parse(read(typ + ".crt"))
		if err != nil {
			t.Fatal(err)
		}
		chain = append(chain, c)
		request := read(typ + ".csr")
		for _, want := range []error{nil, certs.ErrBadSignature} {
			if r, err := certs.ParseRequest(request); err != nil || !errors.Is(r.CheckSignature(), want) {
				t.Errorf("the request of %s: want %v", typ, want)
			}
			request[len(request)-500] ^= 1
		}
	}

	if found := certs.ChainOf(chain[0], nil, chain, time.Now()); len(found.Certificates) != 3 || !found.Last().SelfSigned() {
		t.Errorf("the chain has %d certificates", len(found.Certificates))
	}
	if err := chain[0].CheckSignature(chain[2]); !errors.Is(err, certs.ErrBadSignature) {
		t.Errorf("with a key of another parameter set: %v", err)
	}

	for i, c := range chain {
		by := min(i+1, 2)
		public, err := pubkey.Parse(chain[by].PublicKey)
		if err != nil {
			t.Fatal(err)
		}

		seed := read(types[by] + ".seed.key")
		_, signer := public.MLDSA().Scheme().DeriveKey(seed[len(seed)-pubkey.MLDSASeedSize:])
		next := c.Successor()
		if next.Algorithm, err = certs.ChooseAlgorithm(chain[by].PublicKey, nil); err != nil {
			t.Fatal(err)
		}

		renewed, err := next.Sign(signer, chain[by].PublicKey)
		if err != nil || string(renewed.TBS) != string(c.TBS) || certs.AlgorithmName(renewed.Algorithm) != types[by] {
			t.Errorf("%s signs something else than OpenSSL: %v", types[by], err)
		}
	}
}
