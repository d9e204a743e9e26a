package fsm

import "testing"

func TestRequestOnce(t *testing.T) {
	s := underPolicy(t)
	for _, act := range []string{"account.put", "invite.add"} {
		s.Policies = with(s.Policies, act, Policy{Act: act, Needs: 1, Role: Auditor})
	}

	otherHash := testHash[:len(testHash)-4] + "AAAA"
	account := func(name, hash string) Command {
		return &PutAccount{Name: name, Hash: hash, New: true, Temporary: true}
	}
	invite := func(code int, node string) Command {
		return &AddInvite{Hash: testInvite(code), Node: node, Seconds: 60}
	}
	s = play(t, s, asks("a", "node1", console, account("zoe", testHash)), asks("b", "node1", console, invite(7, "node7")))
	withdrawn := play(t, s, step{"node1", console, &Withdraw{ID: "a"}})

	for name, c := range map[string]struct {
		state   *State
		node    string
		cmd     Command
		refused bool
	}{
		"the same account":    {s, "node1", account("zoe", otherHash), true},
		"on another node":     {s, "node2", account("zoe", otherHash), true},
		"the same invitation": {s, "node1", invite(8, "node7"), true},
		"another account":     {s, "node1", account("yan", otherHash), false},
		"another invitation":  {s, "node1", invite(8, "node8"), false},
		"after a withdrawal":  {withdrawn, "node1", account("zoe", otherHash), false},
	} {
		request := asks("c", c.node, console, c.cmd).cmd.(*RequestApproval)
		request.Once = true
		err := request.apply(c.state.scratchCopy(), Meta{Time: s.Approvals["b"].Created, Node: c.node, Actor: console})
		if (err != nil) != c.refused || (err != nil && AsError(err).Reason != RequestedEarlier) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestOnceReplacesNothing(t *testing.T) {
	carriesOnce := func(place string) step {
		st := carries(1, place)
		st.cmd.(*CarryBackup).Once = true
		return st
	}
	s := play(t, carriedRoot(t), carriesOnce("bank"))
	refusedFor(t, s, carriesOnce("bank"), "carried-exists")

	escrowsOnce := step{"node1", anna, testEscrowed("key-1", "master-1")}
	escrowsOnce.cmd.(*PutEscrowed).Once = true
	s = ruled(t, escrowHistory()...)
	s = play(t, s, step{"node1", anna, taking("first", "key-1")}, step{"node1", anna, taking("second", "key-1")}, escrowsOnce)
	refusedFor(t, s, escrowsOnce, "escrow-exists")
}

func TestRequestsForDifferentThings(t *testing.T) {
	for name, pair := range map[string][2]Command{
		"the CRLs of two keys":       {&SetCRL{Of: CRLRef{"CA", "key-1"}}, &SetCRL{Of: CRLRef{"CA", "key-2"}}},
		"two master escrow keys":     {&AddMaster{Slot: "CA", Key: "key-1"}, &AddMaster{Slot: "CA", Key: "key-2"}},
		"two policies of a slot":     {&SetPolicy{Slot: "CA", Act: "key.destroy"}, &SetPolicy{Slot: "CA", Act: "key.create"}},
		"the tokens of two accounts": {&CreateAPIToken{Account: "anna", ID: "ci.1"}, &CreateAPIToken{Account: "bob", ID: "ci.2"}},
	} {
		if requestedThing(pair[0]) == requestedThing(pair[1]) {
			t.Errorf("%s count as one thing", name)
		}
	}
}
