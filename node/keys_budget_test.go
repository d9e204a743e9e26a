package node

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/nodetest"
)

// Polls alone find what another program does on a network HSM. Keyferry's own keys need none.
func TestBudgetOfCalls(t *testing.T) {
	t.Parallel()
	const slot = "ca"
	var other *hsmtest.Foreign
	var serial string
	m := newCluster(t, 1, func(c *Config) {
		_, other, serial = addNetworkHSM(t, c, slot)
		c.Modules[len(c.Modules)-1].CallBudget = 100
	})[0]
	takeNetworkToken(t, m, slot, serial)

	has := func(label string) bool {
		keys := slices.Collect(m.State().Keys[slot][m.Name()].List().Values())
		return slices.ContainsFunc(keys, func(h model.Held) bool { return h.Label == label })
	}

	id := []byte("other")
	if err := other.TryMake(id, "first"); err != nil {
		t.Fatal(err)
	}
	nodetest.Eventually(t, "the new key is reported", func() bool { return has("first") })
	other.Relabel(id, "second")
	nodetest.Eventually(t, "its new label is reported", func() bool { return has("second") })
	other.Delete(id)
	nodetest.Eventually(t, "its removal is reported", func() bool { return !has("second") })

	mod, err := m.Slots.Module(slot)
	if err != nil || mod.CallBudget() != 100 {
		t.Fatalf("the module lacks the budget of the configuration: %v", err)
	}

	mod.Charge(1_000_000) // from now on, a poll waits for a minute
	if _, err := m.Issuing.Create(t.Context(), console, slot, issuing.NewKey{Type: "ec-p256", Label: "own", Kind: model.UseOther}); err != nil {
		t.Fatal(err)
	}
	if !has("own") {
		t.Error("a key is not reported when its creation returns")
	}
	if m.Node().ModuleCalls()["network"] == 0 {
		t.Error("no calls were counted")
	}
}

// With a budget, a new mark reads only the keys that it adds. Deletions of those and of earlier ones are followed all the same.
func TestDeletionsFollowWithBudget(t *testing.T) {
	t.Parallel()
	r := newRetiring(t, 2)
	mod, err := r.members[0].node.module("softhsm")
	if err != nil {
		t.Fatal(err)
	}
	mod.SetCallBudget(100)

	prints := append(r.make("first", "kept"), r.make("later")...)
	for label, fp := range map[string]string{"first": prints[0], "later": prints[2]} {
		r.program.Delete([]byte(label))
		if g := r.gone(fp); g.Due.IsZero() || g.Loss {
			t.Errorf("the deletion of %q is not followed: %+v", label, g)
		}
	}
}
