package fsm

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func TestRequestOnce(t *testing.T) {
	s := underPolicy(t)
	for _, act := range []string{"account.put", "invite.add"} {
		s.Policies = cow.With(s.Policies, act, model.Policy{Act: act, Needs: 1, Role: model.Auditor})
	}

	otherHash := testHash[:len(testHash)-4] + "AAAA"
	account := func(name, hash string) commands.Command {
		return &commands.PutAccount{Name: name, Hash: hash, New: true, Temporary: true}
	}
	invite := func(code int, node string) commands.Command {
		return &commands.AddInvite{Hash: testInvite(code), Node: node, Seconds: 60}
	}
	s = play(t, s, asks("a", "node1", console, account("zoe", testHash)), asks("b", "node1", console, invite(7, "node7")))
	withdrawn := play(t, s, step{"node1", console, &commands.Withdraw{ID: "a"}})

	for name, c := range map[string]struct {
		state   *state.State
		node    string
		cmd     commands.Command
		refused bool
	}{
		"the same account":    {s, "node1", account("zoe", otherHash), true},
		"on another node":     {s, "node2", account("zoe", otherHash), true},
		"the same invitation": {s, "node1", invite(8, "node7"), true},
		"another account":     {s, "node1", account("yan", otherHash), false},
		"another invitation":  {s, "node1", invite(8, "node8"), false},
		"after a withdrawal":  {withdrawn, "node1", account("zoe", otherHash), false},
	} {
		request := asks("c", c.node, console, c.cmd).cmd.(*commands.RequestApproval)
		request.Once = true
		err := applyRequestApproval(request, c.state.ScratchCopy(), model.Meta{Time: s.Approvals["b"].Created, Node: c.node, Actor: console})
		if (err != nil) != c.refused || (err != nil && model.AsError(err).Reason != model.RequestedEarlier) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestOnceReplacesNothing(t *testing.T) {
	carriesOnce := func(place string) step {
		st := carries(1, place)
		st.cmd.(*commands.CarryBackup).Once = true
		return st
	}
	s := play(t, carriedRoot(t), carriesOnce("bank"))
	refusedFor(t, s, carriesOnce("bank"), "carried-exists")

	escrowsOnce := step{"node1", anna, testEscrowed("key-1", "master-1")}
	escrowsOnce.cmd.(*commands.PutEscrowed).Once = true
	s = ruled(t, escrowHistory()...)
	s = play(t, s, step{"node1", anna, taking("first", "key-1")}, step{"node1", anna, taking("second", "key-1")}, escrowsOnce)
	refusedFor(t, s, escrowsOnce, "escrow-exists")
}

func TestRequestsForDifferentThings(t *testing.T) {
	for name, pair := range map[string][2]commands.Command{
		"the CRLs of two keys":       {&commands.SetCRL{Of: model.CRLRef{Slot: "CA", Key: "key-1"}}, &commands.SetCRL{Of: model.CRLRef{Slot: "CA", Key: "key-2"}}},
		"two master escrow keys":     {&commands.AddMaster{Slot: "CA", Key: "key-1"}, &commands.AddMaster{Slot: "CA", Key: "key-2"}},
		"two policies of a slot":     {&commands.SetPolicy{Slot: "CA", Act: "key.destroy"}, &commands.SetPolicy{Slot: "CA", Act: "key.create"}},
		"the tokens of two accounts": {&commands.CreateAPIToken{Account: "anna", ID: "ci.1"}, &commands.CreateAPIToken{Account: "bob", ID: "ci.2"}},
	} {
		if requestedThing(pair[0]) == requestedThing(pair[1]) {
			t.Errorf("%s count as one thing", name)
		}
	}
}
