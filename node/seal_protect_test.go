package node

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/members/nodekey"
	"github.com/keyferry/keyferry/node/nodetest"
)

const testPassphrase = "a passphrase of some length"

// TestProtect switches a node with a generated slot from one protection to the next, and restarts it each time.
func TestProtect(t *testing.T) {
	t.Parallel()
	tpm := nodetest.StartTPM(t)
	cfg := testConfig(t, t.TempDir(), "node1")
	cfg.Seal.TPM = tpm
	n := open(t, cfg)
	if _, err := n.Found(t.Context(), console, "test"); err != nil {
		t.Fatal(err)
	}

	m, err := n.Member()
	if err != nil {
		t.Fatal(err)
	}

	newSlot(t, []*Member{m}, "auto", model.Generated)
	protect := func(by string) {
		t.Helper()
		if err := m.Protect(t.Context(), console, by, []byte(testPassphrase)); err != nil {
			t.Fatal(err)
		}
		if got := m.State().Nodes["node1"].Protector; got != by || n.Sealing().Protector != by {
			t.Errorf("protected by %s, says the cluster; want %s", got, by)
		}
	}

	has := func(files ...string) {
		t.Helper()
		found, _ := filepath.Glob(filepath.Join(cfg.Dir, "node.key*"))
		for i := range found {
			found[i] = filepath.Base(found[i])
		}
		if strings.Join(found, " ") != strings.Join(files, " ") {
			t.Errorf("the files are %v, want %v", found, files)
		}
	}

	restart := func() {
		t.Helper()
		n.Close()
		n = open(t, cfg)
	}

	works := func() {
		t.Helper()
		if m, err = n.Member(); err != nil {
			t.Fatal(err)
		}
		awaitSlotState(t, m, "auto", model.Active)
	}

	protect(model.ByPassphrase)
	has("node.key.sealed")
	restart()
	if _, err := n.Member(); !errors.Is(err, nodekey.ErrSealed) {
		t.Fatalf("a node whose passphrase nobody has entered: %v", err)
	}
	if s := n.Sealing(); !strings.Contains(s.Sealed, "passphrase") || s.Protector != model.ByPassphrase {
		t.Errorf("it says %+v", s)
	}
	if _, err := n.Found(t.Context(), console, "again"); !errors.Is(err, nodekey.ErrSealed) {
		t.Errorf("founding a cluster on a sealed node: %v", err)
	}

	if err := n.Unseal(t.Context(), []byte("another passphrase")); !acts.IsRefusal(err) || !errors.Is(err, nodekey.ErrPassphrase) {
		t.Errorf("a wrong passphrase: %v", err)
	}
	if err := n.Unseal(t.Context(), []byte(testPassphrase)); !acts.IsRefusal(err) || !strings.Contains(err.Error(), "wait") {
		t.Errorf("at once after a wrong one: %v", err)
	}

	n.tries.Until = time.Time{}
	if err := n.UnsealBy(t.Context(), []byte(testPassphrase), console); err != nil {
		t.Fatal(err)
	}

	works()
	nodetest.Eventually(t, "who has opened the node key is in the audit trail", func() bool {
		return slices.ContainsFunc(m.State().Audit, func(e model.Entry) bool {
			return e.Act == "node.unseal" && e.Actor == console.Actor && e.Object == "node/node1" &&
				strings.Contains(e.Detail, "by passphrase, after 1 wrong passphrase")
		})
	})

	if err := n.Unseal(t.Context(), []byte(testPassphrase)); !acts.IsRefusal(err) {
		t.Errorf("unsealing again: %v", err)
	}

	protect(model.ByTPM)
	has("node.key.sealed")
	restart()
	works()
	n.Close()
	other := cfg
	other.Seal.TPM = nodetest.StartTPM(t)
	n = open(t, other)
	if s := n.Sealing(); !strings.Contains(s.Sealed, "did not seal") {
		t.Errorf("with another TPM it says %+v", s)
	}
	if err := n.Unseal(t.Context(), nil); !acts.IsRefusal(err) || !strings.Contains(err.Error(), "did not seal") {
		t.Errorf("unsealing with another TPM: %v", err)
	}

	restart()
	works()
	protect(model.ByFile)
	has("node.key")
	restart()
	works()
}

func TestProtectRenewsSecrets(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1)[0]
	newSlot(t, []*Member{m}, "auto", model.Generated)
	code := func() []byte {
		t.Helper()
		secrets, err := m.Slots.Secrets()
		must(t, err)
		return secrets[0].Code
	}

	// As after a crash that has come before the codes were replaced.
	first := code()
	must(t, m.node.sealer.Protect(model.ByPassphrase, []byte(testPassphrase), func(string) {}))
	if old := m.OldCodes(); !slices.Equal(old, []string{"auto"}) || !m.Identity.outdated() {
		t.Fatalf("the earlier node key opens the codes of %v", old)
	}

	nodetest.Settle(t, m)
	must(t, m.Protect(t.Context(), console, model.ByFile, nil))
	if bytes.Equal(code(), first) || len(m.OldCodes()) > 0 || m.Identity.outdated() {
		t.Errorf("an earlier node key still opens the identity, or the codes of %v", m.OldCodes())
	}

	m.node.Close()
	awaitSlotState(t, reopened(t, m), "auto", model.Active)
}

// TestKeyMissing: the data directory comes back from a copy, and the node key, which is kept elsewhere, not yet. Another one must
// not be made: it would count for more than the key under a passphrase that comes back later.
func TestKeyMissing(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1)[0]
	m.node.Close()
	path := filepath.Join(m.node.cfg.Dir, "node.key")
	key, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}

	os.Remove(path)
	if n, err := Open(t.Context(), m.node.cfg); err == nil || !strings.Contains(err.Error(), "restore node.key") {
		t.Errorf("without its node key: %v", err)
		if err == nil {
			n.Close()
		}
	}

	if _, err := os.Stat(path); err == nil {
		t.Error("another node key was made")
	}
	if err := os.WriteFile(path, key, 0o600); err != nil {
		t.Fatal(err)
	}
	reopened(t, m)
}

// TestWrongPassphrases has each further wrong passphrase wait longer.
func TestWrongPassphrases(t *testing.T) {
	var waits []time.Duration
	for wrong := 1; wrong <= 20; wrong++ {
		waits = append(waits, unsealRule.Wait(wrong))
	}
	if waits[0] != time.Second || waits[1] != 2*time.Second || waits[5] != 32*time.Second || waits[19] != time.Minute {
		t.Errorf("waits: %v", waits)
	}
}
