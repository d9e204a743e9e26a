package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/slots/custody"
	"github.com/keyferry/keyferry/syncpkg"
)

// sharing has some nodes use one SoftHSM for their slots, as if it were a partition of a network HSM. Each has an admin
// token in another one.
func sharing(t *testing.T, nodes ...string) func(*Config) {
	soft := hsmtest.SoftHSM(t, t.TempDir())
	return func(c *Config) {
		if !strings.Contains(fmt.Sprint(nodes), c.Name) {
			return
		}
		own := c.Modules[0]
		own.Name = "own"
		c.AdminModule = "own"
		c.Modules = []ModuleConfig{{Name: "softhsm", Path: soft.Path, Env: soft.Env}, own}
	}
}

// takeOn has a node take the token that another one has made in a slot.
func takeOn(t *testing.T, m *Member, label, serial string) {
	t.Helper()
	if err := m.node.modules[0].Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := m.Slots.Create(t.Context(), console, slots.NewSlot{Label: label, Mode: model.Manual, Code: []byte(manualCode), Serial: serial}); err != nil {
		t.Fatal(err)
	}
}

// sharedSlot gives all members a token in a slot; those that share a SoftHSM get the one of the first.
func sharedSlot(t *testing.T, members []*Member, label string, same int) {
	t.Helper()
	newSlot(t, members[:1], label, model.Manual)
	for _, m := range members[1:same] {
		takeOn(t, m, label, members[0].State().Slots[label].Seats[members[0].Name()].Serial)
	}
	for _, m := range members[same:] {
		newSlot(t, []*Member{m}, label, model.Manual)
	}
	for _, m := range members {
		nodetest.Eventually(t, m.Name()+" knows who sees the same token", func() bool {
			return len(coverage.SameTokens(m.State().Slots[label])) == same
		})
	}
}

// TestOneTokenOfTwoNodes: what two nodes see together is one copy. It does not travel between them, goes to a third node from
// there and comes back from it once, and what one of the two removes is gone for both.
func TestOneTokenOfTwoNodes(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3, sharing(t, "node1", "node2"))
	sharedSlot(t, members, "demo", 2)
	newKey(t, members[0], "demo", ecKey("ca"))

	for _, m := range members {
		waitFor(t, m, "ca", "node1", coverage.Present)
		waitFor(t, m, "ca", "node2", coverage.Present)
		waitFor(t, m, "ca", "node3", coverage.Missing)
	}

	k := members[2].Keys.Coverage()[0]
	if !k.Alone || fmt.Sprint(k.Same) != "[[node1 node2]]" {
		t.Errorf("%+v", k)
	}
	if _, err := members[0].Sync.Build(t.Context(), console, "demo", []string{"node2"}); err == nil ||
		!strings.Contains(err.Error(), "it sees the same token as node1") {
		t.Errorf("a package for the same token: %v", err)
	}

	remove := func(caller callers.Caller) error {
		return members[1].Keys.RemoveHere(t.Context(), caller, "demo", k.Key.Fingerprint, "ca")
	}

	if err := remove(console); err == nil || !strings.Contains(err.Error(), "node1 and node2 see the same token, which alone holds the key") {
		t.Errorf("the last copy: %v", err)
	}

	travellers(t, members[0], "demo", model.SyncPolicy{Mode: model.ByDevice})
	if _, err := members[0].Sync.Build(t.Context(), console, "demo", []string{"node3"}); err == nil ||
		!strings.Contains(err.Error(), "copy the keys of this slot themselves") {
		t.Errorf("a package where the device copies keys: %v", err)
	}

	travellers(t, members[0], "demo", model.SyncPolicy{Mode: model.Automatic})
	waitFor(t, members[0], "ca", "node3", coverage.Present)
	newKey(t, members[2], "demo", ecKey("other"))
	waitFor(t, members[0], "other", "node1", coverage.Present)
	waitFor(t, members[0], "other", "node2", coverage.Present)
	if err := remove(console); err != nil {
		t.Fatal(err)
	}

	nodetest.Eventually(t, "both have noticed that the key is gone", func() bool {
		held := members[0].State().Keys["demo"]
		return len(held["node1"].Gone) == 1 && len(held["node2"].Gone) == 1
	})

	if !slices.ContainsFunc(members[0].State().Audit, func(e model.Entry) bool {
		return e.Act == "key.remove-here" && strings.Contains(e.Detail, "from node/node2 and node/node1")
	}) {
		t.Error("the trail does not say that the key was removed for both nodes")
	}

	if w := members[0].Sync.Waiting(); len(w) != 1 || len(w[0].Removed) != 1 || len(w[0].Removed[0].Nodes) != 1 {
		t.Errorf("to be decided: %+v", w)
	}
	if _, err := members[0].Sync.Restore(t.Context(), console, keysync.Choice{Slot: "demo", All: true}); err != nil {
		t.Fatal(err)
	}

	waitFor(t, members[0], "ca", "node2", coverage.Present)
	waitFor(t, members[0], "ca", "node1", coverage.Present)
	onceOnToken(t, members[0], "demo", "ca", "other")
	for _, p := range members[0].State().Packages {
		if p.Source != "node3" && fmt.Sprint(p.Receivers) != "[node3]" {
			t.Errorf("a package of %s for %v", p.Source, p.Receivers)
		}
	}
}

// onceOnToken: no two nodes have put a key on the token that they see.
func onceOnToken(t *testing.T, m *Member, slot string, labels ...string) {
	t.Helper()
	token, err := m.Slots.Token(slot)
	if err != nil {
		t.Fatal(err)
	}

	o, err := token.Objects(t.Context(), 0, true)
	if err != nil {
		t.Fatal(err)
	}

	for _, label := range labels {
		n := 0
		for _, k := range o.Keys {
			if k.Label == label {
				n++
			}
		}
		if n != 1 {
			t.Errorf("%s is there %d times", label, n)
		}
	}
}

