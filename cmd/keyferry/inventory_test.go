package main

import (
	"crypto/sha256"
	"encoding/csv"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm/hsmtest"
)

// inventory returns the rows of one kind, each by column.
func (n *loneNode) inventory(kind string) (rows []map[string]string) {
	n.t.Helper()
	table, err := csv.NewReader(strings.NewReader(n.must("", "inventory"))).ReadAll()
	if err != nil {
		n.t.Fatal(err)
	}
	for _, cells := range table[1:] {
		row := map[string]string{}
		for i, column := range table[0] {
			row[column] = cells[i]
		}
		if row["kind"] == kind {
			rows = append(rows, row)
		}
	}
	return rows
}

// checkCertificate compares a row of the inventory with what OpenSSL reads in a file.
func (ca certificateAuthority) checkCertificate(row map[string]string, file, form string) {
	ca.t.Helper()
	field := func(flag string) string {
		_, value, _ := strings.Cut(ca.run("openssl", "x509", "-in", file, "-inform", form, "-noout", "-nameopt", "RFC2253", flag), "=")
		return strings.TrimSpace(value)
	}

	ends, err := time.Parse("Jan _2 15:04:05 2006 MST", field("-enddate"))
	if err != nil {
		ca.t.Fatal(err)
	}
	want := map[string]string{"subject": field("-subject"), "issuer": field("-issuer"), "not_after": ends.UTC().Format(time.RFC3339),
		"certificate_serial": strings.ToLower(strings.TrimLeft(field("-serial"), "0"))}
	if form == "DER" {
		content, _ := os.ReadFile(file) // OpenSSL has just read it
		want["certificate_sha256"] = fmt.Sprintf("%x", sha256.Sum256(content))
	}
	for column, cell := range want {
		if row[column] != cell {
			ca.t.Errorf("%s is %q, and OpenSSL says %q", column, row[column], cell)
		}
	}
}

// checkKey compares a row of the inventory with the token.
func (ca certificateAuthority) checkKey(row map[string]string) {
	ca.t.Helper()
	file := filepath.Join(ca.t.TempDir(), "object.der")
	label := strings.TrimPrefix(row["label"], "'")
	tokens := ca.run("pkcs11-tool", "--module", ca.soft.Path, "--list-token-slots")
	listing := strings.Join(strings.Fields(ca.token("--list-objects", "--type", "privkey")+tokens), " ")
	for _, want := range []string{"label: " + label + " ID: " + row["id"], "token label : " + row["token"] + " token manufacturer : " + row["manufacturer"] +
		" token model : " + row["model"], "firmware version : " + row["firmware"] + " serial num : " + row["token_serial"]} {
		if !strings.Contains(listing, want+" ") {
			ca.t.Errorf("pkcs11-tool does not say %q: %s", want, listing)
		}
	}

	ca.token("--read-object", "--type", "cert", "--id", row["id"], "--output-file", file)
	ca.checkCertificate(row, file, "DER")

	public := filepath.Join(ca.t.TempDir(), "public.pem")
	ca.run("openssl", "x509", "-in", file, "-inform", "DER", "-noout", "-pubkey", "-out", public)
	if der := ca.run("openssl", "pkey", "-pubin", "-in", public, "-outform", "DER"); fmt.Sprintf("%x", sha256.Sum256([]byte(der))) != row["fingerprint"] {
		ca.t.Errorf("the fingerprint of %s is not the SHA-256 of its public key", label)
	}
	size := map[string]string{"EC P-384": "NIST CURVE: P-384", "RSA 2048": "(2048 bit)"}[row["algorithm"]]
	if text := ca.run("openssl", "pkey", "-pubin", "-in", public, "-noout", "-text"); size == "" || !strings.Contains(text, size) {
		ca.t.Errorf("%s is listed as %s, and OpenSSL says %s", label, row["algorithm"], text)
	}
}

func TestInventoryAgreesWithOtherTools(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	soft := hsmtest.SoftHSM(t, filepath.Join(dir, "softhsm"))
	ca := certificateAuthority{t, soft}
	n := configured(t, dir, "node1", soft, func(*config.File, int) {})
	n.start()
	n.must("", "init", "--name", "pki")
	n.must(caCode+"\n", "slots", "create", "payments", "--mode", "manual")
	n.must("", "keys", "create", "payments", "root", "--type", "ec-p384", "--purpose", "ca")
	n.must("", "keys", "certify", "payments", "root", "--name", "Example Root")
	n.must("", "keys", "create", "payments", "old", "--purpose", "other", "--no-certificate")
	n.must("", "keys", "destroy", "payments", "old", "--confirm", "old")

	// Other programs create a key with a certificate, and a request that the root signs.
	path := func(name string) string { return filepath.Join(dir, name) }
	ca.run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-noenc", "-keyout", path("key.pem"), "-subj", "/CN=Other CA",
		"-outform", "DER", "-out", path("ca.der"))
	ca.run("openssl", "req", "-new", "-key", path("key.pem"), "-subj", "/CN=www.example.org", "-out", path("request.pem"))
	ca.token("--write-object", path("key.pem"), "--type", "privkey", "--id", "0a", "--label", "=1+1", "--usage-sign")
	ca.token("--write-object", path("ca.der"), "--type", "cert", "--id", "0a", "--label", "=1+1")
	signed := n.must("", "keys", "sign-request", "payments", "root", path("request.pem"), "--purpose", "tls", "--host", "www.example.org")
	if err := os.WriteFile(path("server.pem"), []byte(signed), 0o600); err != nil {
		t.Fatal(err)
	}

	var keys []map[string]string
	n.wait("the inventory has the keys", func() bool {
		keys = n.inventory("key")
		return len(keys) == 3 && keys[0]["subject"] != "" && keys[1]["state"] == "destroyed"
	})
	if keys[0]["label"] != "'=1+1" || keys[2]["purpose"] != "ca" || keys[2]["checked"] != "yes" {
		t.Errorf("the keys are %q", keys)
	}
	ca.checkKey(keys[0])
	ca.checkKey(keys[2])

	certificates := n.inventory("certificate")
	if len(certificates) != 3 || certificates[2]["signed_by"] != keys[2]["fingerprint"] {
		t.Fatalf("the certificates are %q", certificates)
	}
	ca.checkCertificate(certificates[2], path("server.pem"), "PEM")

	n.must("", "slots", "deactivate", "payments", "--backup=false")
	n.wait("the closed slot is not checked", func() bool { return n.inventory("hsm")[0]["checked"] == "no" })
	if root := n.inventory("key")[2]; root["checked"] != "no" || root["not_after"] != keys[2]["not_after"] {
		t.Errorf("in a closed slot, the root is %q", root)
	}

	n.must("", "inventory", "--file", path("inventory.json"))
	if content, err := os.ReadFile(path("inventory.json")); !strings.Contains(string(content), `"specVersion": "1.6"`) {
		t.Errorf("a file that ends in .json has %.100q: %v", content, err)
	}
	n.must("", "inventory", "--file", path("inventory.csv"))
	if content, err := os.ReadFile(path("inventory.csv")); !strings.HasPrefix(string(content), "\ufeffkind,") {
		t.Errorf("a CSV file begins with %.20q, and not with a byte order mark: %v", content, err)
	}
	n.refuses("csv or cyclonedx", "", "inventory", "--format", "xml")
}
