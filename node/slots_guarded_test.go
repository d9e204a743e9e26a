package node

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/slots/custody"
)

// A crypto officer creates a token with a code of his own in a slot whose code others have. He gets none of its keys, neither
// automatically nor by a package, and not the code that the others enter, before a security officer has let his token take part.
func TestTokenInGuardedSlot(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 2)
	if err := m[0].Slots.Create(t.Context(), console,
		slots.NewSlot{Label: "rootca", Mode: model.Manual, Code: []byte(manualCode), Sync: model.Automatic}); err != nil {
		t.Fatal(err)
	}

	newKey(t, m[0], "rootca", ecKey("root"))
	carl := callers.Unreviewed(newPerson(t, m[0], "carl", model.CryptoOfficer))
	sofie := callers.Unreviewed(newPerson(t, m[0], "sofie", model.SecurityOfficer))
	nodetest.Eventually(t, "node2 knows carl", func() bool { _, known := m[1].State().Accounts["carl"]; return known })
	if err := m[1].Slots.Create(t.Context(), carl, slots.NewSlot{Label: "rootca", Mode: model.Manual, Code: []byte("carls own code")}); err != nil {
		t.Fatal(err)
	}
	if v, err := m[1].Slots.One("rootca"); err != nil || !v.Waits {
		t.Errorf("the new token is %+v, %v", v, err)
	}

	nodetest.Eventually(t, "node1 knows the keys that the new token receives packages with",
		func() bool { return m[0].State().Slots["rootca"].Seats["node2"].Receiver != "" })
	waitFor(t, m[0], "root", "node2", coverage.LeftOut)
	pending := slots.PendingTokens(m[0].State(), "rootca")
	if len(pending) != 1 || pending[0].Node != "node2" || !slices.Equal(pending[0].Guards, []string{"node1"}) {
		t.Errorf("these wait: %+v", pending)
	}
	if _, err := m[0].Sync.Build(t.Context(), carl, "rootca", []string{"node2"}); err == nil || !strings.Contains(err.Error(), "not admitted") {
		t.Errorf("a package by hand: %v", err)
	}
	if err := m[1].Slots.Deactivate(t.Context(), carl, "rootca"); err != nil {
		t.Fatal(err)
	}

	nodetest.Eventually(t, "node1 knows that the slot is closed on node2", func() bool { return m[0].State().Slots["rootca"].Seats["node2"].State == model.Down })
	if job, err := m[0].Custody.Activate(t.Context(), console,
		custody.Activation{Codes: []custody.CodeFor{{Slot: "rootca", Code: []byte(manualCode)}}}); err == nil {
		t.Errorf("the code that people enter goes to the new token, too: %+v", job)
	}
	if err := m[1].Slots.Activate(t.Context(), carl, "rootca", []byte("carls own code")); err != nil {
		t.Fatal(err)
	}
	if _, err := m[1].Slots.Admit(t.Context(), carl, "rootca", "node2"); !errors.Is(err, model.Denied) {
		t.Errorf("he lets himself in: %v", err)
	}
	if _, err := m[0].Slots.Admit(t.Context(), sofie, "rootca", "node2"); err != nil {
		t.Fatal(err)
	}
	waitFor(t, m[0], "root", "node2", coverage.Present)
}

// Two requests for packages differ in what their approvers see: each key by its label and its whole fingerprint.
func TestApproversSeeTheKeys(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 2)
	first := m[0]
	newSlot(t, m, "demo", model.Generated)
	keys := map[string]string{}
	for _, label := range []string{"root-ca", "tls-test"} {
		keys[label] = keyforms.Fingerprint(newKey(t, first, "demo", ecKey(label)))
		waitFor(t, first, label, "node2", coverage.Missing)
	}

	anna := callers.Unreviewed(newPerson(t, first, "anna", model.CryptoOfficer))
	vera := newPerson(t, first, "vera", model.Auditor)
	newPerson(t, first, "heidi", model.Auditor)
	for _, act := range []string{"sync.build", "key.remove-here", "key.destroy", "seat.remove"} {
		if err := first.Approvals.SetPolicy(t.Context(), console, act, 1, model.Auditor, nil); err != nil {
			t.Fatal(err)
		}
	}

	asked := func(what string, err error, want ...string) {
		t.Helper()
		e, ok := errors.AsType[*model.Error](err)
		if !ok || e.Approval == "" {
			t.Fatalf("%s: %v", what, err)
		}

		v, err := first.Approvals.Get(vera, e.Approval)
		if err != nil {
			t.Fatal(err)
		}

		var got []string
		for _, k := range v.Keys {
			if k.Slot != "demo" || k.Fingerprint != keys[k.Label] {
				t.Errorf("%s: an approver sees %+v", what, k)
			}
			got = append(got, k.Label)
		}

		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("%s: an approver sees the keys %v, want %v", what, got, want)
		}
	}

	for label := range keys {
		_, err := first.Sync.Build(t.Context(), anna, "demo", []string{"node2"}, label)
		asked("a package of "+label, err, label)
		asked("to remove "+label, nodetest.RemoveKey(t.Context(), first.Keys, anna, "demo", keys[label], label), label)
	}

	_, err := first.Sync.Build(t.Context(), anna, "demo", nil)
	asked("a package of both", err, "root-ca", "tls-test")
	_, err = first.Cluster.Apply(t.Context(), &commands.DestroyKey{Slot: "demo", Key: keys["root-ca"], Label: "root-ca"}, anna)
	asked("to destroy one", err, "root-ca")
	_, err = nodetest.RemoveSlot(t.Context(), first.Slots, anna, "demo")
	asked("to remove the slot", err, "root-ca", "tls-test")
}
