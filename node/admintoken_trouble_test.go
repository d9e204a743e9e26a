package node

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/nodetest"
)

// restartModule has a node look at its HSM again, as after the device was plugged in.
func restartModule(t *testing.T, m *Member) {
	t.Helper()
	if err := m.node.runningModules()[0].Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// TestAdminCodeChanged: a node notices that another program has changed the code of its admin token, does not try the old one again
// automatically, and works again with the current one.
func TestAdminCodeChanged(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1)[0]
	secrets, err := m.Identity.secrets()
	if err != nil {
		t.Fatal(err)
	}

	first := secrets.Code
	next := []byte("another code")
	change := func(from, to []byte) {
		t.Helper()
		module := m.node.cfg.Modules[0]
		tool := hsmtest.Start(t, hsm.Config{Name: "tool", Path: module.Path, Env: module.Env})
		defer tool.Close()
		if err := tool.Token(secrets.Serial).SetCode(t.Context(), slices.Clone(from), slices.Clone(to)); err != nil {
			t.Fatal(err)
		}
	}

	enter := func(code []byte) {
		t.Helper()
		if err := m.EnterAdminCode(t.Context(), console, slices.Clone(code)); err != nil || !m.Identity.Open() || m.Identity.Trouble() != nil {
			t.Fatalf("%v; open: %v, %v", err, m.Identity.Open(), m.Identity.Trouble())
		}
	}

	change(first, next)
	restartModule(t, m)
	nodetest.Eventually(t, "the running node notices it", func() bool { return m.Identity.Refused() != nil && !m.Identity.Open() })
	change(next, first) // like a token that was unlocked
	if m = reopen(t, m); m.Identity.Open() || m.Identity.Refused() == nil {
		t.Error("the refused code was tried again after a restart")
	}
	enter(nil)

	change(first, next)
	if err := m.EnterAdminCode(t.Context(), console, []byte("a wrong code")); !acts.IsRefusal(err) || !m.Identity.Open() {
		t.Errorf("a wrong code: %v; open: %v", err, m.Identity.Open())
	}
	enter(next)
	if m = reopen(t, m); !m.Identity.Open() {
		t.Errorf("after a restart: %v", m.Identity.Trouble())
	}
	if err := m.RenewIdentity(t.Context(), console, nil); err != nil {
		t.Errorf("the node cannot sign: %v", err)
	}
}

// TestReplacedHSM follows the guide for a node whose tokens are gone while its data directory is intact.
func TestReplacedHSM(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	newSlot(t, members, "demo", model.Generated)
	a := members[0]
	b := members[1]
	if err := a.Sync.SetPolicy(t.Context(), console, "demo", model.SyncPolicy{Mode: model.Automatic}, nil); err != nil {
		t.Fatal(err)
	}
	newKey(t, a, "demo", ecKey("ca"))
	waitFor(t, a, "ca", "node2", coverage.Present)

	tokens := filepath.Join(filepath.Dir(b.node.cfg.Dir), "softhsm", "tokens")
	swap := func() {
		t.Helper()
		err := errors.Join(os.MkdirAll(tokens+"-other", 0o700), os.Rename(tokens, tokens+"-moved"),
			os.Rename(tokens+"-other", tokens), os.Rename(tokens+"-moved", tokens+"-other"))
		if err != nil {
			t.Fatal(err)
		}
		restartModule(t, b)
	}

	gone := func() bool { return !b.Identity.Open() && errors.Is(b.Identity.Trouble(), hsm.NoToken) }
	swap()
	nodetest.Eventually(t, "the running node misses its admin token", gone)
	swap()
	nodetest.Eventually(t, "the old HSM is back", func() bool { return b.Identity.Open() && b.Identity.Trouble() == nil })
	swap()
	b = reopen(t, b)
	if !gone() {
		t.Errorf("after a restart: %v", b.Identity.Trouble())
	}
	nodetest.Eventually(t, "the others know that the token is missing", func() bool { return a.State().Slots["demo"].Seats["node2"].NoToken })

	if err := removeLosing(t, a, "node2"); err != nil {
		t.Fatal(err)
	}

	nodetest.Eventually(t, "node2 knows that it was removed", func() bool { return !b.Removed().IsZero() })
	if err := b.Leave(); err != nil {
		t.Fatal(err)
	}

	b.node.Close()
	b = joinAnew(t, a, open(t, b.node.cfg))
	if _, err := nodetest.RemoveSlot(t.Context(), b.Slots, console, "demo"); err != nil {
		t.Fatal(err)
	}

	newSlot(t, []*Member{b}, "demo", model.Generated)
	waitFor(t, a, "ca", "node2", coverage.Present)
	if !b.Identity.Open() || b.Identity.Trouble() != nil {
		t.Errorf("the new admin token: %v", b.Identity.Trouble())
	}
}