// TestCodeOfOneToken: two nodes see a token, and one of them changes its code.
func TestCodeOfOneToken(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2, sharing(t, "node1", "node2"))
	a := members[0]
	b := members[1]
	newSlot(t, members[:1], "demo", model.Manual)
	serial := a.State().Slots["demo"].Seats["node1"].Serial
	if err := b.node.modules[0].Restart(t.Context()); err != nil { // so that it shows the token
		t.Fatal(err)
	}

	lockedOut := func(what string, err error) {
		t.Helper()
		if !acts.IsRefusal(err) || !strings.Contains(err.Error(), "and an authentication code that only") {
			t.Errorf("%s: %v", what, err)
		}
	}

	lockedOut("to take it with a generated code",
		b.Slots.Create(t.Context(), console, slots.NewSlot{
			Label:       "demo",
			Mode:        model.Generated,
			Code:        []byte(manualCode),
			Serial:      serial,
			ReplaceCode: true,
			OpenAlone:   true,
		}))
	if _, err := b.Slots.One("demo"); err == nil {
		t.Error("the token is in the slot all the same")
	}

	takeOn(t, b, "demo", serial)
	nodetest.Eventually(t, "node1 knows who sees the token", func() bool {
		v, err := a.Slots.One("demo")
		return err == nil && fmt.Sprint(v.Same.Items()) == "[node2]"
	})

	lockedOut("generated mode", a.Slots.SetMode(t.Context(), console, "demo", model.Generated, []byte(manualCode), nil))
	lockedOut("new codes by schedule", a.Slots.SetRotation(t.Context(), console, "demo", 30))
	lockedOut("custodians", a.Custody.Publish(t.Context(), console, custody.NewCustody{Slot: "demo", Threshold: 2, Holders: []string{"alice", "bob"}}))

	newSlot(t, members[:1], "kept", model.Generated)
	token, err := a.Slots.Token("kept")
	if err != nil {
		t.Fatal(err)
	}

	code, _ := token.Code() // as an application has it
	if err := b.node.modules[0].Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := b.Slots.Create(t.Context(), console, slots.NewSlot{Label: "kept", Mode: model.Manual, Code: code, Serial: token.Serial}); err != nil {
		t.Fatal(err)
	}

	nodetest.Eventually(t, "node1 knows who sees the token whose code it keeps", func() bool {
		v, err := a.Slots.One("kept")
		return err == nil && len(v.Same.Items()) == 1
	})
	lockedOut("another generated code", a.Slots.Rotate(t.Context(), console, "kept"))

	const other = "battery staple"
	if err := a.Slots.ChangeCode(t.Context(), console, "demo", []byte(manualCode), []byte(other)); err != nil {
		t.Fatal(err)
	}

	nodetest.Eventually(t, "node2 asks for the new code", func() bool {
		seat := a.State().Slots["demo"].Seats["node2"]
		return seat.State == model.Down && seat.Reason == "the authentication code of this token was changed on node1: enter the new one here"
	})

	if err := b.node.modules[0].Restart(t.Context()); err != nil {
		t.Fatal(err)
	}

	info, err := a.node.modules[0].Info(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	for _, token := range info.Tokens {
		if token.Serial == serial && token.CodeCountLow {
			t.Error("the old code was tried")
		}
	}

	if err := b.Slots.Activate(t.Context(), console, "demo", []byte(other)); err != nil {
		t.Fatal(err)
	}
	if l, err := b.Slots.RemovalPreview("demo"); err != nil || !strings.HasSuffix(l.WayBack(), "node1 sees the same token and still uses it: do not delete it.") {
		t.Errorf("what happens when the slot is removed from node2: %s, %v", l.WayBack(), err)
	}

	for range 3 {
		b.Slots.Nudge()
		nodetest.Settle(t, members...)
	}

	for _, m := range members {
		if v, err := m.Slots.One("demo"); err != nil || v.State != model.Active {
			t.Errorf("%s: %+v, %v", m.Name(), v, err)
		}
	}
}

// TestTwoTransportKeys: another node that sees the token has made a transport key at the same moment. All state the same one
// from then on, and packages to either open.
func TestTwoTransportKeys(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	a := members[0]
	b := members[1]
	newSlot(t, members, "demo", model.Manual)
	newKey(t, a, "demo", ecKey("before"))
	waitFor(t, a, "before", "node2", coverage.Missing)
	packages := []coverage.Staged{ship(t, a, b, "demo", "node2")}
	was := syncpkg.StatedTransport(a.State().Slots["demo"].Seats["node2"].Receiver)
	newKey(t, b, "demo", hsm.KeySpec{
		Type:  "EC",
		Curve: "P-521",
		ID:    []byte(identity.TransportID + "/node1"),
		Label: "keyferry:transport/node1",
		Usage: hsm.UseDerive,
	})
	b.Slots.Restate(t.Context())
	b.Slots.Nudge()
	nodetest.Eventually(t, "node2 states the first of both keys", func() bool {
		return syncpkg.StatedTransport(a.State().Slots["demo"].Seats["node2"].Receiver) != was
	})

	newKey(t, a, "demo", ecKey("after"))
	waitFor(t, a, "after", "node2", coverage.Missing)
	packages = append(packages, ship(t, a, b, "demo", "node2"))
	for i, p := range packages {
		job, err := b.Sync.Import(t.Context(), console, p.SHA256)
		if done, err := finish(t, b, job, err); err != nil || done.Report.Imported != 1 {
			t.Errorf("package %d: %+v, %v", i+1, done.Report, err)
		}
	}
}
