package main

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/coverage"
)

// reserveTPM keeps a node from comparing a software TPM until release is called. That TPM has no resource manager: two programs
// at once run out of room, and leave their sessions behind. A node waits while the database is being written.
func reserveTPM(t *testing.T, tpm hsm.Config) (release func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var touching sync.WaitGroup
	touching.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
			if err := os.Chtimes(filepath.Join(tpm.Env["TPM2_PKCS11_STORE"], "tpm2_pkcs11.sqlite3"), time.Time{}, time.Now()); err != nil {
				t.Error(err)
				return
			}
		}
	})
	time.Sleep(3 * time.Second) // for a comparison that has begun
	return func() { cancel(); touching.Wait() }
}

// tpm2-pkcs11 hides what other programs create after it was started. Such a key appears in coverage anyway, without any command. When
// another program has changed the code, the slot stays open and says that keys may be missing.
func TestLaterKeyOnTPM(t *testing.T) {
	t.Parallel()
	tpm := hsmtest.TPM(t, t.TempDir())
	dir := t.TempDir()
	tool := func(args ...string) {
		t.Helper()
		defer reserveTPM(t, tpm)()
		args = append([]string{"--module", tpm.Path, "--token-label", "ca", "--login", "--pin", "env:PIN"}, args...)
		for attempt := 1; ; attempt++ {
			cmd := exec.Command(hsmtest.Tool(t, "pkcs11-tool"), args...)
			cmd.Env = append(os.Environ(), "PIN="+caCode)
			for name, value := range tpm.Env {
				cmd.Env = append(cmd.Env, name+"="+value)
			}
			out, err := cmd.CombinedOutput()
			if err == nil {
				return
			}
			if attempt == 3 || !strings.Contains(string(out), "Failed to add public object to db") { // the node may be reading that database
				t.Fatalf("%v: %s", err, out)
			}
		}
	}

	m := hsm.Start(tpm)
	token, err := m.InitToken(t.Context(), "ca", []byte("officer-0123456789"), []byte(caCode))
	m.Close()
	if err != nil {
		t.Fatal(err)
	}

	n := configured(t, dir, "node1", hsmtest.SoftHSM(t, dir), func(c *config.File, _ int) {
		c.Modules = append(c.Modules, config.Module{Name: "tpm", Path: tpm.Path, Env: tpm.Env})
	})

	n.start()
	n.must("", "init", "--name", "pki")
	n.must(caCode+"\n", "slots", "create", "ca", "--module", "tpm", "--mode", "kept", "--serial", token.Serial)
	n.wait("the token is listed", func() bool { return !n.slot("ca").Listed.IsZero() })
	n.finds("cannot be copied", "", "slots", "test", "ca") // waits for the self-test: a software TPM has no room for it and another program
	since := n.slot("ca").Since

	tool("--keypairgen", "--key-type", "EC:secp256r1", "--id", "01", "--label", "later")
	n.wait("the key is present", func() bool {
		var list []coverage.KeyCoverage
		if err := json.Unmarshal([]byte(n.must("", "keys", "list", "-o", "json")), &list); err != nil {
			t.Fatal(err)
		}
		return slices.ContainsFunc(list, func(k coverage.KeyCoverage) bool {
			return k.Key.Label == "later" && k.Nodes["node1"] == coverage.Present
		})
	})

	tool("--change-pin", "--new-pin", "another code")
	n.wait("the slot says that keys may be missing", func() bool { return strings.Contains(n.slot("ca").Unnoticed, "new authentication code") })
	if v := n.slot("ca"); v.State != model.Active || !v.Since.Equal(since) || v.Keys != 1 || !v.CodeRefused {
		t.Errorf("%+v", v)
	}
}
