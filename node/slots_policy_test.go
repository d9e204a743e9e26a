package node

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
)

// TestSlotSync sets policies of a real cluster, refuses bad ones, and makes slots with one.
func TestSlotSync(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	a := members[0]
	b := members[1]
	create := func(m *Member, label, sync string) error {
		return m.Slots.Create(t.Context(), console, slots.NewSlot{Label: label, Mode: model.Generated, Sync: sync})
	}

	if usual := slots.UsualSync(a.State(), "CA"); usual != model.Automatic {
		t.Errorf("a new slot is %q", usual)
	}
	if err := create(a, "CA", "soon"); !acts.IsRefusal(err) {
		t.Errorf("a mode that there is not: %v", err)
	}
	if err := create(a, "CA", model.OnApproval); err != nil {
		t.Fatal(err)
	}

	nodetest.Eventually(t, "node2 knows the slot", func() bool { _, err := b.Sync.Policy("CA"); return err == nil })
	if err := create(b, "CA", model.Automatic); !acts.IsRefusal(err) || !strings.Contains(err.Error(), `mode "approval"`) {
		t.Errorf("another mode on the second node: %v", err)
	}
	if usual := slots.UsualSync(b.State(), " CA "); usual != "" {
		t.Errorf("a slot that is there is made %q", usual)
	}
	if err := create(b, "CA", ""); err != nil {
		t.Fatal(err)
	}

	p, err := b.Sync.Policy("CA")
	if err != nil || p.Mode != model.OnApproval || p.Version == 0 || p.By == "" {
		t.Fatalf("the policy is %+v, %v", p, err)
	}
	nodetest.Eventually(t, "both take part", func() bool { p, err := a.Sync.Policy("CA"); return err == nil && len(p.Takes) == 2 })

	for what, bad := range map[string]model.SyncPolicy{
		"an unknown mode":       {Mode: "sometimes"},
		"no mode":               {},
		"an unknown kind":       {Mode: model.Automatic, Types: []string{"DSA"}},
		"a stranger":            {Mode: model.Automatic, Nodes: []string{"node1", "node9"}},
		"no name":               {Mode: model.Automatic, Nodes: []string{""}},
		"less than nothing":     {Mode: model.Automatic, Most: -1},
		"never ready":           {Mode: model.Automatic, Ready: -1},
		"ready on too many":     {Mode: model.Automatic, Nodes: []string{"node1"}, Ready: 2},
		"ready on more than is": {Mode: model.Automatic, Ready: 3},
		"sealed by hand":        {Mode: model.ByHand, Seal: true},
	} {
		if err := a.Sync.SetPolicy(t.Context(), console, "CA", bad, nil); !acts.IsRefusal(err) {
			t.Errorf("%s: %v", what, err)
		}
		if _, err := a.Sync.Foresee("CA", bad); !acts.IsRefusal(err) {
			t.Errorf("%s, only looked at: %v", what, err)
		}
	}

	if err := a.Sync.SetPolicy(t.Context(), console, "nix", model.SyncPolicy{Mode: model.Automatic}, nil); !errors.Is(err, model.NotFound) {
		t.Errorf("no such slot: %v", err)
	}

	good := model.SyncPolicy{
		Mode:    model.Automatic,
		Nodes:   []string{"node2", "node1", "node2"},
		Types:   []string{"RSA", "EC", "RSA"},
		Most:    7,
		Ready:   2,
		By:      "mallory",
		Version: 99,
	}
	if err := b.Sync.SetPolicy(t.Context(), console, "CA", good, &p.Version); err != nil {
		t.Fatal(err)
	}
	if now, err := b.Sync.Policy("CA"); err != nil || fmt.Sprint(now.Nodes, now.Types, now.Most, now.Ready) != "[node1 node2] [EC RSA] 7 2" ||
		now.By == "mallory" || now.Version == 99 {
		t.Errorf("the policy is %+v, %v", now, err)
	}
	if err := b.Sync.SetPolicy(t.Context(), console, "CA", good, &p.Version); !errors.Is(err, model.Changed) {
		t.Errorf("a policy that was changed meanwhile: %v", err)
	}

	for _, c := range []keysync.Choice{{Slot: "CA", All: true}, {Slot: "nix", All: true}} {
		if _, err := a.Sync.Release(t.Context(), console, c); !acts.IsRefusal(err) {
			t.Errorf("release of nothing in %s: %v", c.Slot, err)
		}
		if _, err := a.Sync.Restore(t.Context(), console, c); !acts.IsRefusal(err) {
			t.Errorf("restore of nothing in %s: %v", c.Slot, err)
		}
	}
}
