package main

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm/hsmtest"
)

// An otherSystem is the recipient of exports. It has only OpenSSL.
type otherSystem struct {
	certificateAuthority
	dir string
}

func (o otherSystem) path(name string) string { return filepath.Join(o.dir, name) }

func (o otherSystem) read(name string) []byte {
	o.t.Helper()
	content, err := os.ReadFile(o.path(name))
	if err != nil {
		o.t.Fatal(err)
	}
	return content
}

func (o otherSystem) write(name string, content []byte, err error) string {
	o.t.Helper()
	if err == nil {
		err = os.WriteFile(o.path(name), content, 0o600)
	}
	if err != nil {
		o.t.Fatal(err)
	}
	return o.path(name)
}

// newRecipient writes a key pair to name.key and name.der, and returns its fingerprint.
func (o otherSystem) newRecipient(name string) string {
	o.t.Helper()
	o.run("openssl", "genpkey", "-algorithm", "RSA", "-pkeyopt", "rsa_keygen_bits:2048", "-out", o.path(name+".key"))
	o.run("openssl", "pkey", "-in", o.path(name+".key"), "-pubout", "-outform", "DER", "-out", o.path(name+".der"))
	return model.RecipientFingerprint(o.read(name + ".der"))
}

// open runs the commands of the guide on a wrapped key, and returns the key and the AES key that has protected it.
func (o otherSystem) open(name string) (key, aes []byte) {
	o.t.Helper()
	wrapped := o.read(name)
	o.run("openssl", "pkeyutl", "-decrypt", "-inkey", o.path("recipient.key"), "-pkeyopt", "rsa_padding_mode:oaep", "-pkeyopt", "rsa_oaep_md:sha1",
		"-in", o.write("head", wrapped[:256], nil), "-out", o.path("aes"))
	aes = o.read("aes")
	o.run("openssl", "enc", "-d", "-id-aes256-wrap-pad", "-iv", "A65959A6", "-K", hex.EncodeToString(aes),
		"-in", o.write("rest", wrapped[256:], nil), "-out", o.path("key"))
	return o.read("key"), aes
}

// A plantedKey is a key whose value the test knows.
type plantedKey struct {
	secret  []byte
	matches func(opened []byte) bool
}

// plant puts a key of each type on the token, and returns them by label.
func (o otherSystem) plant() map[string]plantedKey {
	o.t.Helper()
	ec, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		o.t.Fatal(err)
	}
	scalar, _ := ec.Bytes()
	modular, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		o.t.Fatal(err)
	}

	pair := func(label, id string, private, public any) {
		der, err := x509.MarshalPKCS8PrivateKey(private)
		o.token("--write-object", o.write("planted", der, err), "--type", "privkey", "--label", label, "--id", id, "--usage-sign", "--extractable", "--sensitive")
		der, err = x509.MarshalPKIXPublicKey(public)
		o.token("--write-object", o.write("planted", der, err), "--type", "pubkey", "--label", label, "--id", id)
	}
	pair("ec", "01", ec, ec.Public())
	pair("rsa", "02", modular, modular.Public())

	aes := make([]byte, 32)
	rand.Read(aes)
	o.token("--write-object", o.write("planted", aes, nil), "--type", "secrkey", "--key-type", "AES:32", "--label", "aes", "--id", "03",
		"--usage-decrypt", "--extractable", "--sensitive")

	parsed := func(der []byte) any {
		key, _ := x509.ParsePKCS8PrivateKey(der)
		return key
	}
	return map[string]plantedKey{
		"ec":  {scalar, func(opened []byte) bool { return ec.Equal(parsed(opened)) }},
		"rsa": {modular.Primes[0].Bytes(), func(opened []byte) bool { return modular.Equal(parsed(opened)) }},
		"aes": {aes, func(opened []byte) bool { return bytes.Equal(opened, aes) }},
	}
}

