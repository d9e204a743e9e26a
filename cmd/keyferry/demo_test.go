package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/coverage"
)

// TestDemo runs the demo once and plays everything on it that an administrator, other programs and bad
// luck do.
func TestDemo(t *testing.T) {
	t.Parallel()
	hsmtest.SoftHSMLibrary(t)
	dir := t.TempDir()
	base := hsmtest.Ports(t, 2*demoNodes)
	d := startDemo(t, dir, base, "--story", "--sync", "manual")
	checkReady(t, d, dir, base)
	t.Run("browser", func(t *testing.T) { browserStory(t, d) })
	t.Run("pkcs11-tool", func(t *testing.T) { foreignKey(t, d) })
	t.Run("keytool", func(t *testing.T) { javaKey(t, d) })
	t.Run("CA program", func(t *testing.T) { caProgram(t, d) })
	t.Run("key files", func(t *testing.T) { importedKeys(t, d) })
	t.Run("memory", func(t *testing.T) {
		needRoot(t)
		noKeysInMemory(t, d)
	})
	t.Run("bad input", func(t *testing.T) { badInput(t, d) })
	t.Run("access", func(t *testing.T) { accessByCommand(t, d) })
	t.Run("policy", func(t *testing.T) { policyByCommand(t, d) })
	t.Run("slots", func(t *testing.T) { slotsByCommand(t, d) })
	t.Run("identity", func(t *testing.T) { identCluster(t, d) })
	t.Run("new keys", func(t *testing.T) { rekeyDemo(t, d) })
	t.Run("trust while one dies", func(t *testing.T) { trustWhileOneDies(t, d) }) // the next one starts it again
	t.Run("killed daemons", func(sub *testing.T) { killedOnTheWay(t, sub, d) })
	t.Run("power cut", func(sub *testing.T) { powerCut(t, sub, d) })
	t.Run("frozen leader", func(t *testing.T) { leaderFreezes(t, d) })
	t.Run("people", func(t *testing.T) { peopleByCommand(t, d) })
	t.Run("settings", func(t *testing.T) { settingsByCommand(t, d) })
	t.Run("audit", func(t *testing.T) { auditedRun(t, d) })
	t.Run("load", func(t *testing.T) { underLoad(t, d, 5*time.Second, 1000) })
	if t.Failed() {
		return
	}
	t.Run("again", func(t *testing.T) {
		d.stop(t)
		again := startDemo(t, dir, base, "--story")
		again.waitCoverage(t, 2, "foreign", coverage.Present, "node1", "node2", "node3")
		if again.Admin != d.Admin || again.Slots[0] != d.Slots[0] {
			t.Error("the demo has other secrets than before")
		}
		nodesByCommand(t, again)
		lostQuorum(t, again)
	})
}

// checkReady holds the ready file to what other programs rely on.
func checkReady(t *testing.T, d *testDemo, dir string, base int) {
	t.Helper()
	if len(d.Nodes) != 3 || d.Admin.User != "admin" || d.Admin.Password == "" || d.RecoveryCode != "" {
		t.Errorf("ready: %+v", d.Ready)
	}
	for i, n := range d.Nodes {
		if n.Name != fmt.Sprintf("node%d", i+1) || n.WebConf != fmt.Sprintf("https://127.0.0.1:%d", base+i) || !strings.HasPrefix(n.Socket, filepath.Join(dir, n.Name)) ||
			n.Env["SOFTHSM2_CONF"] == "" || n.PID == 0 {
			t.Errorf("ready: %+v", n)
		}
	}
	if len(d.Slots) != 2 || d.Slots[0].Label != "demo-ca" || d.Slots[0].Mode != "manual" || len(d.Slots[0].PIN) < 8 || d.Slots[1].Label != "demo-auto" || d.Slots[1].Mode != "generated" {
		t.Errorf("ready: %+v", d.Slots)
	}
	if pem, err := os.ReadFile(d.CAFile); err != nil || !strings.Contains(string(pem), "BEGIN CERTIFICATE") {
		t.Errorf("CA file: %v", err)
	}
	info, err := os.Stat(filepath.Join(dir, "ready.json"))
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the ready file, which holds secrets: %v, %v", info.Mode(), err)
	}
}

