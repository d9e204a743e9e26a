package syncpkg

import (
	"os"
	"testing"
)

// An older program must refuse the package, and not unwrap such a key with the package key.
func TestDomainNeedsVersion4(t *testing.T) {
	public, err := os.ReadFile("../testdata/mldsa/ML-DSA-44.pub")
	must(t, err)
	k := Key{Class: ClassPrivate, Type: "ML-DSA-44", Public: public, Wrapped: make([]byte, 64), Domain: "0123456789abcdef0123456789abcdef"}
	must(t, k.Validate())
	wantKind(t, k.validate(3, SchemeECDHP521), ErrContent)
	if version := (Content{Keys: []Key{k}}).version(); version != 4 {
		t.Errorf("it is written in version %d", version)
	}
	k.Domain = "0123"
	wantKind(t, k.Validate(), ErrContent)
}

func TestWrappingKeyNeedsVersion5(t *testing.T) {
	public, err := os.ReadFile("../testdata/mldsa/ML-DSA-44.pub")
	must(t, err)
	k := Key{Class: ClassPrivate, Type: "ML-DSA-44", Public: public, Wrapped: make([]byte, 64), WrappingKey: "yubihsm:0010"}
	h := Header{Keys: 1}
	c := UnderWrappingKey([]Key{k})
	must(t, c.validate(h, c.version()))
	wantKind(t, c.validate(h, 4), ErrContent)
	c.Scheme = SchemeRSA
	wantKind(t, c.validate(h, 5), ErrContent)
	for _, name := range []string{"", "0010", "yubihsm:\n"} {
		k.WrappingKey = name
		wantKind(t, UnderWrappingKey([]Key{k}).validate(h, 5), ErrContent)
	}
}
