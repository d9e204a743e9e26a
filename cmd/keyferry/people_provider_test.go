package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/oidctest"
)

func TestProviderByCommand(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	provider := oidctest.Start()
	t.Cleanup(provider.Close)
	ca := filepath.Join(dir, "provider.pem")
	if err := os.WriteFile(ca, []byte(provider.CA), 0o644); err != nil {
		t.Fatal(err)
	}

	n := configured(t, dir, "node1", hsmtest.SoftHSM(t, filepath.Join(dir, "softhsm")), func(c *config.File, _ int) {
		c.Allowed = []string{provider.Address}
	})
	n.start()
	n.must("", "init", "--name", "pki")

	set := "people provider set " + provider.Issuer
	for _, c := range []struct {
		in, command string
		fails       bool
		says        string
	}{
		{"", "people provider", false, "/login/company/callback"},
		{"", "people create paula --company-login", true, "keyferry people provider set"},
		{"secret\n", set + "/.well-known/openid-configuration --client-id keyferry", true, "before /.well-known/"},
		{"secret\n", set + " --client-id keyferry", true, "with --issuer-file"},
		{"secret\n", set + " --client-id keyferry --issuer-file " + ca, true, "does not accept the client ID or the client secret"},
		{oidctest.ClientSecret + "\n", set + " --client-id keyferry --issuer-file " + ca, false, provider.Issuer},
		{"", set + " --scopes profile,groups", false, "openid profile groups"},
		{"", "people create paula --role auditor --group auditor=pki", true, "does not use the company login"},
		{"", "people create paula --role auditor --group king=pki --company-login", true, "must be ROLE=GROUP"},
		{"", "people create paula --role auditor --group auditor=cn=pki,dc=example --company-login", false, "/login/link?code="},
		{"", "people list", false, "(in group cn=pki,dc=example)  link not used yet"},
		{"", "people roles paula --role auditor --role crypto-user --yes", false, "are set"},
		{"", "people show paula", false, "auditor (in group cn=pki,dc=example) crypto-user"},
		{"", "people roles paula --role auditor --group auditor= --dry-run", false, "no longer requires the group"},
		{"", "people link paula --yes", false, "/login/link?code="},
		{"", "people link paula --yes", false, "adds no passkey"},
		{"", "people roles paula --role auditor --group auditor= --yes", false, "are set"},
		{"", "people list", false, "auditor  link not used yet"},
		{"", "custodians setup paula", true, "so it has no password"},
		{"", "api-tokens create ci --account paula --role auditor", true, "so it has no password"},
		{"", "people provider remove --yes", false, "is removed"},
		{"", "people show paula", false, "bound to a former provider"},
	} {
		out, err := n.keyferry(c.in, strings.Fields(c.command)...)
		if err != nil {
			out = err.Error()
		}
		if (err != nil) != c.fails || !strings.Contains(out, c.says) {
			t.Errorf("%s: %v\n%s", c.command, err, out)
		}
	}
}
