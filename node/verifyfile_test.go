package node

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/keys/keysync"
)

// picOf is the identity certificate of a node.
func picOf(t testing.TB, m *Member, name string) *x509.Certificate {
	t.Helper()
	pic, err := x509.ParseCertificate(m.State().Nodes[name].Identity)
	if err != nil {
		t.Fatal(err)
	}
	return pic
}

// judgedOffline verifies a package of node1 and a receipt of node3 as on a machine that has two certificates and no
// daemon.
func judgedOffline(t *testing.T, m *Member, file []byte, jws string) {
	t.Helper()
	owner, one, three := m.Identity.Owner(), picOf(t, m, "node1"), picOf(t, m, "node3")
	key, err := ecdsa.GenerateKey(elliptic.P521(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	der, err := identity.OwnerCertificate("another", key, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	stranger, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	flipped := bytes.Clone(file)
	flipped[len(file)-1] ^= 1
	now := time.Now()
	for _, c := range []struct {
		name       string
		file       string
		owner, pic *x509.Certificate
		now        time.Time
		says       []string // findings
	}{
		{"a package", string(file), owner, one, now, nil},
		{"a receipt", jws + "\n", owner, three, now, nil},
		{"a receipt, years later", jws, owner, three, now.AddDate(20, 0, 0), nil},
		{"another node's certificate", string(file), owner, three, now, []string{`that of "node3"`}},
		{"another node's certificate, receipt", jws, owner, one, now, []string{`that of "node1"`}},
		{"another owner", string(file), stranger, one, now, []string{"is not valid"}},
		{"no owner", string(file), one, one, now, []string{"not an owner certificate"}},
		{"damaged", string(flipped), owner, one, now, []string{"damaged"}},
		{"truncated", string(file[:len(file)-1]), owner, one, now, []string{"cut short"}},
		{"bytes behind it", string(file) + "x", owner, one, now, []string{""}},
		{"expired", string(file), owner, one, now.AddDate(0, 0, 30), []string{"it expired at"}},
		{"from the future", string(file), owner, one, now.Add(-48 * time.Hour), []string{"it is from the future", "is not valid before"}},
		{"half a receipt", jws[:len(jws)/2], owner, three, now, []string{"receipt"}},
		{"a receipt and more", jws + "x", owner, three, now, []string{"receipt"}},
	} {
		v, err := keysync.VerifyFile(strings.NewReader(c.file), c.owner, c.pic, c.now)
		if err != nil {
			t.Errorf("%s: %v", c.name, err)
			continue
		}
		if all := strings.Join(v.Findings, "; "); v.Good() != (len(c.says) == 0) {
			t.Errorf("%s: %q", c.name, all)
		} else {
			for _, want := range c.says {
				if !strings.Contains(all, want) {
					t.Errorf("%s: no %q in %q", c.name, want, all)
				}
			}
		}
		if len(v.Unjudged) == 0 {
			t.Errorf("%s: it claims to judge everything", c.name)
		}
	}
	for _, c := range []struct{ file, says string }{{"", "empty"}, {"PK\x03\x04", "ZIP"}, {"Dear administrator,\n", ""}, {string(file[:100]), ""}} {
		if v, err := keysync.VerifyFile(strings.NewReader(c.file), owner, one, now); err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%q: %+v, %v", c.file, v, err)
		}
	}
}

// formatLines are the commands of syncpkg/FORMAT.md, by the word behind ```sh.
func formatLines(t *testing.T) map[string]string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "syncpkg", "FORMAT.md"))
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]string{}
	for _, block := range strings.Split(string(text), "\n```sh ")[1:] {
		name, rest, _ := strings.Cut(block, "\n")
		script, _, ok := strings.Cut(rest, "\n```")
		if !ok {
			t.Fatalf("the block %q has no end", name)
		}
		found[name] = script
	}
	return found
}

// verifiedByTools runs the lines of FORMAT.md, on what is good and on what is not.
func verifiedByTools(t *testing.T, m *Member, file []byte, jws string) {
	t.Helper()
	for _, tool := range []string{"sh", "openssl", "jose", "jq", "sed", "od", "base64", "sha256sum"} {
		hsmtest.Tool(t, tool)
	}
	script := formatLines(t)
	script["header"], _, _ = strings.Cut(script["head"], "jose") // so that openssl alone judges
	run := func(file, jws string, pic *x509.Certificate, names ...string) (string, error) {
		dir := t.TempDir()
		for name, content := range map[string][]byte{"package": []byte(file), "receipt": []byte(jws),
			"owner.pem": pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: m.Identity.Owner().Raw}), "pic.pem": pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: pic.Raw})} {
			if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		all := "set -e\n"
		for _, name := range names {
			if script[name] == "" {
				t.Fatalf("FORMAT.md has no lines %q", name)
			}
			all += script[name] + "\n"
		}
		cmd := exec.CommandContext(t.Context(), "sh", "-c", all)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "F=package", "S=receipt", "OWNER=owner.pem", "CERT=pic.pem", "LC_ALL=C")
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	one, three := picOf(t, m, "node1"), picOf(t, m, "node3")
	for _, c := range []struct {
		says  string
		pic   *x509.Certificate
		names []string
	}{
		{"node1", one, []string{"owner", "key", "head", "body"}},
		{"", one, []string{"key", "header", "openssl"}},
		{" imported\n", three, []string{"owner", "key", "statement"}},
	} {
		if out, err := run(string(file), jws, c.pic, c.names...); err != nil || !strings.Contains(out, c.says) {
			t.Errorf("%v: %v\n%s", c.names, err, out)
		}
	}
	changed := strings.Replace(string(file), `"slot": "demo"`, `"slot": "deno"`, 1)
	for i, c := range []struct {
		file, jws string
		pic       *x509.Certificate
		names     []string
	}{
		{changed, jws, one, []string{"key", "head"}},
		{changed, jws, one, []string{"key", "header", "openssl"}},
		{string(file), jws, three, []string{"key", "head"}},
		{string(file[:len(file)-1]), jws, one, []string{"key", "head", "body"}},
		{string(file) + "x", jws, one, []string{"key", "head", "body"}},
		{string(file), jws, one, []string{"key", "statement"}},
		{string(file), jws[:len(jws)-4] + "AAAA", three, []string{"key", "statement"}},
	} {
		if out, err := run(c.file, c.jws, c.pic, c.names...); err == nil {
			t.Errorf("case %d, %v: the tools find nothing wrong\n%s", i, c.names, out)
		}
	}
	if out, err := run(string(file), jws, three, "key", "statement", "header", "about"); err != nil {
		t.Errorf("about: %v\n%s", err, out)
	}
	if out, err := run(changed, jws, three, "key", "statement", "header", "about"); err == nil {
		t.Errorf("a receipt of another package passes\n%s", out)
	}
}
