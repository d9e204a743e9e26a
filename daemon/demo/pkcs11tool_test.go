package demo

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"fmt"
	"strings"
	"testing"
)

// TestParseListedKey reads listings as OpenSC 0.23 and 0.27 print them.
func TestParseListedKey(t *testing.T) {
	const other = "Public Key Object; EC  EC_POINT 256 bits\n  EC_POINT:   044104%s\n  label:      another\n  ID:         01\n"
	k, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}

	raw, err := k.PublicKey.Bytes()
	if err != nil {
		t.Fatal(err)
	}

	point := fmt.Sprintf("0441%x", raw)
	for version, list := range map[string]string{
		"0.23": "Public Key Object; EC  EC_POINT 256 bits\n  EC_POINT:   " + point + "\n  EC_PARAMS:  06082a8648ce3d030107\n  label:      CA 1\n  ID:         f0\n",
		"0.27": "Public Key Object; EC  EC_POINT 256 bits\n  EC Point:   " + point[:64] + "\n              " +
			point[64:128] + "\n              " + point[128:] + "\n  EC Params:  06:08:2a\n  label:      CA 1\n  ID:         240 (0xf0)\n",
	} {
		list = fmt.Sprintf(other, strings.Repeat("11", 64)) + list
		if got, err := ParseListedKey(list, "CA 1", elliptic.P256()); err != nil || !got.Equal(&k.PublicKey) {
			t.Errorf("%s: %v, %v", version, got, err)
		}
		if got, err := ParseListedKey(list, "CA", elliptic.P256()); err == nil {
			t.Errorf("%s: a key that is not listed is %v", version, got)
		}
	}
}
