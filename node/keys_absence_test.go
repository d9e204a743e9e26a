package node

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
)

// A stand-in ends each search on node1 after a few objects, as wolfPKCS11 does after ten. Deletions follow in the slot.
func TestShortSearchDeletesNothing(t *testing.T) {
	t.Parallel()
	var soft hsm.Config
	var faulty *hsmtest.Faulty
	members := newCluster(t, 2, func(c *Config) {
		if faulty == nil {
			soft = hsmtest.SoftHSM(t, t.TempDir())
			var cfg hsm.Config
			cfg, faulty = hsmtest.NewFaulty(t, t.TempDir(), soft)
			c.Modules = append(c.Modules, ModuleConfig{Name: "short", Path: cfg.Path, Env: cfg.Env})
		}
	})

	one := members[0]
	ctx := t.Context()
	if err := one.Slots.Create(ctx, console, slots.NewSlot{Label: "zones", Module: "short", Mode: model.Manual, Code: []byte(manualCode)}); err != nil {
		t.Fatal(err)
	}

	newSlot(t, members[1:], "zones", model.Manual)
	travellers(t, one, "zones", model.SyncPolicy{Mode: model.Automatic, Deletions: 5})
	r := retiring{TB: t, members: members, program: hsmtest.NewForeign(t, soft, "zones", manualCode)}
	prints := r.make("root", "a", "b", "c", "d", "e", "f")
	token := need(one.Slots.Token("zones"))(t)
	transport := need(tokens.TransportKeys(ctx, token))(t)

	// A key counts as removed only after a second scan, a moment after the first.
	scan := func() {
		t.Helper()
		look := func() bool { return one.Keys.Look(ctx, "zones") == nil }
		nodetest.Eventually(t, "node1 lists its keys", look)
		first := time.Now()
		nodetest.Eventually(t, "node1 lists its keys again", func() bool { return time.Since(first) > 100*time.Millisecond && look() })
	}

	expectAll := func(when string) {
		t.Helper()
		scan()
		if mine := r.state().Keys["zones"]["node1"]; len(mine.Gone) > 0 || mine.List().Len() != len(prints) {
			t.Fatalf("%s, node1 has %d keys and has lost %d", when, mine.List().Len(), len(mine.Gone))
		}
	}

	faulty.Set(t, hsmtest.Fault{Call: "C_FindObjects", Do: hsmtest.Newest, Value: 3})
	expectAll("with short searches")
	nodetest.Eventually(t, "node2 knows that the listing is incomplete", func() bool {
		return slices.Equal(catalog.Of(members[1].State()).Incomplete, []catalog.Listing{{Slot: "zones", Node: "node1"}})
	})
	if tested := need(one.Modules.SlotTest("zones"))(t).Abilities; !slices.ContainsFunc(tested,
		func(a hsm.Ability) bool { return a.Name == "list all objects" && !a.OK }) {
		t.Errorf("the test of the slot does not say so: %+v", tested)
	}

	if err := token.Module().Restart(ctx); err != nil {
		t.Fatal(err)
	}
	expectAll("in a worker that knows no handles")
	if public := need(tokens.EnsureTransport(ctx, token, "node1"))(t); !bytes.Equal(public, transport[0].Public) {
		t.Error("the transport key was replaced")
	}

	// A real deletion is noticed, but is not followed while the listing is incomplete.
	r.program.Delete([]byte("a"))
	if g := r.gone(prints[1]); !g.Due.IsZero() {
		t.Errorf("the others follow a deletion in an incomplete listing: %+v", g)
	}
	waitFor(t, one, "root", "node2", coverage.Present)

	// What Keyferry destroys itself is proved by its handle, and people are warned of the keys that it cannot see.
	if err := one.Keys.Destroy(ctx, console, "zones", prints[6], "f", ""); err != nil {
		t.Fatal(err)
	}
	nodetest.Eventually(t, "node1 has destroyed its copy", func() bool {
		order, _ := r.state().Destruction("zones", prints[6])
		return !order.Nodes["node1"].Time.IsZero()
	})
	if l := need(one.Slots.RemovalPreview("zones"))(t); !l.Incomplete || slots.Unconfirmed(l) == nil {
		t.Errorf("the removal of the slot asks nothing: %+v", l)
	}

	faulty.Set(t)
	scan()
	nodetest.Eventually(t, "the listing is complete again", func() bool { return !r.state().Keys["zones"]["node1"].Incomplete })
	r.program.Delete([]byte("b"))
	if g := r.gone(prints[2]); g.Due.IsZero() {
		t.Errorf("the others do not follow a deletion in a complete listing: %+v", g)
	}
}
