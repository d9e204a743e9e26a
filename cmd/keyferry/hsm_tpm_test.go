package main

import (
	"encoding/json"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/daemon/config"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/coverage"
)

// tpm2-pkcs11 hides what other programs create after it was started. Such a key appears in coverage anyway, without any command. When
// another program has changed the code, the slot stays open and says that keys may be missing.
func TestLaterKeyOnTPM(t *testing.T) {
	t.Parallel()
	dir, tpm := t.TempDir(), hsmtest.TPM(t, t.TempDir())
	tool := func(args ...string) {
		t.Helper()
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
	n.must("", "slots", "test", "ca") // waits for the self-test: a software TPM has no room for it and another program
	since := n.slot("ca").Since

	tool("--keypairgen", "--key-type", "EC:secp256r1", "--id", "01", "--label", "later")
	n.wait("the key is present", func() bool {
		var list []coverage.KeyCoverage
		if err := json.Unmarshal([]byte(n.must("", "coverage", "-o", "json")), &list); err != nil {
			t.Fatal(err)
		}
		return slices.ContainsFunc(list, func(k coverage.KeyCoverage) bool { return k.Key.Label == "later" && k.Nodes["node1"] == node.Present })
	})

	tool("--change-pin", "--new-pin", "another code")
	n.wait("the slot says that keys may be missing", func() bool { return strings.Contains(n.slot("ca").Unnoticed, "new authentication code") })
	if v := n.slot("ca"); v.State != cluster.Active || !v.Since.Equal(since) || v.Keys != 1 || !v.CodeRefused {
		t.Errorf("%+v", v)
	}
}
