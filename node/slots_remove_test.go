package node

import (
	"errors"
	"os/exec"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
)

// TestRemoveSlot: a slot is removed from a node, which says before what is lost with it. Its token stays, and creating the slot
// again takes it back: with a code that only the node knows, and in a mode where people choose another one.
func TestRemoveSlot(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t, t.TempDir(), "node1")
	n := open(t, cfg)
	if _, err := n.Found(t.Context(), console, "test"); err != nil {
		t.Fatal(err)
	}

	m, _ := n.Member()
	ctx := t.Context()
	newSlot(t, []*Member{m}, "IssuinCA", model.Generated) // mistyped, and noticed at once
	l, err := m.Slots.Remove(ctx, console, "IssuinCA", false)
	if err != nil || !l.Last || !l.Keeps || l.Delete != "softhsm2-util --delete-token --serial "+l.Serial {
		t.Errorf("an empty slot: %+v, %v", l, err)
	}
	if _, there := m.State().Slots["IssuinCA"]; there || len(m.Slots.Here()) > 0 {
		t.Errorf("it is still there: %+v", m.Slots.Here())
	}
	if _, err := m.Slots.Remove(ctx, console, "IssuinCA", false); !errors.Is(err, model.NotFound) {
		t.Errorf("once more: %v", err)
	}

	newSlot(t, []*Member{m}, "CA", model.Generated)
	newKey(t, m, "CA", ecKey("root-ca"))
	if _, err := m.Cluster.Apply(ctx, &commands.PutApp{App: model.App{Name: "ejbca", Slots: []string{"CA"}, Restart: model.Restart{Kind: model.RestartNone}}},
		console); err != nil {
		t.Fatal(err)
	}

	_, err = m.Slots.Remove(ctx, console, "CA", true)
	if model.LossID(err) == "" || !strings.Contains(err.Error(), "root-ca") || !strings.Contains(err.Error(), "ejbca") {
		t.Fatalf("the last copy of a key, without the ID of its loss: %v", err)
	}

	first, err := m.Slots.Remove(ctx, console.AcceptLoss(model.LossID(err)), "CA", false)
	if err != nil || first.Keys != 1 || len(first.Alone) != 1 {
		t.Fatalf("%+v, %v", first, err)
	}

	n.Close()
	m, err = open(t, cfg).Member()
	if err != nil {
		t.Fatal(err)
	}

	nodetest.Eventually(t, "the node has a leader", func() bool { return m.Cluster.Status().Quorum })
	if here := m.Slots.Here(); len(here) > 0 {
		t.Errorf("after a restart the slot is back: %+v", here)
	}

	nodetest.Eventually(t, "the cluster knows no slot", func() bool { return len(m.State().Slots) == 0 })
	comesBack := func(n slots.NewSlot, mode string) {
		t.Helper()
		n.Label = "CA"
		if err := m.Slots.Create(ctx, console, n); err != nil {
			t.Fatal(err)
		}
		if v, err := m.Slots.One("CA"); err != nil || v.Serial != first.Serial || v.Mode != mode || v.State != model.Active {
			t.Errorf("%+v, %v", v, err)
		}
		waitFor(t, m, "root-ca", "node1", coverage.Present)
	}

	comesBack(slots.NewSlot{Mode: model.Generated}, model.Generated)
	if p := m.State().Slots["CA"].Sync; p.ByItself() {
		t.Errorf("its keys travel without anybody's word: %+v", p)
	}
	if _, err := nodetest.RemoveSlot(ctx, m.Slots, console, "CA"); err != nil {
		t.Fatal(err)
	}

	comesBack(slots.NewSlot{Mode: model.Manual, Code: []byte(manualCode)}, model.Manual)
	if l, err := nodetest.RemoveSlot(ctx, m.Slots, console, "CA"); err != nil || l.Keeps {
		t.Errorf("%+v, %v", l, err)
	}
	if err := m.Slots.Create(ctx, console, slots.NewSlot{Label: "CA", Mode: model.Manual, Code: []byte(manualCode)}); !acts.IsRefusal(err) ||
		!strings.Contains(err.Error(), first.Serial) {
		t.Errorf("people know the code of the token that is there: %v", err)
	}
	comesBack(slots.NewSlot{Mode: model.Manual, Serial: first.Serial, Code: []byte(manualCode)}, model.Manual)
	checkNoCodes(t, m, manualCode)
}

// After a restart, a manual slot tries no code, and still learns that its token is gone.
func TestManualSlotMissesItsToken(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 1)
	newSlot(t, members, "CA", model.Manual)
	m := reopen(t, members[0])
	deleteToken(t, m, awaitSlotState(t, m, "CA", model.Down).Serial)
	m = reopen(t, m)
	nodetest.Eventually(t, "the token is reported as missing", func() bool { return m.State().Slots["CA"].Seats["node1"].NoToken })
}

