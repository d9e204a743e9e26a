package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm/hsmtest"
)

// TestKeysRestoreFindsTheWay tries the ways that one node has. policyByCommand tries the copy from another node.
func TestKeysRestoreFindsTheWay(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	module := hsmtest.SoftHSM(t, filepath.Join(dir, "softhsm"))
	n := configured(t, dir, "node1", module, func(*config.File, int) {})
	n.start()

	// says runs a command, which prints or fails with each of some texts.
	says := func(succeeds bool, in, command string, texts ...string) {
		t.Helper()
		var out strings.Builder
		err := newApp(strings.NewReader(in), &out, &out).run(t.Context(), append([]string{"--socket", n.socket}, strings.Fields(command)...))
		if (err == nil) != succeeds {
			t.Fatalf("%s: %v\n%s", command, err, &out)
		}
		if err != nil {
			out.WriteString(err.Error())
		}

		for _, text := range texts {
			if !strings.Contains(out.String(), text) {
				t.Errorf("%s does not say %q:\n%s", command, text, &out)
			}
		}
	}
	has := func(key string) bool {
		_, err := n.keyferry("", "keys", "show", "pki", key)
		return err == nil
	}
	destroy := func(key string) {
		n.must("", "keys", "destroy", "pki", key, "--confirm", key)
		n.wait("the key is destroyed", func() bool { return !has(key) })
	}

	for _, command := range []string{"init --name pki", "slots create pki --no-backup", "slots create vault --no-backup",
		"slots purposes vault --allow escrow",
		"escrow create-master-key vault escrow-2026", "keys create pki escrowed --no-certificate --escrow", "keys create pki lost --no-certificate",
		"keys create pki root --no-certificate"} {
		says(true, "", command)
	}

	says(false, "", "keys restore pki root", "root is on node1", "lost its certificate, --file")
	says(false, "", "keys restore pki other", "no vanished or destroyed key", "--file")
	says(false, "", "keys restore pki --all", "no key of slot")

	destroy("lost")
	destroy("escrowed")
	says(true, "", "keys list pki --show destroyed", "lost", "escrowed")
	says(false, "", "keys list mistyped --show vanished", "mistyped")
	says(false, "", "keys list --show deleted", `cannot show "deleted"`, "slot-closed", "vanished", "destroyed")
	says(false, "", "keys restore pki lost --destroyed", "no stored backup", "--file")
	says(false, "", "keys restore pki escrowed", "add --destroyed")
	says(false, "", "keys restore pki escrowed --destroyed --dry-run", "nobody can recover a key from escrow alone")
	says(false, "", "keys restore pki lost --escrow --dry-run", "is not in escrow")
	newApprover(t, n, "vera")
	newApprover(t, n, "otto")
	says(true, "", "policies set escrow.recover --needs 1 --role auditor")
	says(true, "", "keys restore pki escrowed --destroyed --dry-run", "recovered from escrow", "waits until other people", "Nothing was changed")
	says(false, "", "keys restore pki escrowed --destroyed", "recovered from escrow", "approval of 2 people")
	approveWaiting(n, "vera", "otto")
	says(true, "", "keys restore pki escrowed --destroyed", "The key escrowed has been recovered")
	n.wait("the key is back from escrow", func() bool { return has("escrowed") })

	in, typed := io.Pipe()
	shown := &paper{typed: typed}
	if err := newApp(in, shown, io.Discard).run(t.Context(), []string{"--socket", n.socket, "backup", "code"}); err != nil {
		t.Fatal(err)
	}
	code, _, _ := strings.Cut(shown.all.String(), "\n")
	file := filepath.Join(dir, "backup.tar")
	says(true, "", "backup create")
	says(true, "", "backup create --file "+file)

	// These get no recovery code, so they must fail before they ask for it.
	other := filepath.Join(dir, "notes.txt")
	if err := os.WriteFile(other, []byte(strings.Repeat("no backup\n", 200)), 0o600); err != nil {
		t.Fatal(err)
	}
	says(false, "", "backup restore "+other+" --slot pki", "not a backup")
	says(false, "", "backup restore stored.tar --slot pki --from nas", `no destination for backups with the name "nas"`)
	says(false, "", "backup restore stored.tar --slot pki", "add --from")

	for _, c := range []struct{ flags, says string }{{"", "from a stored backup"}, {"--file " + file, "root"}} {
		destroy("root")
		says(true, code+"\n", "keys restore pki root --destroyed --dry-run "+c.flags, "would be restored", "Who gains access:\n")
		says(true, code+"\n", "keys restore pki root --destroyed "+c.flags, c.says)
		n.wait("the key is back", func() bool { return has("root") })
	}

	destroy("root")
	says(true, "", "keys create pki root --no-certificate")
	says(true, code+"\n", "keys restore pki root --destroyed --dry-run --file "+file, "Warning: another key pair has the same label")

	says(true, caCode+"\n", "slots create closed --mode manual --domain=false")
	says(true, "", "keys create closed gone --no-certificate --id 01")
	hsmtest.NewForeign(t, module, "closed", caCode).Delete([]byte{1})
	n.wait("the key has vanished", func() bool { return strings.Contains(n.must("", "keys", "list", "--show", "vanished"), "closed") })
	says(true, "", "keys create closed heir --no-certificate --id 01")
	says(false, "", "keys show closed gone", `Warning: another key, "heir", has the same ID on node1`)
	says(true, "", "keys show closed 01", "heir", "another key had this label or ID")

	says(true, "", "keys create closed spare --no-certificate")
	says(true, "", "slots deactivate closed --backup=false")
	_, _ = n.keyferry("", "keys", "destroy", "closed", "spare", "--confirm", "spare") // it fails, because the order has to wait
	says(false, "", "keys restore closed spare", "which no node has done yet")
	says(true, "", "keys restore closed spare --destroyed", "The order is withdrawn")
}
