package tokens

import (
	"bytes"
	"encoding/hex"
	"testing"

	"github.com/keyferry/keyferry/hsm"
)

// TestKWP compares with the first example of RFC 5649, section 6, and with the bytes that tokens are compared with.
func TestKWP(t *testing.T) {
	unhex := func(s string) []byte {
		b, err := hex.DecodeString(s)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}

	kek := unhex("5840df6e29b02af1ab493b705bf16ea1ae8338f4dcc176a8")
	plain := unhex("c37b7e6492584340bed12207808941155068f738")
	if got := hsm.WrapKWP(kek, plain); !bytes.Equal(got, unhex("138bdeaa9b8fa7fc61f97742e72248ee5ae6ae5360d1ae6a5f54f373fa543b6a")) {
		t.Errorf("%x", got)
	}

	blob := hsm.WrapKWP(kek, plain)
	if got := hsm.UnwrapKWP(kek, blob); !bytes.Equal(got, plain) {
		t.Errorf("unwrapped: %x", got)
	}

	for i := range blob {
		changed := bytes.Clone(blob)
		changed[i] ^= 1
		if hsm.UnwrapKWP(kek, changed) != nil || hsm.UnwrapKWP(kek, blob[:i]) != nil {
			t.Errorf("a blob opens although it is changed or cut at byte %d", i)
		}
	}

	if got := hsm.WrapKWP(KWPKey, KWPSecret); !bytes.Equal(got, KWPBlob) {
		t.Errorf("%x", got)
	}
}