// TestRemoveSlotWithoutToken: the token was deleted with the HSM's own tool. The slot can be removed, and created again.
func TestRemoveSlotWithoutToken(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	one := members[0]
	two := members[1]
	newSlot(t, members, "CA", model.Generated)
	old, err := two.Slots.One("CA")
	if err != nil {
		t.Fatal(err)
	}

	deleteToken(t, two, old.Serial)
	if err := two.node.modules[0].Restart(t.Context()); err != nil {
		t.Fatal(err)
	}

	nodetest.Eventually(t, "node2 notices", func() bool { v, _ := two.Slots.One("CA"); return v.State != model.Active })
	if _, err := nodetest.RemoveSlot(t.Context(), two.Slots, console, "CA"); err != nil {
		t.Fatal(err)
	}

	nodetest.Eventually(t, "node1 knows", func() bool { return len(one.State().Slots["CA"].Seats) == 1 })
	newKey(t, one, "CA", ecKey("made-meanwhile"))
	if err := two.Slots.Create(t.Context(), console, slots.NewSlot{Label: "CA", Mode: model.Generated}); err != nil {
		t.Fatal(err)
	}
	if v, err := two.Slots.One("CA"); err != nil || v.Serial == old.Serial || v.State != model.Active {
		t.Errorf("%+v, %v", v, err)
	}
	waitFor(t, one, "made-meanwhile", "node2", coverage.Missing)

	byHand := slots.NewSlot{Label: "by-hand", Mode: model.Manual, Code: []byte(manualCode)}
	if err := two.Slots.Create(t.Context(), console, byHand); err != nil {
		t.Fatal(err)
	}

	l, err := two.Slots.Remove(t.Context(), console, "by-hand", false)
	if err != nil {
		t.Fatal(err)
	}

	deleteToken(t, two, l.Serial) // which the module does not notice
	byHand.Code = []byte(manualCode)
	if err := two.Slots.Create(t.Context(), console, byHand); err != nil {
		t.Fatal(err)
	}
	if v, err := two.Slots.One("by-hand"); err != nil || v.Serial == l.Serial {
		t.Errorf("%+v, %v", v, err)
	}
}

