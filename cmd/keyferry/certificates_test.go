package main

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm/hsmtest"
)

// TestCertificatesCommand lists a signed certificate, and runs the commands that "show" proposes for it.
func TestCertificatesCommand(t *testing.T) {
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

	request := filepath.Join(dir, "mail.csr")
	for _, command := range []string{
		"init --name pki", "slots create ca", "keys create ca root", "keys certify ca root --name Root", "keys crl enable ca root",
		"keys create ca mail", "keys request ca mail --purpose tls --host mail.example.com --host imap.example.com --file " + request,
		"keys sign-request ca root " + request + " --purpose tls --days 20",
	} {
		run(command)
	}

	run("certs", "mail.example.com valid", "Root valid", "self-signed", "- needed")
	run("cert list --check --days 19", "No certificate matches")
	for command, status := range map[string]int{
		"certificates --check --days 21": base.ExitNo, "certificates --days 0": base.ExitUsage, "certificates --state good": base.ExitUsage,
	} {
		if _, err := n.keyferry("", strings.Fields(command)...); base.ExitStatus(err) != status {
			t.Errorf("%s: %v, want the status %d", command, err, status)
		}
	}

	var proposed []string
	for line := range strings.Lines(run("cert show imap.example.com", "Issuer CN=Root")) {
		if _, command, found := strings.Cut(line, " keyferry "); found {
			proposed = append(proposed, strings.Replace(command, "REASON", "superseded --yes", 1))
		}
	}
	if len(proposed) != 2 {
		t.Fatalf("it proposes %q", proposed)
	}
	run(proposed[0], "BEGIN CERTIFICATE")
	run(proposed[1])

	var answer api.ListCertificatesResponse
	err := json.NewDecoder(strings.NewReader(run("certificates --state revoked -o json"))).Decode(&answer)
	if err != nil || len(answer.Certificates) != 1 || answer.Certificates[0].Revoked.Reason != "superseded" {
		t.Errorf("%+v, %v", answer, err)
	}
	run("certificates --check --days 21")
}
