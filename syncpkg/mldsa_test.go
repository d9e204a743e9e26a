package syncpkg

import (
	"os"
	"testing"

	"github.com/keyferry/keyferry/pki/pubkey"
)

// TestMLDSANeedsVersion3 also checks that the keys and proofs of each parameter set are within the limits.
func TestMLDSANeedsVersion3(t *testing.T) {
	for _, typ := range pubkey.MLDSATypes() {
		public, err := os.ReadFile("../testdata/mldsa/" + typ + ".pub")
		must(t, err)
		signature, err := os.ReadFile("../testdata/mldsa/" + typ + ".sig")
		must(t, err)
		k := Key{Class: ClassPrivate, Type: typ, Public: public, Wrapped: make([]byte, 4976)} // ML-DSA-87 with its seed
		must(t, k.Validate())
		wantKind(t, k.validate(2, SchemeECDHP521), ErrContent)
		if version := (Content{Keys: []Key{k}}).version(); version != 3 {
			t.Errorf("%s is written in version %d", typ, version)
		}
		must(t, Proof{Kind: ProofSignature, Challenge: make([]byte, MinChallenge), Value: signature}.validate())
	}
}
