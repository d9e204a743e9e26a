package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/daemon/config"
	"github.com/keyferry/keyferry/internal/daemon/demo"
)

// TestTwoTierPKI follows the worked design with a lone node as the root, and the demo's nodes as the issuing cluster. The first line
// of each block says where it runs.
func TestTwoTierPKI(t *testing.T) {
	t.Parallel()
	hsmtest.Tool(t, "openssl")
	dir := t.TempDir()
	stick := t.TempDir()
	nas := t.TempDir()
	root := configured(t, dir, "root", hsmtest.SoftHSM(t, filepath.Join(dir, "softhsm")), func(*config.File, int) {})
	root.start()
	root.must("", "init", "--name", "Example Root")
	temporary := root.answer("temporary_password", "people", "create", "admin", "--role", "security-officer", "--role", "crypto-officer")
	const password = "a long way to Tipperary\n"
	root.must(temporary+"\n"+password, "people", "change-password", "admin")

	d := startDemo(t, filepath.Join(dir, "demo"), hsmtest.Ports(t, demo.PortCount))
	for i := range d.Nodes {
		allowed := fmt.Sprintf("allowed_addresses = [%q]\n", nas)
		if err := os.WriteFile(d.conf(i), []byte(allowed+readString(t, d.conf(i))), 0o600); err != nil {
			t.Fatal(err)
		}
		d.must(t, i, "", "reload")
	}

	nodes := map[string]*loneNode{"# on the root": root, "# on node1": {t: t, socket: d.Nodes[0].Socket}}
	recoveryCodes := map[*loneNode]string{}
	paths := strings.NewReplacer("/media/stick", stick, "/mnt/nas/keyferry", nas)
	term := openTerminal(t, dir)
	for _, s := range printedSteps(t, "../../docs/guides/two-tier-pki.md") {
		where, commands, _ := strings.Cut(s.commands, "\n")
		n := nodes[where]
		typed := "the code of the root\n"
		switch {
		case n == nil:
			t.Fatalf("this block does not say where it runs:\n%s", s.commands)
		case commands == "keyferry backup code\n": // its output has to be typed back
			recoveryCodes[n] = n.recoveryCode()
			continue
		case strings.Contains(commands, "backup drill"):
			typed = recoveryCodes[n]
		}

		s.commands = fmt.Sprintf(". demo/env; KEYFERRY_SOCKET='%s'\n%s", n.socket, paths.Replace(commands))
		term.follow(t, s, typed)
	}

	for n, slot := range map[*loneNode]string{root: "RootCA", nodes["# on node1"]: "IssuingCA"} {
		if out := n.must("", "domains", "show", slot); !strings.Contains(out, "has the check value") {
			t.Errorf("slot %s has no key domain:\n%s", slot, out)
		}
	}

	root.daemon.stop() // the root is lost
	dir = t.TempDir()
	next := configured(t, dir, "root", hsmtest.SoftHSM(t, filepath.Join(dir, "softhsm")), func(*config.File, int) {})
	code := filepath.Join(dir, "code")
	if err := os.WriteFile(code, []byte("the next code of the root\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	next.start()
	next.must(recoveryCodes[root]+password, "cluster", "restore", stick, "--as", "admin", "--yes", "--code-file", "RootCA="+code)
	next.must("", "keys", "crl", "import", "RootCA", "root-2026", filepath.Join(stick, "root.crl"))
	next.must("", "keys", "crl", "sign", "RootCA", "root-2026")
}