// badInput is what a person types wrong on the command line. Each says what was wrong, and ends with a
// status that is not 0.
func badInput(t *testing.T, d *testDemo) {
	dir := t.TempDir()
	text := filepath.Join(dir, "letter.txt")
	if err := os.WriteFile(text, []byte("Dear administrator,\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name, in, says string
		args           []string
	}{
		{"no such file", "", "no such file", []string{"sync", "import", filepath.Join(dir, "absent")}},
		{"a text file", "", "not a", []string{"sync", "import", text}},
		{"a text file, inspected offline", "", "not a", []string{"sync", "inspect", "--offline", text}},
		{"no such slot", "", "nowhere", []string{"sync", "create", "--slot", "nowhere", "--file", filepath.Join(dir, "x")}},
		{"no such node", "", "node9", []string{"sync", "create", "--slot", "demo-ca", "--to", "node9", "--file", filepath.Join(dir, "x")}},
		{"itself", "", "node1", []string{"sync", "create", "--slot", "demo-ca", "--to", "node1", "--file", filepath.Join(dir, "x")}},
		{"no such key", "", "no key", []string{"sync", "create", "--slot", "demo-ca", "--key", "no-such-key", "--file", filepath.Join(dir, "x")}},
		{"nothing missing", "", "nothing to send", []string{"sync", "create", "--slot", "demo-auto", "--file", filepath.Join(dir, "x")}},
		{"no code", "", "standard input", []string{"slots", "activate", "demo-ca"}},
		{"a short code", "short\n", "at least 8", []string{"slots", "create", "new", "--mode", "manual", "--no-backup", "--domain=false"}},
		{"a wrong old code", "wrong code\nanother code\n", "wrong", []string{"slots", "change-code", "demo-ca"}},
		{"an unknown mode", "code code\n", "mode", []string{"slots", "mode", "demo-ca", "sometimes"}},
		{"one custodian", "", "at least two", []string{"slots", "custodians", "demo-ca", "--holders", "admin"}},
		{"custodians of no slot", "", "no slot", []string{"slots", "custodians", "nowhere", "--holders", "admin,zoe"}},
		{"a custodian without name", "", "--as", []string{"slots", "contribute"}},
		{"a custodian without account", "some passphrase\n", "no account", []string{"slots", "contribute", "--as", "zoe"}},
		{"a slot that is open everywhere", "some code\n", "not closed", []string{"slots", "activate", "demo-ca", "--node", "all"}},
		{"a key that is not there", "", "no node holds", []string{"keys", "show", "demo-ca", "x"}},
		{"a slot instead of a key", "", "name the slot and the key", []string{"keys", "show", "demo-ca"}},
		{"keys of what kind", "", "cannot show", []string{"keys", "list", "--show", "all"}},
		{"a key without a new name", "", "new label", []string{"keys", "rename", "demo-ca", "x"}},
		{"removing without a word", "", "--confirm", []string{"keys", "remove", "demo-ca", "x"}},
		{"removing what is not there", "", "no node holds", []string{"keys", "remove", "demo-ca", "x", "--confirm", "x"}},
		{"destroying without a word", "", "--confirm", []string{"keys", "destroy", "demo-ca", "foreign"}},
		{"destroying by another name", "", "nothing was destroyed", []string{"keys", "destroy", "demo-ca", "foreign", "--confirm", "Foreign"}},
		{"destroying what is not there", "", "no node holds", []string{"keys", "destroy", "demo-ca", "x", "--confirm", "x"}},
		{"waiting for no key", "", "label of the key", []string{"wait", "--slot", "demo-ca"}},
		{"waiting in no slot", "", "nowhere", []string{"wait", "--slot", "nowhere", "--label", "x"}},
		{"waiting for no node", "", "--nodes", []string{"wait", "--slot", "demo-ca", "--label", "x", "--nodes", "0"}},
		{"waiting for too many nodes", "", "1 to 3 nodes", []string{"wait", "--slot", "demo-ca", "--label", "x", "--nodes", "4"}},
		{"a key that nobody makes", "", "no node has reported such a key", []string{"wait", "--slot", "demo-ca", "--label", "x", "--timeout", "0"}},
		{"an unknown format", "", "table or json", []string{"keys", "list", "-o", "yaml"}},
		{"init again", "", "already", []string{"init"}},
		{"an unknown command", "", "unknown command", []string{"launch"}},
		{"an argument too many", "", "not expected", []string{"keys", "list", "demo-ca", "foreign"}},
		{"a signing client of no slot", "", "nowhere", []string{"clients", "add", "build", "--slot", "nowhere"}},
		{"a signing client that is not there", "", "build", []string{"clients", "revoke", "build"}},
		{"an app without slot", "", "slot", []string{"apps", "add", "ejbca"}},
		{"an app with a path", "", "command", []string{"apps", "add", "ejbca", "--slot", "demo-ca", "--command", "../../bin/sh"}},
		{"an audit trail of no day", "", "neither a day", []string{"audit", "export", "--since", "yesterday", "--file", filepath.Join(dir, "x")}},
		{"an audit trail without a file", "", "--file", []string{"audit", "export"}},
		{"a code that all can read", "", "0440", []string{"apps", "add", "ejbca", "--slot", "demo-ca", "--codes", "file", "--mode", "0444"}},
		{"an app after one that is not", "", "nginx", []string{"apps", "add", "ejbca", "--slot", "demo-ca", "--after", "nginx"}},
		{"two ways to restart an app", "", "webhook", []string{"apps", "add", "ejbca", "--slot", "demo-ca", "--unit", "x.service", "--webhook", "x"}},
		{"an app that is not there", "", "ejbca", []string{"apps", "show", "ejbca"}},
		{"no such app", "", "ejbca", []string{"apps", "restart", "ejbca"}},
	} {
		out, err := d.process(0, c.in, c.args...)
		if err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: %v\n%s", c.name, err, out)
		}
	}
	if _, err := os.Stat(filepath.Join(dir, "x")); err == nil {
		t.Error("a package file was left behind")
	}
}
