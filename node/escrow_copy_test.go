package node

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups/escrow"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/nodetest"
)

// TestUselessCopies: node1 lists copies that are not what it says, and node2, which has the master escrow key, finds each of them.
func TestUselessCopies(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	a := members[0]
	b := members[1]
	ctx := t.Context()
	newSlot(t, []*Member{a}, "pki", model.Generated)
	newSlot(t, []*Member{a}, "test", model.Generated)
	newSlot(t, []*Member{b}, "vault", model.Manual)
	allowEscrow(t, b, "vault")

	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	_, err := b.Escrow.CreateMaster(ctx, console, escrow.NewMaster{Slot: "vault", Label: "escrow-2026"})
	must(err)
	reachable := func() {
		nodetest.Eventually(t, "node1 can reach the master escrow key", func() bool { return a.Escrow.Prepare("pki", new(acts.Act)) == nil })
	}

	reachable()
	copyOf := func(fp string) coverage.EscrowCopy { return coverage.EscrowCopyOf(a.State(), fp) }
	verified := func(fp string) model.Escrowed {
		t.Helper()
		nodetest.Eventually(t, "node2 has verified the copy", func() bool { return copyOf(fp).State == model.EscrowVerified && copyOf(fp).Node == "node2" })
		return a.State().Escrow.Keys[fp]
	}

	create := func(label string) (string, model.Escrowed) {
		made, err := a.Issuing.Create(ctx, console, "pki", issuing.NewKey{Label: label, Kind: model.UseOther, Uncertified: true, Escrow: true})
		must(err)
		return made.Fingerprint, verified(made.Fingerprint)
	}

	// edited is a copy in which a field is taken from another one.
	edited := func(e, from model.Escrowed, field string) model.Escrowed {
		var fields, others map[string]json.RawMessage
		must(json.Unmarshal(e.Wrapped, &fields))
		must(json.Unmarshal(from.Wrapped, &others))
		fields[field] = others[field]
		e.Wrapped, err = json.Marshal(fields)
		must(err)
		return e
	}

	_, root := create("root")
	cases := []struct {
		label, problem string
		change         func(e *model.Escrowed)
		fp             string
		listed         model.Escrowed
	}{
		{label: "garbage", problem: "it is not an encrypted key", change: func(e *model.Escrowed) { e.Wrapped = []byte("garbage") }},
		{label: "swapped", problem: "it is a copy of another key", change: func(e *model.Escrowed) { e.Wrapped = root.Wrapped }},
		{label: "disguised", problem: "failed its test", change: func(e *model.Escrowed) { e.Wrapped = edited(root, *e, "key").Wrapped }},
		{label: "damaged", problem: "the master escrow key does not open it", change: func(e *model.Escrowed) { *e = edited(*e, root, "package_key") }},
		{label: "misnamed", problem: "has another label", change: func(e *model.Escrowed) { e.Label = "harmless" }},
		{label: "moved", problem: `it is from slot "pki"`, change: func(e *model.Escrowed) { e.Slot = "test" }},
	}

	for i := range cases {
		c := &cases[i]
		c.fp, c.listed = create(c.label)
		c.change(&c.listed)
		c.listed.SHA256 = acts.DigestHex(c.listed.Wrapped)
		must(a.Escrow.Drop(ctx, console, c.fp))
	}

	// Nobody can check a copy while the slot is closed, so it does not count.
	must(b.Slots.Deactivate(ctx, console, "vault"))
	for _, c := range cases {
		act := acts.Act{
			Caller:     console,
			Permission: model.MayManageKeys,
			Name:       "escrow.take",
			Object:     "slot/" + c.listed.Slot,
			Key:        model.ActKey{Fingerprint: c.fp, Label: c.label},
			Escrow:     root.Master,
		}
		must(a.host.Acts.Do(ctx, act, func() error {
			_, err := a.Cluster.Apply(ctx, &commands.PutEscrowed{Key: c.fp, Escrowed: c.listed}, console)
			return err
		}))
		if f := catalog.FallbackOf(a.State(), "pki", c.fp); f.Escrow || !f.Unverified || copyOf(c.fp).Needs != "node2 must be online, with slot vault active" {
			t.Errorf("%s, before it is checked: %+v, %+v", c.label, f, copyOf(c.fp))
		}
	}

	must(b.Slots.Activate(ctx, console, "vault", []byte(manualCode)))
	for _, c := range cases {
		nodetest.Eventually(t, "node2 has checked "+c.label, func() bool { return copyOf(c.fp).State != model.EscrowUnverified })
		d, err := a.Keys.Details(ctx, "pki", c.fp)
		must(err)
		if !d.EscrowCopy.Failed() || !strings.Contains(d.EscrowCopy.Problem, c.problem) || !d.Escrowed.IsZero() || catalog.FallbackOf(a.State(), "pki", c.fp).Escrow {
			t.Errorf("%s: %+v, in escrow since %v", c.label, d.EscrowCopy, d.Escrowed)
		}
	}

	if !slices.ContainsFunc(a.State().Audit, func(e model.Entry) bool { return e.Alert == model.AlertEscrow && e.Node == "node2" }) {
		t.Error("the audit log has no alert")
	}

	// An approval to recover a harmless key does not hand on the package key of another one.
	reachable()
	carl := callers.Unreviewed(newPerson(t, a, "carl", model.CryptoOfficer))
	vera := newPerson(t, a, "vera", model.Auditor)
	newPerson(t, a, "otto", model.Auditor)
	must(a.Approvals.SetPolicy(ctx, console, "escrow.recover", 1, model.Auditor, nil))
	if _, err := recovered(t, a, carl, escrow.Recovery{Key: "disguised", Slot: "test"}, vera); err == nil ||
		!strings.Contains(err.Error(), "cannot be recovered: the copy for escrow failed its test") {
		t.Errorf("a disguised copy is handed on: %v", err)
	}

	job, err := recovered(t, a, carl, escrow.Recovery{Key: "harmless", Slot: "test"}, vera)
	if done, err := finish(t, a, job, err); err != nil || done.Report.Imported != 1 {
		t.Errorf("the right key under a wrong label is not recovered: %v", err)
	}

	// A policy guards a good copy from being replaced, but not a useless one.
	must(a.Approvals.SetPolicy(ctx, console, "key.destroy", 1, model.Auditor, nil))
	fp := cases[0].fp
	must(a.Escrow.Take(ctx, carl, "pki", fp))
	verified(fp)
	if !catalog.FallbackOf(a.State(), "pki", fp).Escrow {
		t.Error("the new copy does not count")
	}
	if err := a.Escrow.Take(ctx, carl, "pki", fp); err == nil || !strings.Contains(err.Error(), "a policy protects that copy") {
		t.Errorf("a verified copy is replaced: %v", err)
	}
}
