package keyfile

import (
	"bytes"
	"encoding/pem"
	"testing"

	"golang.org/x/crypto/ssh"
)

// TestMLDSAFiles reads each form in which OpenSSL writes such keys.
func TestMLDSAFiles(t *testing.T) {
	t.Parallel()
	d := desk{t, "../../testdata/mldsa"}
	der := func(name string) []byte {
		block, _ := pem.Decode(d.bytes("ML-DSA-44." + name + ".key"))
		return block.Bytes
	}

	for from, to := range map[string]string{"seed": "seed-priv", "bare-seed": "seed-priv", "seed-priv": "seed-priv", "priv-only": "priv-only",
		"bare-priv": "priv-only", "oqskeypair": "priv-only"} {
		key, err := read(d.bytes("ML-DSA-44."+from+".key"), "")
		if err != nil || !bytes.Equal(key.Public.DER(), d.bytes("ML-DSA-44.pub")) || !bytes.Equal(key.Private, der(to)) {
			t.Errorf("%s: another key, or %v", from, err)
		}
	}

	for form, at := range map[string]int{"seed-priv": 300, "priv-only": 300, "bare-priv": 300, "oqskeypair": 3000} {
		damaged := der(form)
		damaged[at] ^= 1
		_, err := read(damaged, "")
		refused(t, err, "damaged")
	}

	key, err := read(d.bytes("ML-DSA-65.p12"), "", "secret")
	if err != nil || !bytes.Equal(key.Public.DER(), d.bytes("ML-DSA-65.pub")) || len(key.Own) != 1 || len(key.Issuers) != 1 {
		t.Errorf("PKCS #12: another key, no chain, or %v", err)
	}
}

func TestEd25519FromOpenSSH(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.run("ssh-keygen -t ed25519 -a 1 -N secret -f file", "")
	public, _, _, _, err := ssh.ParseAuthorizedKey(d.bytes("file.pub"))
	if err != nil {
		t.Fatal(err)
	}

	key, err := read(d.bytes("file"), "", "secret")
	if err != nil || !bytes.HasSuffix(public.Marshal(), key.Public.Point()) {
		t.Fatalf("another key, or %v", err)
	}

	d.run("openssl pkey -inform DER -pubout -outform DER -out again", string(key.Private))
	if !bytes.Equal(d.bytes("again"), key.Public.DER()) {
		t.Error("OpenSSL finds another public key")
	}
}
