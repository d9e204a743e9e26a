package node

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/domains"
	"github.com/keyferry/keyferry/node/nodetest"
)

func withSpare(code string) func(*domains.Request) {
	return func(q *domains.Request) { q.Spare = []byte(code) }
}

func addSpare(t *testing.T, m *Member, code string) string {
	t.Helper()
	shown, err := m.Domains.NewSpare(t.Context(), console, vault)
	if err != nil {
		t.Fatal(err)
	}
	refusesCeremony(t, m, "that was shown", domains.AddSpare, code, withSpare(code))
	hold(t, m, domains.AddSpare, code, withSpare(string(shown)))
	return string(shown)
}

func refusesCeremony(t *testing.T, m *Member, why, step, code string, more ...func(*domains.Request)) {
	t.Helper()
	if _, err := ceremony(t, m, step, code, more...); !acts.IsRefusal(err) || !strings.Contains(err.Error(), why) {
		t.Fatalf("%s on %s: %v, want %q", step, m.Name(), err, why)
	}
}

// loseRecoveryCode replaces the recovery code without the current one. If there are two security officers, they approve.
func loseRecoveryCode(t *testing.T, m *Member) (next string) {
	t.Helper()
	shown := need(m.Backups.NewCode(console.Actor, true))(t)
	err := m.Backups.ConfirmCode(t.Context(), console, bytes.Clone(shown))
	if waits, ok := errors.AsType[*model.Error](err); ok && waits.Code == model.NeedsApproval {
		err = nil
		for _, name := range m.State().Holders(model.SecurityOfficer) {
			err = errors.Join(err, approveAs(t, m, model.Actor{Kind: model.ByAccount, Name: name}, waits.Approval))
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return string(shown)
}

// TestSpareCodeRelocks loses the recovery code twice: before a later token has joined, and with all nodes.
func TestSpareCodeRelocks(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	a := members[0]
	b := members[1]
	_, code := saved(t, a)
	newDomain(t, a)
	ca := newKey(t, a, vault, ecKey("ca"))
	replaced := addSpare(t, a, code)
	spare := addSpare(t, a, code)
	nodetest.CatchUp(t, a, b)
	newDomain(t, b)
	code = loseRecoveryCode(t, a)
	refusesCeremony(t, a, "relock it first", domains.RemoveSpare, code)
	refusesCeremony(t, a, "not the spare code", domains.Relock, code, withSpare(replaced))
	hold(t, a, domains.Relock, code, withSpare(spare))
	hold(t, a, domains.Replace, code)
	nodetest.CatchUp(t, a, b)
	hold(t, b, domains.Join, code)
	awaitProtected(t, ca, a, b)

	code = loseRecoveryCode(t, a)
	nodetest.CatchUp(t, a, b)
	files := map[*Member][]byte{a: downloaded(t, a), b: downloaded(t, b)}
	a.node.Close()
	b.node.Close()

	for from, file := range files {
		n := open(t, testConfig(t, t.TempDir(), "node7"))
		_, err := n.Entrance().Backup().Take(bytes.NewReader(file))
		err = errors.Join(err, n.Restore(t.Context(), console.Actor, []byte(code), anna))
		m, other := n.Member()
		if err := errors.Join(err, other); err != nil {
			t.Fatal(err)
		}

		nodetest.Eventually(t, "a leader", func() bool { return m.Cluster.Status().Quorum })
		newDomain(t, m)
		if from == b { // which has not verified the backup key
			refusesCeremony(t, m, "--again", domains.Relock, code, withSpare(spare))
			if err := m.Backups.ConfirmCode(t.Context(), console, []byte(code)); err != nil {
				t.Fatal(err)
			}
		}

		hold(t, m, domains.Relock, code, withSpare(spare))
		hold(t, m, domains.Join, code)
		if v := hold(t, m, domains.RemoveSpare, code); v.Spare != nil || !v.RecoverySpare || m.State().Slots[vault].Officers["node7"].SpareKey != "" {
			t.Errorf("after the removal: %+v", v)
		}
		n.Close()
	}
}

// TestForgedSpareCode: what a node records without the codes gets no domain key, and no confirmation.
func TestForgedSpareCode(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	a := members[0]
	b := members[1]
	code := recoveryCode(t, a)
	newDomain(t, a)
	addSpare(t, a, code)

	record := func(change func(*commands.SetDomain)) {
		t.Helper()
		d := a.State().Slots[vault].Domain
		set := &commands.SetDomain{Slot: vault, ID: d.ID, Replaces: d.ID, Sealed: d.Sealed, By: console.Actor}
		change(set)
		begin := &commands.BeginAct{Act: "domain.spare", Object: "slot/" + vault, Slot: vault, Permission: model.MayManageSlots, Domain: true}
		if err := a.host.Acts.DoAs(t.Context(), console, begin, func() error { return a.host.Apply(t.Context(), set, a.self()) }); err != nil {
			t.Fatal(err)
		}
		nodetest.CatchUp(t, a, b)
	}

	own, err := a.Backups.MakeLock(t.Context(), backup.NewCode())
	if err != nil {
		t.Fatal(err)
	}

	record(func(set *commands.SetDomain) { set.Sealed.Spare.Lock = own })
	newDomain(t, b)
	if v := hold(t, a, domains.Replace, code); v.Spare != nil {
		t.Error("the new domain is wrapped for a forged spare code")
	}

	spare := addSpare(t, a, code)
	nodetest.CatchUp(t, a, b)
	refusesCeremony(t, b, "does not confirm", domains.Join, code)

	record(func(set *commands.SetDomain) { set.ID = strings.Repeat("1", len(set.ID)) })
	refusesCeremony(t, a, "does not confirm", domains.Relock, loseRecoveryCode(t, a), withSpare(spare))
}
