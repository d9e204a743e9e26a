package main

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/sha256"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/daemon/demo"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/hsms/modules"
)

// A foreign program on one node's token. It knows nothing of Keyferry.
type foreign struct {
	d    *testDemo
	node int
}

// command prepares a program in the environment of a node's applications. The code goes by the environment.
func (f foreign) command(t testing.TB, name string, args ...string) *exec.Cmd {
	t.Helper()
	cmd := exec.Command(hsmtest.Tool(t, name), args...)
	cmd.Env = append(os.Environ(), "PIN="+f.d.Slots[0].PIN)
	for k, v := range f.d.Nodes[f.node].Env {
		cmd.Env = append(cmd.Env, k+"="+v)
	}
	return cmd
}

func (f foreign) run(t testing.TB, name string, args ...string) []byte {
	t.Helper()
	cmd := f.command(t, name, args...)
	var errs bytes.Buffer
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %v: %v\n%s%s", name, args, err, errs.String(), out)
	}
	return out
}

func (f foreign) pkcs11Tool(t testing.TB, args ...string) []byte {
	t.Helper()
	return f.run(t, "pkcs11-tool", append([]string{"--module", f.d.Nodes[f.node].Module, "--token-label", f.d.Slots[0].Label, "--login", "--pin", "env:PIN"}, args...)...)
}

// makeKey makes a key on P-256.
func (f foreign) makeKey(t testing.TB, label, id string) {
	t.Helper()
	f.pkcs11Tool(t, "--keypairgen", "--key-type", "EC:prime256v1", "--label", label, "--id", id, "--usage-sign", "--extractable")
}

// signAndVerify signs with pkcs11-tool on a node and verifies with openssl and a public key from another.
func (f foreign) signAndVerify(t testing.TB, id, publicKey string) {
	t.Helper()
	dir := t.TempDir()
	digest, signature := filepath.Join(dir, "digest"), filepath.Join(dir, "signature")
	sum := sha256.Sum256([]byte("signed on " + f.d.Nodes[f.node].Name))
	if err := os.WriteFile(digest, sum[:], 0o600); err != nil {
		t.Fatal(err)
	}
	f.pkcs11Tool(t, "--id", id, "--sign", "--mechanism", "ECDSA", "--signature-format", "openssl", "--input-file", digest, "--output-file", signature)
	f.run(t, "openssl", "pkeyutl", "-verify", "-pubin", "-keyform", "DER", "-inkey", publicKey, "-in", digest, "-sigfile", signature)
}

