package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/keys/issuing"
)

// TestCertifyCommands previews, signs and renews with the flags of the guide, with the root in a slot of its own.
func TestCertifyCommands(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n := configured(t, dir, "node1", hsmtest.SoftHSM(t, filepath.Join(dir, "softhsm")), func(*config.File, int) {})
	n.start()

	run := func(command string, says ...string) string {
		t.Helper()
		out := n.must("", strings.Fields(command)...)
		for _, text := range says {
			if !strings.Contains(strings.Join(strings.Fields(out), " "), text) {
				t.Errorf("%s does not say %q:\n%s", command, text, out)
			}
		}
		return out
	}

	run("init --name pki")
	n.must("code of the root\n", "slots", "create", "RootCA", "--mode", "manual")
	for _, command := range []string{"slots create IssuingCA", "keys create RootCA --label root", "keys create IssuingCA --label issuing"} {
		run(command)
	}
	run("keys certify RootCA root --name Root --dry-run", "Subject CN=Root", "nothing was signed")
	run("keys certify RootCA root --name Root --path-length 1")

	request := filepath.Join(dir, "issuing.csr")
	chain := filepath.Join(dir, "issuing.pem")
	save := func(file, command string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(run(command)), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	save(request, "keys request IssuingCA issuing --purpose ca --name Issuing --unit PKI")
	sign := "keys sign-request RootCA root " + request + " --purpose ca --days 100 --permit example.com --crl-url ldap:///CN=Root,DC=example"
	var plan issuing.Plan
	if err := json.Unmarshal([]byte(run(sign+" --dry-run -o json", "permitted DNS:example.com")), &plan); err != nil {
		t.Fatal(err)
	}

	n.refuses("would differ from its preview", "", strings.Fields(sign+" --permit example.org --planned "+plan.Digest)...)
	n.refuses("--planned is empty", "", strings.Fields(sign+" --planned=")...)
	save(chain, sign+" --planned "+plan.Digest)
	run("keys import-certificate IssuingCA issuing " + chain)

	key := filepath.Join(dir, "key.pem")
	if err := os.WriteFile(key, []byte("-----BEGIN EC PRIVATE KEY-----\nMAMCAQE=\n-----END EC PRIVATE KEY-----\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	n.refuses(key+" contains a private key", "", "keys", "import-certificate", "IssuingCA", "issuing", key)

	const renew = "keys certify IssuingCA issuing --replace"
	run(renew+" --unit= --permit= --crl-url= --dry-run",
		"Subject CN=Issuing (before: CN=Issuing,OU=PKI)", "Name constraints none (before: permitted DNS:example.com)",
		"CRL addresses none (before: ldap:///CN=Root,DC=example)", "Warning The subject changes")
	n.refuses("The subject changes", "", strings.Fields(renew+" --unit=")...)
	run(renew, "Subject CN=Issuing,OU=PKI", "Issuer CN=Root")

	const history = "keys certificate-history IssuingCA issuing"
	var status issuing.Status
	if err := json.Unmarshal([]byte(run(history+" -o json")), &status); err != nil || len(status.Earlier) != 1 {
		t.Fatalf("the earlier certificates are %+v: %v", status.Earlier, err)
	}

	putBack := history + " " + status.Earlier[0].SHA256 + " --put-back --confirm"
	run(putBack+" --dry-run", "Nothing was changed")
	run(putBack)
	if err := json.Unmarshal([]byte(run(history+" -o json")), &status); err != nil || strings.Contains(putBack, status.Earlier[0].SHA256) {
		t.Errorf("the certificate is still an earlier one: %+v, %v", status.Earlier, err)
	}

	run("keys create IssuingCA www")
	run("keys certify IssuingCA www --purpose tls --host www.example.com --ca issuing", "Issuer CN=Issuing,OU=PKI Its issuer CN=Root")
	run("slots deactivate RootCA --backup=false")
	n.refuses(`whose key is in the closed slot "RootCA"`, "", strings.Fields(renew)...)
}
