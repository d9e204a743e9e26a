package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/keyforms"
)

// Keys of each kind go from NSS to the released openCryptoki and back. There they are backed up, destroyed and restored.
func TestOpenCryptokiInCluster(t *testing.T) {
	t.Parallel()
	hsmtest.NeedNewer(t, "openCryptoki 3.27, and an NSS with ML-DSA")
	nodes := rigCluster(t, openCryptokiRig, emptyRig(hsmtest.NewerNSS))
	ock := nodes[0]

	nss := nodes[1]
	var all []rigKey
	for _, way := range [][2]rigNode{{nss, ock}, {ock, nss}} {
		from := way[0]
		to := way[1]
		var keys []rigKey
		for _, kind := range []string{"ec-p256", "ec-p521", "rsa-2048", "ml-dsa-44", "ml-dsa-65", "ml-dsa-87"} {
			keys = append(keys, createRigKey(t, from, issuing.NewKey{Type: kind, Label: kind + " of " + from.Name()}))
		}
		aes := hsm.KeySpec{Type: "AES", Bits: 256, ID: []byte(from.Name()), Label: "aes of " + from.Name(), Usage: hsm.UseEncrypt | hsm.UseDecrypt, Extractable: true}
		keys = append(keys, rigKey(keyforms.Fingerprint(newKey(t, from.Member, rigSlot, aes))))
		keys[0].mustCopy(t, from, to)
		for _, k := range keys {
			k.works(t, to)
		}
		all = append(all, keys...)
	}

	checkReceipts(t, []*Member{ock.Member, nss.Member})
	if !restores(t, ock, recoveryCode(t, ock.Member), all...) {
		t.Error("the keys on openCryptoki are not backed up")
	}
}

// An ML-DSA root is created on NSS, and reaches openCryptoki automatically. OpenSSL accepts what the copy signs.
func TestMLDSARootOnOpenCryptoki(t *testing.T) {
	t.Parallel()
	hsmtest.NeedNewer(t, "openCryptoki 3.27, and an NSS and an OpenSSL with ML-DSA")
	nodes := rigCluster(t, emptyRig(hsmtest.NewerNSS), openCryptokiRig)
	nss := nodes[0]
	ock := nodes[1]

	dir := t.TempDir()
	openssl := func(args ...string) string {
		t.Helper()
		cmd := hsmtest.NewerCommand(t, "openssl", args...)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("openssl %v: %v\n%s", args, err, out)
		}
		return string(out)
	}

	write := func(name, text string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	root := createRigKey(t, nss, issuing.NewKey{Type: "ml-dsa-65", Label: "root"})
	write("root.pem", root.selfSign(t, nss))
	travellers(t, nss.Member, rigSlot, model.SyncPolicy{Mode: model.Automatic})
	waitFor(t, nss.Member, "root", ock.Name(), coverage.Present)

	request := openssl("req", "-new", "-quiet", "-newkey", "ML-DSA-44", "-noenc", "-keyout", "www.key", "-subj",
		"/CN=www.example.com", "-addext", "subjectAltName=DNS:www.example.com")
	issued, err := ock.Issuing.Sign(t.Context(), console, rigSlot, string(root), []byte(request), 30)
	if err != nil {
		t.Fatal(err)
	}
	write("www.pem", issued)
	openssl("verify", "-check_ss_sig", "-CAfile", "root.pem", "www.pem")
	if text := openssl("x509", "-in", "www.pem", "-noout", "-text"); !strings.Contains(text, "Signature Algorithm: ML-DSA-65") {
		t.Error(text)
	}
}
