package main

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/terminaltest"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node"
)

func emptyNode(t *testing.T, name string) *loneNode {
	t.Helper()
	dir := t.TempDir()
	n := configured(t, dir, name, hsmtest.SoftHSM(t, filepath.Join(dir, "softhsm")), func(*config.File, int) {})
	n.start()
	return n
}

// admits lets a new node join.
func (n *loneNode) admits(name string) *loneNode {
	n.t.Helper()
	var invitation node.Invitation
	if err := json.Unmarshal([]byte(n.must("", "nodes", "invite", name, "-o", "json")), &invitation); err != nil {
		n.t.Fatal(err)
	}

	other := emptyNode(n.t, name)
	other.must(invitation.Text()+"\n", "join")
	return other
}

// loseThreeNodes returns a directory with the backup of a cluster that had a manual slot, and with the files that people keep beside it.
func loseThreeNodes(t *testing.T) (stick, code, password string) {
	first := emptyNode(t, "node1")
	first.must("", "init", "--name", "pki")
	lost := []*loneNode{first, first.admits("node2"), first.admits("node3")}
	first.must(caCode+"\n", "slots", "create", "ca", "--mode", "manual", "--sync", "automatic")
	first.must("", "keys", "create", "ca", "root", "--no-certificate")

	var made struct {
		Password string `json:"temporary_password"`
	}
	if err := json.Unmarshal([]byte(first.must("", "people", "add", "anna", "--role", "security-officer", "-o", "json")), &made); err != nil {
		t.Fatal(err)
	}
	anna := demoPerson{"anna", made.Password}
	enroll(t, "https://"+first.console(), anna, "the passphrase of anna")

	stick = t.TempDir()
	code = first.recoveryCode()
	first.must("", "backup", "create", "--file", stick+"/backup.tar")
	for _, name := range []string{"root.pem", "root.crl", "root-sheet.txt", "keyferry.toml", "damaged.tar"} {
		if err := os.WriteFile(filepath.Join(stick, name), []byte("no backup"), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	for _, n := range lost {
		n.daemon.stop()
	}
	return stick, strings.TrimSpace(code), anna.own()
}

// TestGuidedRestoreOfOtherNodes: node2 gets its part from node1 when it joins. node3 is continued by hand, and gets another code.
func TestGuidedRestoreOfOtherNodes(t *testing.T) {
	t.Parallel()
	stick, code, password := loseThreeNodes(t)
	codeFile := filepath.Join(t.TempDir(), "code")
	if err := os.WriteFile(codeFile, []byte(caCode+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	first := emptyNode(t, "node1")
	later := filepath.Join(stick, "keyferry-example-node1-20990101T000000Z.tar")
	if err := os.WriteFile(later, []byte("cut off"), 0o600); err != nil {
		t.Fatal(err)
	}
	first.refuses("is later than all usable backups", code+"\n"+password+"\n", "cluster", "restore", stick, "--as", "anna", "--yes")
	if err := os.Rename(later, filepath.Join(stick, "damaged.tar")); err != nil {
		t.Fatal(err)
	}

	var out bytes.Buffer
	err := newApp(strings.NewReader(code+"\n"+password+"\n"), &out, &out).run(t.Context(),
		[]string{"--socket", first.socket, "cluster", "restore", stick, "--as", "anna", "--yes", "--node", "node2", "--code-file", "ca=" + codeFile})
	said := out.String()
	warnings := strings.Count(said, "is not used") // only of the damaged file
	if err != nil || warnings != 1 || !strings.Contains(said, "The restore includes node2.") || !strings.Contains(said, "Let node2 join") {
		t.Fatalf("%v:\n%s", err, said)
	}

	second := first.admits("node2")
	third := first.admits("node3")
	second.wait("node2 has the key", func() bool {
		keys, _ := second.keyferry("", "cluster", "restore", "--dry-run", "-o", "json")
		var v struct{ Steps []struct{ State string } }
		return json.Unmarshal([]byte(keys), &v) == nil && len(v.Steps) == 1 && v.Steps[0].State == "done"
	})
	first.must("", "cluster", "restore")
	first.must("", "cluster", "restore", "--stop") // otherwise node3 would get the same code once it is included
	if out := first.refuses("not finished on node3", "", "cluster", "restore", "--node", "node3"); !strings.Contains(out, "Choose an authentication code") {
		t.Errorf("the steps of node3 are not shown:\n%s", out)
	}

	first.must("", "cluster", "restore", "--stop")
	if out := third.must("", "cluster", "restore", "--dry-run", "-o", "json"); strings.Contains(out, "led_by") {
		t.Errorf("node3 has not stopped:\n%s", out)
	}

	const another = "another code for node3"
	if out, err := first.restoresAtTerminal("y\n\n\n"); err == nil || !strings.Contains(out, "can also restore node3") {
		t.Fatalf("the person agrees, and skips the code: %v:\n%s", err, out)
	}
	if out, err := third.restoresAtTerminal(another + "\na slip\n" + another + "\n" + another + "\n"); err != nil || !strings.Contains(out, "entries differ") {
		t.Fatalf("the person mistypes the code: %v:\n%s", err, out)
	}

	for n, code := range map[*loneNode]string{second: caCode, third: another} {
		n.must("", "slots", "deactivate", "ca", "--backup=false")
		n.must(code+"\n", "slots", "activate", "ca")
	}
}

func (n *loneNode) restoresAtTerminal(typed string) (string, error) {
	terminal, person := terminaltest.Open(n.t)
	if _, err := person.WriteString(typed); err != nil {
		n.t.Fatal(err)
	}

	var out bytes.Buffer
	err := newApp(terminal, &out, &out).run(n.t.Context(), []string{"--socket", n.socket, "cluster", "restore"})
	return out.String(), err
}