// TestExportToOpenSSL exports a key of each type, which OpenSSL alone opens. No key, and no AES key of a file, is in the daemon's memory.
func TestExportToOpenSSL(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	soft := hsmtest.SoftHSM(t, filepath.Join(dir, "softhsm"))
	o := otherSystem{certificateAuthority{t, soft}, t.TempDir()}
	n := configured(t, dir, "node1", soft, func(*config.File, int) {})
	n.start()
	n.must("", "init", "--name", "pki")
	n.must(caCode+"\n", "slots", "create", "payments", "--mode", "manual")

	o.token("--keypairgen", "--key-type", "EC:prime256v1", "--label", "own", "--id", hex.EncodeToString([]byte("keyferry:test")), "--usage-sign")
	planted := o.plant()
	o.token("--keypairgen", "--key-type", "EC:prime256v1", "--label", "fixed", "--id", "04", "--usage-sign")
	n.wait("the keys are known", func() bool {
		list := n.must("", "keys", "list", "-o", "json")
		return strings.Contains(list, `"fixed"`) && strings.Contains(list, `"aes"`)
	})

	fingerprint := o.newRecipient("recipient")
	open := func(public string, more ...string) []string {
		return append([]string{"keys", "open-export", "--recipient", "successor", "--public-key", o.path(public), "payments"}, more...)
	}
	export := func(label, hash string) []string {
		return []string{"keys", "export", "payments", label, "--hash", hash, "--file", o.path(label + ".wrapped")}
	}

	n.refuses("a security officer can open one", "", export("ec", "sha1")...)
	n.prints("has no open export", "audit", "list")
	n.refuses("has a private key", "", open("recipient.key", "ec")...)
	n.refuses("not extractable", "", open("recipient.der", "fixed")...)
	o.checkOwnKey(n, open("recipient.der", "own"))
	n.prints(fingerprint, open("recipient.der", "ec", "--dry-run")...)
	n.must("", open("recipient.der", "ec", "rsa", "aes")...)
	n.must("", open("recipient.der", "aes", "rsa", "ec", "--if-not-exists")...)

	n.refuses("is unknown", "", export("ec", "md5")...)
	n.refuses("only the hash sha1", "", append(export("ec", "sha256"), "--azure-key-id", azureKeyID)...)
	n.refuses("no-such-directory", "", "keys", "export", "payments", "ec", "--hash", "sha1", "--file", o.path("no-such-directory/ec"))
	n.prints(fingerprint, append(export("ec", "sha1"), "--dry-run")...)
	if out := n.must("", "keys", "exports"); strings.Contains(out, "exported") {
		t.Errorf("a refusal or a dry run has put the recipient on record:\n%s", out)
	}

	var needles [][]byte
	for label, k := range planted {
		n.must("", export(label, "sha1")...)
		opened, aes := o.open(label + ".wrapped")
		if !k.matches(opened) {
			t.Errorf("OpenSSL has opened another key than %s", label)
		}
		needles = append(needles, piecesOf(k.secret, aes)...)
	}

	o.checkEncodings(n, planted["ec"], fingerprint)
	t.Run("memory", func(t *testing.T) {
		needRoot(t)
		defer searchMemory(t, n, needles)()
		for label := range planted {
			n.must("", export(label, "sha1")...)
		}
	})

	n.must("", "keys", "exports", "--close", "payments")
	n.refuses("a security officer can open one", "", export("ec", "sha1")...)
	n.prints(`Exported to "successor" (SHA-256 `+fingerprint+")", "keys", "show", "payments", "rsa")
	n.must("", "keys", "destroy", "payments", "ec", "--confirm", "ec", "--yes")
	n.prints(fingerprint, "keys", "access", "payments", "ec")
	o.checkKilledExport(n)
}

// checkOwnKey polls, because the cluster does not list such a key, and nothing else shows that the node has read it.
func (o otherSystem) checkOwnKey(n *loneNode, open []string) {
	o.t.Helper()
	n.wait("the node's own key is refused as such", func() bool {
		_, err := n.keyferry("", open...)
		return err != nil && strings.Contains(err.Error(), "it is Keyferry's own")
	})
}

const azureKeyID = "https://example.vault.azure.net/keys/exchange/1"

// checkEncodings exports the key "ec" as base64 and for Azure. It also compares the output with that in the guide.
func (o otherSystem) checkEncodings(n *loneNode, k plantedKey, fingerprint string) {
	o.t.Helper()
	out := n.must("", "keys", "export", "payments", "ec", "--hash", "sha1", "--base64", "--file", o.path("ec.txt"))
	want := "Key        ec (EC P-256)\nRecipient  successor\nSHA-256    " + fingerprint + "\nHash       sha1\nFile       " + o.path("ec.txt") + "\n"
	if !strings.Contains(out, want) {
		o.t.Errorf("the command prints\n%s\nwant\n%s", out, want)
	}

	n.must("", "keys", "export", "payments", "ec", "--azure-key-id", azureKeyID, "--file", o.path("ec.byok"))
	var byok struct {
		Header     struct{ Kid string }
		Ciphertext string
	}
	if err := json.Unmarshal(o.read("ec.byok"), &byok); err != nil || byok.Header.Kid != azureKeyID {
		o.t.Errorf("the file for Azure is for %q: %v", byok.Header.Kid, err)
	}

	for text, encoding := range map[string]*base64.Encoding{string(o.read("ec.txt")): base64.StdEncoding, byok.Ciphertext: base64.RawURLEncoding} {
		wrapped, err := encoding.DecodeString(text)
		o.write("decoded", wrapped, err)
		if opened, _ := o.open("decoded"); !k.matches(opened) {
			o.t.Errorf("OpenSSL has opened another key from %s", text)
		}
	}
}

// checkKilledExport kills the daemon once the HSM has wrapped a key. The recipient stays on record, because the file may have left.
func (o otherSystem) checkKilledExport(n *loneNode) {
	o.t.Helper()
	o.newRecipient("second")
	n.must("", "keys", "open-export", "payments", "rsa", "--recipient", "second", "--public-key", o.path("second.der"))
	if err := setSteps(n.conf, "export: wrapped"); err != nil {
		o.t.Fatal(err)
	}

	out, err := n.keyferry("", "keys", "export", "payments", "rsa", "--hash", "sha1", "--file", o.path("killed"))
	if err == nil || !strings.Contains(n.daemon.wait(), "killed") {
		o.t.Fatalf("the daemon was not killed: %v\n%s", err, out)
	}
	if _, err := os.Stat(o.path("killed")); err == nil {
		o.t.Error("the export has left a file")
	}

	n.start()
	n.wait("the key lists the recipient", func() bool {
		out, _ := n.keyferry("", "keys", "show", "payments", "rsa")
		return strings.Contains(out, `by an export that did not finish, to "second"`)
	})
}
