package main

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/status/situation"
)

// prints fails unless a command prints some words, however its lines are broken.
func (n *loneNode) prints(words string, args ...string) {
	n.t.Helper()
	if out := n.must("", args...); !strings.Contains(strings.Join(strings.Fields(out), " "), words) {
		n.t.Errorf("%v lacks %q:\n%s", args, words, out)
	}
}

// awaitBackupAlert waits until the alerts about backups have some words or, without words, until there is none.
func (n *loneNode) awaitBackupAlert(words string) {
	n.t.Helper()
	n.wait("the alerts about backups say: "+words, func() bool {
		out, _ := n.keyferry("", "status", "-o", "json") // it may exit with the status of a problem
		var status struct{ Problems []situation.Problem }
		if err := json.Unmarshal([]byte(out), &status); err != nil {
			n.t.Fatalf("%v: %s", err, out)
		}

		alerts := slices.DeleteFunc(status.Problems, func(p situation.Problem) bool {
			return !strings.Contains(p.Text, "back") || strings.Contains(p.Text, "security officer") // the node has no accounts
		})
		if words == "" {
			return len(alerts) == 0
		}
		return slices.ContainsFunc(alerts, func(p situation.Problem) bool { return strings.Contains(p.Text, words) })
	})
}

// TestCarriedBackup follows a node without destinations, whose backup is on a stick.
func TestCarriedBackup(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	soft := hsmtest.SoftHSM(t, filepath.Join(dir, "softhsm"))
	n := configured(t, dir, "node1", soft, func(*config.File, int) {})
	n.start()
	n.must("", "init", "--name", "root")
	n.must(caCode+"\n", "slots", "create", "payments", "--mode", "manual")
	n.must("", "keys", "create", "payments", "--label", "root", "--id", "01")
	n.must("", "keys", "certify", "payments", "root", "--name", "Root")
	code := n.recoveryCode()

	const place = `<b>"safe"</b>, 100%`
	stick := filepath.Join(t.TempDir(), "root-backup.tar")
	n.must("", "backup", "create", "--file", stick)
	n.refuses("run a drill with it first", "", "backup", "carried", "add", stick, "--kept-at", place)
	n.refuses("needs a downloaded FILE", "", "backup", "drill", "--kept-at", place)
	n.finds("keys only", code, "backup", "drill", stick, "--kept-at", place)

	file, err := os.ReadFile(stick)
	if err != nil {
		t.Fatal(err)
	}

	n.awaitBackupAlert("")
	n.prints("backed up root-backup.tar, kept at", "backup", "coverage")
	n.prints("root-backup.tar, kept at “"+place+"” on the word of", "backup", "sheet")
	n.prints(fmt.Sprintf("SHA-256 %x", sha256.Sum256(file)), "backup", "sheet")

	second := filepath.Join(t.TempDir(), "copy.tar")
	if err := os.WriteFile(second, file, 0o600); err != nil {
		t.Fatal(err)
	}

	n.prints("“bank” as copy.tar", "backup", "carried", "add", second, "--kept-at", "bank")
	n.must("", "backup", "carried", "add", second, "--kept-at", "bank", "--if-not-exists")
	n.must("", "backup", "carried", "remove", "copy.tar", "--kept-at", "bank")
	if list := answerOf[[]catalog.Carried](n, "backup", "carried"); len(list) != 1 || len(list[0].Places) != 1 || list[0].Keys != 1 {
		t.Errorf("want one file with one key and one place: %+v", list)
	}

	t.Log("another program deletes the certificate, and it comes back from the stick")
	ca := certificateAuthority{t, soft}
	certificate := ca.token("--read-object", "--type", "cert", "--id", "01")
	ca.token("--delete-object", "--type", "cert", "--id", "01")
	n.wait("the deletion is known", func() bool { return !strings.Contains(n.must("", "backup", "coverage"), "root-backup.tar") })
	n.refuses("there is nothing to restore", code, "backup", "restore", stick, "--slot", "payments")
	n.must(code, "backup", "restore", stick, "--slot", "payments", "--key", "root")
	if ca.token("--read-object", "--type", "cert", "--id", "01") != certificate {
		t.Error("the key has another certificate than before")
	}

	n.must("", "keys", "create", "payments", "--label", "next")
	n.awaitBackupAlert("newer than the carried backups")

	n.recoveryCode("--replace", "--yes")
	n.awaitBackupAlert("The carried backup no longer counts")
	n.prints("Carried backup that does not count", "backup", "sheet")
}
