package node

import (
	"bytes"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/recovery/restoreflow"
)

// Both HSMs survive. The first machine has the one whose node has missed a slot, and the second takes its tokens back.
func TestGuidedRestoreWithSurvivingHSMs(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	ctx := t.Context()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	newSlot(t, members, "early", model.Generated)
	own, code := saved(t, members[0])
	nodetest.CatchUp(t, members[0], members[1])
	newSlot(t, members[1:], "late", model.Generated)
	need(members[1].Issuing.Create(ctx, console, "late", issuing.NewKey{Label: "key", Uncertified: true}))(t)
	fixed := ecKey("fixed")
	fixed.Extractable = false
	newKey(t, members[1], "late", fixed)
	must(members[1].Keys.Look(ctx, "late"))
	later := backupOf(t, members[1])
	lost := members[1].State()
	codes := need(members[1].Slots.Secrets())(t)
	stopAll(members...)
	machine := func(m *Member) *Node {
		must(os.RemoveAll(m.node.cfg.Dir))
		return open(t, m.node.cfg)
	}

	give := func(n *Node) restoreflow.View {
		need(n.RestoreFlow().Add(console.Actor, "", bytes.NewReader(own)))(t)
		need(n.RestoreFlow().Add(console.Actor, "", bytes.NewReader(later)))(t)
		must(n.RestoreFlow().Unlock(console.Actor, []byte(code)))
		return need(n.RestoreFlow().View(ctx, console.Actor))(t)
	}

	finish := func(n *Node) {
		var v restoreflow.View
		defer func() { t.Logf("%s: %+v", n.Name(), v.Steps) }()
		must(n.RestoreFlow().Continue(console.Actor, restoreflow.Answers{}))
		nodetest.Eventually(t, "the flow rests", func() bool {
			v, _ = n.RestoreFlow().View(ctx, console.Actor) // fails once the restore is finished
			return v.Count(restoreflow.Working) == 0
		})
	}

	first := machine(members[0])
	if p := give(first).Plan; !p.Cluster.SameHSM || len(p.Files) != 2 || len(p.Slots) != 2 || p.Missing != 1 || len(p.Warnings) != 1 {
		t.Fatalf("the plan: %+v", p)
	}
	must(first.Restore(ctx, console.Actor, []byte(code), anna))
	finish(first)
	m := need(first.Member())(t)
	if m.State().Keys["late"]["node1"].List().Len() != 1 || len(m.State().Slots["late"].Vacant) != 1 {
		t.Error("the later slot lacks its key, or no longer expects node2")
	}

	remove := exec.Command(hsmtest.Tool(t, "softhsm2-util"), "--delete-token", "--token", identity.AdminLabel)
	remove.Env = []string{"SOFTHSM2_CONF=" + members[1].node.cfg.Modules[0].Env["SOFTHSM2_CONF"]}
	must(remove.Run())
	second := machine(members[1])
	invitation := need(m.Invite(ctx, console, "node2", time.Hour))(t)
	need(second.Join(ctx, invitation.Address, invitation.Fingerprint, invitation.Code))(t)

	// A token that comes back with its mode and code changes neither, so this policy does not stop it.
	olga := m.State().Accounts["olga"]
	need(m.Cluster.Apply(ctx, &commands.PutAccount{Name: olga.Name, FullName: olga.FullName, Roles: olga.Roles}, console))(t)
	need(m.Cluster.Apply(ctx, &commands.SetPolicy{Act: "slot.change-code", Needs: 1, Role: model.SecurityOfficer}, console))(t)
	nodetest.CatchUp(t, m, need(second.Member())(t))
	give(second)
	finish(second)
	nodetest.Eventually(t, "the key that no backup has is back", func() bool { return m.State().Keys["late"]["node2"].List().Len() == 2 })
	seat := need(second.Member())(t).State().Slots["early"].Seats["node2"]
	if seat.Serial != lost.Slots["early"].Seats["node2"].Serial || seat.Mode != model.Generated || seat.Waits {
		t.Errorf("the surviving token: %+v", seat)
	}

	if now := need(need(second.Member())(t).Slots.Secrets())(t); len(now[0].Code) == 0 || !bytes.Equal(now[0].Code, codes[0].Code) {
		t.Error("the backup no longer opens the surviving token")
	}
}
