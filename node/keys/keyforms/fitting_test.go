package keyforms

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/syncpkg"
)

// TestFitting: the certificates of a key decide how many go into a package, whatever its type.
func TestFitting(t *testing.T) {
	key := hsm.Key{Class: hsm.PrivateKey, Type: "EC", Curve: "P-256", ID: []byte{1}, Public: make([]byte, 91)}
	keys := slices.Repeat([]hsm.Key{key}, 5000)
	if n := NewCertificateIndex(hsm.Objects{}).Fitting(keys); n != len(keys) {
		t.Errorf("%d keys without certificates fit", n)
	}
	const chain = 20 << 10 // three certificates by ML-DSA-87
	index := NewCertificateIndex(hsm.Objects{Certificates: []hsm.Certificate{{ID: key.ID, DER: make([]byte, chain)}}})
	if n := index.Fitting(keys); n < 1000 || n*chain*4/3 > syncpkg.MaxBody {
		t.Errorf("%d keys with a large chain fit", n)
	}
}
