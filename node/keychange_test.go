package node

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/inventory"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/nodetest"
)

// TestConflictSettled: two keys of one name stand against each other until one has another name or is gone. Nothing
// else is touched, each act is in the audit trail, and a removed key does not come back by itself.
func TestConflictSettled(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	first, second := members[0], members[1]
	newSlot(t, members, "demo", model.Manual)
	a, b := newKey(t, first, "demo", ecKey("ca")), newKey(t, second, "demo", ecKey("ca"))
	newKey(t, second, "demo", ecKey("other"))
	for _, m := range members { // each goes by what it knows itself
		waitFor(t, m, "other", "node2", coverage.Present)
	}
	find := func(m *Member, fp string) coverage.KeyCoverage {
		for _, k := range m.Keys.Coverage() {
			if k.Key.Fingerprint == fp {
				return k
			}
		}
		return coverage.KeyCoverage{}
	}
	fpA, fpB := keyforms.Fingerprint(a), keyforms.Fingerprint(b)
	for _, m := range members {
		nodetest.Eventually(t, m.Name()+" sees the conflict", func() bool {
			return find(m, fpA).Others["node2"] == fpB && find(m, fpB).Others["node1"] == fpA
		})
	}
	refused := func(what, says string, err error) {
		t.Helper()
		if err == nil || !acts.IsRefusal(err) || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v", what, err)
		}
	}
	ctx := t.Context()
	refused("the name of another key", `has the label "other"`, second.Keys.Rename(ctx, console, "demo", fpB, inventory.NewNames{Label: "other"}))
	refused("the ID of another key", "has the ID", second.Keys.Rename(ctx, console, "demo", fpB, inventory.NewNames{ID: "6f74686572"}))
	refused("its own names", "already", second.Keys.Rename(ctx, console, "demo", fpB, inventory.NewNames{Label: "ca"}))
	refused("a key of another node", "node1 does not have the key", first.Keys.Rename(ctx, console, "demo", fpB, inventory.NewNames{Label: "x"}))
	refused("no key", "no node holds", first.Keys.Rename(ctx, console, "demo", strings.Repeat("0", 64), inventory.NewNames{Label: "x"}))
	refused("no slot", "no slot", nodetest.RemoveKey(ctx, first.Keys, console, "nowhere", fpB, "ca"))
	refused("another name than the key has", "not \"Ca\"", nodetest.RemoveKey(ctx, second.Keys, console, "demo", fpB, "Ca"))
	refused("the last copy", "alone holds the key", second.Keys.RemoveHere(ctx, console, "demo", fpB, "ca"))
	if err := second.Keys.Rename(ctx, callers.Unreviewed(model.Actor{Kind: model.ByNode, Name: "node2"}), "demo", fpB,
		inventory.NewNames{Label: "x"}); err == nil {
		t.Error("a node renames keys by itself")
	}

	if err := second.Keys.Rename(ctx, console, "demo", fpB, inventory.NewNames{Label: "ca-2", ID: "CA02"}); err != nil {
		t.Fatal(err)
	}
	nodetest.Eventually(t, "the conflict is over", func() bool {
		x, y := find(first, fpA), find(first, fpB)
		return x.Nodes["node2"] == coverage.Missing && y.Nodes["node1"] == coverage.Missing && y.Key.Label == "ca-2" && y.Key.ID == "ca02"
	})
	b.ID = []byte{0xca, 2}
	signWith(t, second, "demo", b)

	if err := nodetest.RemoveKey(ctx, second.Keys, console, "demo", fpB, "ca-2"); err != nil {
		t.Fatal(err)
	}
	nodetest.Eventually(t, "the key is gone, and remembered", func() bool {
		_, gone := first.State().Keys["demo"]["node2"].Gone[fpB]
		return gone && find(first, fpB).Key.Fingerprint == ""
	})
	if token, err := second.Slots.Token("demo"); err != nil {
		t.Error(err)
	} else if o, err := token.Objects(ctx, 0, true); err != nil || len(keysNamed(o, "ca-2")) != 0 || len(keysNamed(o, "other")) != 1 {
		t.Errorf("what is on the token: %+v, %v", o.Keys, err)
	}
	acts := map[string]string{}
	for _, e := range first.State().Audit {
		if e.Act == "key.rename" || e.Act == "key.remove-here" {
			acts[e.Act+" "+e.Result] = e.Detail
		}
	}
	if !strings.Contains(acts["key.rename started"], `becomes "ca-2", ID ca02`) ||
		!strings.Contains(acts["key.remove-here started"], "the last copy") || len(acts) < 4 {
		t.Errorf("in the audit trail: %q", acts)
	}
}

func keysNamed(o hsm.Objects, label string) (list []hsm.Key) {
	for _, k := range o.Keys {
		if k.Label == label {
			list = append(list, k)
		}
	}
	return list
}