// writePublic writes a public key on P-256 to a file, as pkcs11-tool lists it: OpenSC 0.23 cannot read EC
// public keys with OpenSSL 3.
func (f foreign) writePublic(t testing.TB, label, file string) {
	t.Helper()
	var key *ecdsa.PublicKey
	err := errors.New("not listed yet")
	for try := 0; err != nil && try < 20; try++ { // while another process writes, SoftHSM may not show it
		key, err = demo.ParseListedKey(string(f.pkcs11Tool(t, "--list-objects", "--type", "pubkey")), label, elliptic.P256())
	}
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.MarshalPKIXPublicKey(key)
	if err == nil {
		err = os.WriteFile(file, der, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// foreignKey takes a key made by pkcs11-tool on node1 to the others, with the command line.
func foreignKey(t *testing.T, d *testDemo) {
	first := foreign{d, 0}
	first.makeKey(t, "foreign", "f0")
	public := filepath.Join(t.TempDir(), "public.der")
	first.writePublic(t, "foreign", public)
	d.waitCoverage(t, 0, "foreign", coverage.Present, "node1")
	d.waitCoverage(t, 0, "foreign", coverage.Missing, "node2", "node3")
	file := filepath.Join(t.TempDir(), "foreign.keyferry")
	d.must(t, 0, "", "sync", "create", "--slot", d.Slots[0].Label, "--to", "node2,node3", "--key", "foreign", "--file", file)
	if out := d.must(t, 1, "", "sync", "inspect", file); !strings.Contains(out, "valid: identity key of node node1") {
		t.Errorf("inspect: %s", out)
	}
	if out := d.must(t, 1, "", "sync", "import", "--dry-run", file); !strings.Contains(out, "foreign") || !strings.Contains(out, "would be imported") {
		t.Errorf("dry run: %s", out)
	}
	if k, _ := d.coverage(t, 1, "foreign"); k.Nodes["node2"] != coverage.Missing {
		t.Errorf("after the dry run the key is %s", k.Nodes["node2"])
	}
	for i := 1; i < demoNodes; i++ {
		d.must(t, i, "", "sync", "import", file)
		foreign{d, i}.signAndVerify(t, "f0", public)
	}
	for i := range d.Nodes {
		d.waitCoverage(t, i, "foreign", coverage.Present, "node1", "node2", "node3")
	}
	var ready coverage.Readiness
	if err := json.Unmarshal([]byte(d.must(t, 2, "", "wait", "--slot", d.Slots[0].Label, "--label", "foreign", "--id", "F0", "-o", "json")), &ready); err != nil || !ready.Ready || ready.Wanted != 3 || len(ready.Nodes) != 3 {
		t.Errorf("waited for: %+v, %v", ready, err)
	}
	waitForSeveral(t, d)
	out := d.must(t, 1, "", "sync", "import", file, "-o", "json") // once more: nothing to do
	var r acts.ImportReport
	if err := json.Unmarshal([]byte(out), &r); err != nil || r.There == 0 || r.Imported != 0 {
		t.Errorf("imported twice: %+v, %v", r, err)
	}
	receiptByCommands(t, d, r.Package, file)
}

// verifiedOffline judges a package of node1 and a receipt of node2 with two certificates, and no daemon.
func verifiedOffline(t *testing.T, d *testDemo, packageFile, receipt, half string) {
	t.Helper()
	store := filepath.Join(t.TempDir(), "certs")
	d.must(t, 0, "", "identity", "fetch-certs", "all", "--store", store, "--yes")
	ids, err := api.GetIdentities.Call(t.Context(), api.NewSocketClient(d.Nodes[0].Socket), api.None{})
	if err != nil || len(ids.Nodes) != 3 {
		t.Fatalf("%v: %+v", err, ids)
	}
	owner := filepath.Join(store, "owner.crt")
	one, two := filepath.Join(store, ids.Nodes[0].Serial+".crt"), filepath.Join(store, ids.Nodes[1].Serial+".crt")
	for _, c := range []struct {
		says string // of what is wrong, "" where nothing is
		args []string
	}{
		{"", []string{"--owner", owner, "--identity", one, packageFile}},
		{"", []string{"--owner", owner, "--identity", two, receipt, "-o", "json"}},
		{`that of "node2"`, []string{"--owner", owner, "--identity", two, packageFile}},
		{"not an owner certificate", []string{"--owner", one, "--identity", one, packageFile}},
		{"do not trust", []string{"--owner", owner, "--identity", two, half}},
		{"both --owner and --identity", []string{"--identity", one, packageFile}},
		{"not a certificate", []string{"--owner", owner, "--identity", receipt, packageFile}},
		{"no such file", []string{"--owner", owner, "--identity", one, half + ".none"}},
	} {
		out, err := d.process(0, "", append([]string{"sync", "verify"}, c.args...)...)
		if (err == nil) != (c.says == "") || err != nil && !strings.Contains(err.Error(), c.says) {
			t.Errorf("%v: %v\n%s", c.args, err, out)
		}
		if c.says == "" && !strings.Contains(out, "whether the node is a member now") {
			t.Errorf("%v does not say what it cannot judge:\n%s", c.args, out)
		}
	}
}

// receiptByCommands takes the receipt of node2 out there and brings it to node1, which knows it already.
func receiptByCommands(t *testing.T, d *testDemo, id, packageFile string) {
	t.Helper()
	dir := t.TempDir()
	receipt, half := filepath.Join(dir, "node2.jws"), filepath.Join(dir, "half.jws")
	d.must(t, 1, "", "sync", "export", "--receipt", id, "--file", receipt)
	if out := d.must(t, 0, "", "sync", "import", receipt); !strings.Contains(out, "foreign") || !strings.Contains(out, "node2") {
		t.Errorf("brought: %s", out)
	}

	b, err := os.ReadFile(receipt)
	if err == nil {
		err = os.WriteFile(half, b[:len(b)/2], 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		says string
		args []string
	}{
		{"the receipt is refused", []string{"sync", "import", half}},
		{"keyferry sync create SLOT", []string{"sync", "export", "demo-ca", "--file", filepath.Join(dir, "x")}},
		{"does not have this package", []string{"sync", "export", "nothing", "--file", filepath.Join(dir, "x")}},
		{"no such file", []string{"sync", "import", filepath.Join(dir, "absent")}},
		{"no receipt of node node9", []string{"sync", "export", "--receipt", id, "--node", "node9", "--file", filepath.Join(dir, "x")}},
	} {
		if out, err := d.process(0, "", c.args...); err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%v: %v\n%s", c.args, err, out)
		}
	}
	if _, err := os.Stat(filepath.Join(dir, "x")); err == nil {
		t.Error("a receipt that there is not left a file behind")
	}
	again := filepath.Join(dir, "again.keyferry")
	d.must(t, 0, "", "sync", "export", id, "--file", again)
	if one, err := os.ReadFile(packageFile); err != nil {
		t.Error(err)
	} else if two, err := os.ReadFile(again); err != nil || !bytes.Equal(one, two) {
		t.Errorf("written once more: %d bytes, %d before, %v", len(two), len(one), err)
	}
	for says, file := range map[string]string{"valid: identity key of node node1": packageFile, "valid: identity key of node node2": receipt} {
		if out := d.must(t, 2, "", "sync", "verify", file); !strings.Contains(out, says) {
			t.Errorf("verified by node3: %s", out)
		}
	}
	verifiedOffline(t, d, packageFile, receipt, half)
	var list []coverage.PackageView
	if err := json.Unmarshal([]byte(d.must(t, 0, "", "sync", "list", "--state", "imported", "-o", "json")), &list); err != nil || !slices.ContainsFunc(list, func(v coverage.PackageView) bool { return v.ID == id && v.Detail == "imported on both nodes" }) {
		t.Errorf("the list: %+v, %v", list, err)
	}
	if out := d.must(t, 0, "", "sync", "list"); !strings.Contains(strings.Join(strings.Fields(out), " "), "by file imported on both nodes") {
		t.Errorf("the table:\n%s", out)
	}
}

// javaKey takes a key and certificate made by keytool on node1 to the others, where jarsigner uses it.
func javaKey(t *testing.T, d *testDemo) {
	dir := t.TempDir()
	cfg := func(i int) string {
		path := filepath.Join(dir, d.Nodes[i].Name+".cfg")
		text := fmt.Sprintf("name = %s\nlibrary = %s\nslot = %d\nattributes(*, CKO_PRIVATE_KEY, *) = {\n  CKA_EXTRACTABLE = true\n  CKA_SENSITIVE = true\n}\n",
			d.Nodes[i].Name, d.Nodes[i].Module, slotNumber(t, d, i))
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	store := func(i int) []string {
		return []string{"-keystore", "NONE", "-storetype", "PKCS11", "-storepass:env", "PIN", "-providerClass", "sun.security.pkcs11.SunPKCS11", "-providerArg", cfg(i)}
	}
	first := foreign{d, 0}
	first.run(t, "keytool", append(store(0), "-genkeypair", "-alias", "java-ca", "-keyalg", "EC", "-groupname", "secp384r1", "-sigalg", "SHA384withECDSA",
		"-dname", "CN=Java CA", "-validity", "100")...)
	cert := filepath.Join(dir, "cert.pem")
	first.run(t, "keytool", append(store(0), "-exportcert", "-rfc", "-alias", "java-ca", "-file", cert)...)
	d.waitCoverage(t, 0, "java-ca", coverage.Missing, "node2", "node3")
	d.carry(t, 0, d.Slots[0].Label, 1, 2)
	trust := filepath.Join(dir, "trust.p12")
	first.run(t, "keytool", "-importcert", "-noprompt", "-alias", "ca", "-file", cert, "-keystore", trust, "-storepass:env", "PIN")
	for i := 1; i < demoNodes; i++ {
		f := foreign{d, i}
		f.run(t, "keytool", append(store(i), "-list", "-alias", "java-ca")...)
		jar := filepath.Join(dir, d.Nodes[i].Name+".jar")
		f.run(t, "jar", "--create", "--file", jar, "-C", dir, "cert.pem")
		f.run(t, "jarsigner", append(store(i), jar, "java-ca")...)
		f.run(t, "jarsigner", "-verify", "-strict", "-keystore", trust, "-storepass:env", "PIN", jar, "ca") // fails at what is not signed, or by another key
	}
}

// slotNumber is what the module calls the demo's slot on a node.
func slotNumber(t testing.TB, d *testDemo, i int) uint {
	t.Helper()
	var modules []modules.View
	if err := json.Unmarshal([]byte(d.must(t, i, "", "hsm", "-o", "json")), &modules); err != nil {
		t.Fatal(err)
	}
	for _, m := range modules {
		for _, tok := range m.Tokens {
			if tok.Label == d.Slots[0].Label {
				return tok.SlotID
			}
		}
	}
	t.Fatalf("%s shows no token %s", d.Nodes[i].Name, d.Slots[0].Label)
	return 0
}