// deleteToken uses SoftHSM's tool, as people do.
func deleteToken(t testing.TB, m *Member, serial string) {
	t.Helper()
	cmd := exec.Command(hsmtest.Tool(t, "softhsm2-util"), "--delete-token", "--serial", serial)
	for k, v := range m.node.cfg.Modules[0].Env {
		cmd.Env = append(cmd.Env, k+"="+v)
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// TestRemoveSlotByOthersLeave: a policy on removing keys holds for a slot with keys, and not for an empty one.
func TestRemoveSlotByOthersLeave(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1)[0]
	ctx := t.Context()
	anna := callers.Unreviewed(newPerson(t, m, "anna", model.CryptoOfficer))
	vera := callers.Unreviewed(newPerson(t, m, "vera", model.SecurityOfficer))
	newPerson(t, m, "sofie", model.SecurityOfficer)
	for _, label := range []string{"CA", "empty"} {
		newSlot(t, []*Member{m}, label, model.Generated)
	}

	newKey(t, m, "CA", ecKey("root-ca"))
	waitFor(t, m, "root-ca", "node1", coverage.Present)
	if err := m.Approvals.SetPolicy(ctx, console, "key.destroy", 1, model.SecurityOfficer, nil); err != nil {
		t.Fatal(err)
	}
	if _, err := m.Slots.Remove(ctx, anna, "empty", false); err != nil {
		t.Errorf("an empty slot: %v", err)
	}

	_, err := nodetest.RemoveSlot(ctx, m.Slots, anna, "CA")
	e, ok := errors.AsType[*model.Error](err)
	if !ok || e.Code != model.NeedsApproval || e.Approval == "" {
		t.Fatalf("a slot with the only copy of a key: %v", err)
	}
	if err := approveAs(t, m, vera.Actor, e.Approval); err != nil {
		t.Fatal(err)
	}
	if _, err := nodetest.RemoveSlot(ctx, m.Slots, anna, "CA"); err != nil || len(m.Slots.Here()) > 0 {
		t.Errorf("once it was approved: %v", err)
	}

	vic := callers.Unreviewed(newPerson(t, m, "vic", model.CryptoUser))
	newSlot(t, []*Member{m}, "third", model.Generated)
	if _, err := nodetest.RemoveSlot(ctx, m.Slots, vic, "third"); !errors.Is(err, model.Denied) {
		t.Errorf("by somebody who may only open slots: %v", err)
	}
}

func TestSlotRemovalLeavesOutOfflineCopies(t *testing.T) {
	t.Parallel()
	r := newRetiring(t, 3)
	r.make("a")
	m := r.members[0]
	refusal := func() error {
		return slots.Unconfirmed(m.Slots.Preview(t.Context(), "zones", []string{"node1", "node2"})...)
	}
	nodetest.Eventually(t, "the copy on node3 counts", func() bool { return refusal() == nil })
	stopAll(r.members[2])
	nodetest.Eventually(t, "it no longer counts", func() bool {
		err := refusal()
		return model.LossID(err) != "" && strings.Contains(err.Error(), "offline nodes do not count: node3")
	})
}

// A token refuses its generated code for a while, as a locked one does. The node keeps the code, and tries it only when a person asks.
func TestRemoveSlotWithRefusedCode(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1)[0]
	ctx := t.Context()
	newSlot(t, []*Member{m}, "CA", model.Generated)
	code := string(storedCode(t, m, "CA"))
	const changed = "changed by another program"
	c := m.node.cfg.Modules[0]
	serial := awaitSlotState(t, m, "CA", model.Active).Serial
	setCode := func(from, to string) {
		t.Helper()
		other := hsm.Start(hsm.Config{Name: "other", Path: c.Path, Env: c.Env, Command: m.node.cfg.Command})
		defer other.Close()
		if err := other.Token(serial).SetCode(ctx, []byte(from), []byte(to)); err != nil {
			t.Fatal(err)
		}
	}
	restart := func() {
		t.Helper()
		m = reopen(t, m)
		nodetest.Eventually(t, "the node has a leader", func() bool { return m.Cluster.Status().Quorum })
	}

	setCode(code, changed)
	if err := m.Slots.TryCode(ctx, console, "CA"); !errors.Is(err, hsm.WrongCode) {
		t.Fatal(err)
	}
	l, err := nodetest.RemoveSlot(ctx, m.Slots, console, "CA")
	if err != nil || !l.Keeps || !strings.Contains(l.WayBack(), "unlock it") {
		t.Fatalf("%+v, %v", l, err)
	}

	setCode(changed, changed) // the right code clears the token's counter
	restart()
	named := slots.NewSlot{Label: "CA", Mode: model.Generated, Serial: serial}
	if back := m.Slots.Return(ctx, named); back.KeepsCode || !strings.Contains(back.Note, "without choosing a token") {
		t.Errorf("a person who names the token is not asked for its code: %+v", back)
	}
	if err := m.Slots.Create(ctx, console, named); !acts.IsRefusal(err) || !strings.Contains(err.Error(), "enter the current") {
		t.Errorf("by its serial number, without a code: %v", err)
	}

	info, err := m.node.modules[0].Fresh(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if token, err := info.Find(serial, "CA"); err != nil || token.CodeCountLow {
		t.Errorf("the refused code was tried without an order: %+v, %v", token, err)
	}

	again := slots.NewSlot{Label: "CA", Mode: model.Generated}
	reviewed, shown := nodetest.Consenting(console)
	if err := m.Slots.Create(ctx, reviewed, again); !errors.Is(err, hsm.WrongCode) {
		t.Fatalf("while the token still refuses the code: %v", err)
	}
	if list, _ := shown.Take(); len(list) != 1 || !strings.Contains(list[0].Text, "uses up an attempt") {
		t.Errorf("the review gets %+v", list)
	}

	setCode(changed, code)
	restart()
	if err := m.Slots.Create(ctx, console, again); err != nil {
		t.Fatal(err)
	}
	if v := awaitSlotState(t, m, "CA", model.Active); v.Serial != serial || v.CodeRefused {
		t.Errorf("the token has come back as %+v", v)
	}

	// The code is refused only after the removal. A person then brings the current one.
	if _, err := nodetest.RemoveSlot(ctx, m.Slots, console, "CA"); err != nil {
		t.Fatal(err)
	}
	setCode(code, changed)
	restart()
	if err := m.Slots.Create(ctx, console, again); !errors.Is(err, hsm.WrongCode) || !m.Slots.KeepsCode("CA", "") || m.Slots.KeepsCode("CA", serial) {
		t.Errorf("the code is not kept as a refused one: %v", err)
	}

	named.Code = []byte(changed)
	named.ReplaceCode = true
	if err := m.Slots.Create(ctx, console, named); err != nil || m.Slots.KeepsCode("CA", "") {
		t.Errorf("with its current code: %v", err)
	}
}
