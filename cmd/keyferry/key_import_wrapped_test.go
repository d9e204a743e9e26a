package main

import (
	"bytes"
	"crypto"
	"encoding/base64"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest/wraptest"
)

// wrappedKeys has OpenSSL wrap an EC key and an AES key for node1. It returns pieces of both as they may stand in memory, and a function
// that imports them.
func wrappedKeys(t *testing.T, d *testDemo) (needles [][]byte, importAll func()) {
	dir := t.TempDir()
	slot := d.Slots[0].Label
	save := func(name string, content []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}

	d.must(t, 0, "", "keys", "prepare-import", slot, "--file", filepath.Join(dir, "import.pem"), "--hash", "sha1")
	importKey, err := os.ReadFile(filepath.Join(dir, "import.pem"))
	if err != nil {
		t.Fatal(err)
	}

	key := wraptest.NewEC(t)
	private, public := wraptest.Encode(t, key)
	secret, checkValue := wraptest.NewAES(t, 32)
	scalar, err := key.Bytes()
	if err != nil {
		t.Fatal(err)
	}
	reversed := bytes.Clone(scalar)
	slices.Reverse(reversed)

	ec := save("ec.b64", []byte(base64.StdEncoding.EncodeToString(wraptest.Wrap(t, importKey, private, crypto.SHA1))))
	aes := save("aes.bin", wraptest.Wrap(t, importKey, secret, crypto.SHA1))
	otherSecret, otherCheckValue := wraptest.NewAES(t, 32)
	otherAES := save("other.bin", wraptest.Wrap(t, importKey, otherSecret, crypto.SHA1))
	publicFile := save("public.der", public)
	keyFile := save("private.der", private)

	imports := func(says string, args ...string) {
		out, err := d.keyferry(0, "", append([]string{"keys", "import", slot}, args...)...)
		if err != nil {
			out = "refused: " + err.Error()
		}
		if !strings.Contains(out, says) {
			t.Errorf("%q: want %q, got: %s", args, says, out)
		}
	}

	return [][]byte{scalar[:16], reversed[:16], secret[:16], secret[16:]}, func() {
		imports("add --public-key", ec, "wrapped-ec")
		imports("this is a key file", keyFile, "wrapped-ec", "--public-key", publicFile)
		imports("this file has a private key", ec, "wrapped-ec", "--public-key", keyFile)
		imports("The EC P-256 key wrapped-ec was imported", ec, "wrapped-ec", "--public-key", publicFile, "--no-certificate")
		imports("The AES 256 key wrapped-aes was imported", aes, "wrapped-aes", "--check-value", checkValue)
		d.must(t, 0, "", "keys", "import", slot, aes, "wrapped-aes", "--check-value", checkValue, "--if-not-exists")
		imports("it is another key than the one in the file", otherAES, "wrapped-aes", "--check-value", otherCheckValue, "--if-not-exists")
		imports("has another check value", aes, "wrapped-aes", "--check-value", otherCheckValue, "--if-not-exists")
		d.must(t, 0, "", "keys", "prepare-import", "--end", slot)
		d.must(t, 0, "", "keys", "import", slot, aes, "wrapped-aes", "--check-value", checkValue, "--if-not-exists")
		imports("cannot confirm that it is the one in the file", otherAES, "wrapped-aes", "--check-value", checkValue, "--if-not-exists")
		imports("cannot confirm that it is the one in the file", aes, "wrapped-aes", "--check-value", otherCheckValue, "--if-not-exists")
		imports("its type is EC P-256 instead of AES", aes, "wrapped-ec", "--check-value", checkValue, "--if-not-exists")
		imports("has no import key", aes, "again", "--check-value", checkValue)
	}
}
