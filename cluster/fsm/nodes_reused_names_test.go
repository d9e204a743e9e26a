package fsm

import (
	"maps"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// threeNodes has slot "payments" on three nodes, and the auditors vera and heidi.
func threeNodes(t *testing.T) *state.State {
	t.Helper()
	return play(t, new(state.State), slices.Concat(founding(), admission("node2", 2), admission("node3", 3), []step{
		person("vera", model.RoleGrant{Role: model.Auditor}), person("heidi", model.RoleGrant{Role: model.Auditor}),
		{"node1", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("100")}},
		{"node2", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("200")}},
		{"node3", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("300")}},
		{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Put: []model.Held{testHeld("key-1")}, Complete: true}},
	})...)
}

// departures are the ways in which node2 stops being a member.
func departures() map[string][]step {
	return map[string][]step{
		"removed":     {{"node1", anna, &commands.RemoveNode{Node: "node2", GiveUp: true}}},
		"stolen":      {{"node1", anna, &commands.RemoveNode{Node: "node2", Stolen: true}}},
		"left behind": {{"node1", anna, &commands.ForceRule{Generation: "generation-2"}}},
	}
}

// namesake lets another machine join as node2.
func namesake() []step {
	n := testNode("another")
	n.Name = "node2"
	return []step{{"node1", anna, &commands.AddInvite{Hash: testInvite(22), Node: "node2", Seconds: 3600}},
		{"node1", daemon1, &commands.AdmitNode{Invite: testInvite(22), Node: n}}}
}

// speaking returns s with node1 running a program of an older protocol.
func speaking(s *state.State, protocol int) *state.State {
	older := *s
	n := s.Nodes["node1"]
	n.Protocol = protocol
	older.Nodes = cow.With(s.Nodes, "node1", n)
	return &older
}

// A node that was removed needs a new invitation, although its first one has not expired.
func TestRemovedNodeNeedsAnotherInvitation(t *testing.T) {
	s := threeNodes(t)
	back := step{"node1", daemon1, &commands.AdmitNode{Invite: testInvite(2), Node: testNode("node2")}}
	rekeyed := play(t, s, step{"node2", anna, &commands.ReplaceIdentity{Identity: identityOf("node2-new").Raw, Key: model.KeyHash(identityOf("node2-new"))}})
	for name, steps := range departures() {
		for _, s := range []*state.State{s, rekeyed} {
			if _, err := try(t, play(t, s, steps...), back); !isCode(err, model.Denied) {
				t.Errorf("%s, it joins again with its first invitation: %v", name, err)
			}
		}
	}
	play(t, speaking(s, 3), append(departures()["removed"], back)...) // as older programs decide
}

// A node that continues alone cannot know whether the others have used an invitation, or who has them now.
func TestForceEndsInvitations(t *testing.T) {
	s := play(t, threeNodes(t), step{"node2", anna, &commands.AddInvite{Hash: testInvite(9), Seconds: 3600}})
	join := step{"node1", daemon1, &commands.AdmitNode{Invite: testInvite(9), Node: testNode("node9")}}
	if _, err := try(t, play(t, s, departures()["left behind"]...), join); !isCode(err, model.Denied) {
		t.Errorf("an invitation from before: %v", err)
	}
	play(t, speaking(s, 3), append(departures()["left behind"], join)...)
}

// Joining can be repeated, but that is no way for one member to change what the cluster knows of another.
func TestAdmissionLeavesMembersAlone(t *testing.T) {
	s := threeNodes(t)
	moved := testNode("node2")
	moved.PeerAddress = "elsewhere.example:8441"
	moved.WebURL = "https://elsewhere.example"
	again := step{"node3", daemon3, &commands.AdmitNode{Invite: testInvite(2), Node: moved}}
	if n := play(t, s, again).Nodes["node2"]; n.PeerAddress != s.Nodes["node2"].PeerAddress || n.WebURL != s.Nodes["node2"].WebURL {
		t.Errorf("node3 has moved node2 to %s and %s", n.PeerAddress, n.WebURL)
	}
	if n := play(t, speaking(s, 3), again).Nodes["node2"]; n.PeerAddress != moved.PeerAddress {
		t.Errorf("older programs have it at %s, and this one at %s", moved.PeerAddress, n.PeerAddress)
	}
}

// People approve something for the machine that has a name now, not for the next one with that name.
func TestRequestsEndWithTheNodesTheyName(t *testing.T) {
	s := play(t, threeNodes(t), custodians("frida", "greta")...)
	build := &commands.BeginAct{
		ID:         "act-9",
		Act:        model.ActSyncBuild,
		Object:     "slot/payments",
		Slot:       "payments",
		Permission: model.MaySynchronize,
		Keys:       model.ListOf(model.ActKey{Fingerprint: "key-1", Label: ""}),
		Nodes:      model.ListOf("node2"),
	}
	for _, cmd := range []commands.Command{
		build,
		&commands.ReleaseKeys{Slot: "payments", Keys: []string{"key-1"}, Nodes: []string{"node2"}},
		&commands.RestoreKeys{Slot: "payments", Keys: []string{"key-1"}, Node: "node2"},
		&commands.SetSync{Slot: "payments", Sync: model.SyncPolicy{Mode: model.Automatic, Nodes: []string{"node1", "node2"}}},
		&commands.SetTrust{Trusting: "node1", Trusted: "node2", Trust: true},
		&commands.SetTrust{Trusting: "node2", Trusted: "node1", Trust: true},
		&commands.PutSplit{Slot: "payments", Split: testSplit(1, 2, "frida", "greta")},
		&commands.PutApp{App: model.App{Name: "shop", Slots: []string{"payments"}, Nodes: []string{"node2"}, Restart: model.Restart{Kind: model.RestartNone}}},
		&commands.AdmitSeat{Slot: "payments", Node: "node2", Serial: "200"},
		&commands.SetLevel{Slot: "payments", Node: "node2", Serial: "200", Level: 3},
		&commands.RemoveSeat{Slot: "payments", Node: "node2"},
		&commands.RemoveNode{Node: "node2"},
	} {
		asked := play(t, s, step{"node1", anna, &commands.SetPolicy{Act: commands.ActName(cmd), Needs: 1, Role: model.Auditor}}, asks("a", "node1", anna, cmd))
		for name, steps := range departures() {
			if a := unruled(t, asked, steps...).Approvals["a"]; a.State != model.ApprovalWithdrawn {
				t.Errorf("%s, and the request for %s is %s", name, commands.ActName(cmd), a.State)
			}
		}
		if a := unruled(t, asked, step{"node1", anna, &commands.RemoveNode{Node: "node3"}}).Approvals["a"]; a.State != model.ApprovalWaiting {
			t.Errorf("another node was removed, and the request for %s is %s", commands.ActName(cmd), a.State)
		}
		if a := unruled(t, speaking(asked, 3), departures()["removed"]...).Approvals["a"]; a.State != model.ApprovalWaiting {
			t.Errorf("among older programs the request for %s is %s", commands.ActName(cmd), a.State)
		}
	}

	s = play(t, s, step{"node1", anna, &commands.SetPolicy{Act: model.ActSyncBuild, Needs: 1, Role: model.Auditor}}, asks("a", "node1", anna, build),
		approves("vera", "a", "node1", anna, build))
	s = unruled(t, s, slices.Concat(departures()["stolen"], namesake(), []step{{"node2", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("222")}}})...)
	if _, err := try(t, s, step{"node1", anna, build}); !isCode(err, model.NeedsApproval) {
		t.Errorf("a package for the next node2, approved for the one before: %v", err)
	}
}

// An earlier shared code stays while an offline node has it. It is not for the next machine with the name of a node that had it.
func TestNamesakeGetsNoShares(t *testing.T) {
	first := testSplit(1, 2, "frida", "greta")
	second := testSplit(2, 2, "frida", "greta")
	s := play(t, threeNodes(t), append(custodians("frida", "greta"),
		step{"node1", anna, &commands.PutSplit{Slot: "payments", Split: first}},
		step{"node1", anna, &commands.PutSeat{Slot: "payments", Seat: sharedSeat("100", 1)}},
		step{"node2", anna, &commands.PutSeat{Slot: "payments", Seat: sharedSeat("200", 1)}},
		step{"node1", anna, &commands.PutSplit{Slot: "payments", Base: first.ID, Split: second}})...)

	for name, steps := range departures() {
		slot := play(t, s, slices.Concat(steps, namesake(),
			[]step{{"node2", daemon2, &commands.PutSeat{Slot: "payments", Seat: sharedSeat("222", 1)}}})...).Slots["payments"]
		if len(slot.Custody) != 2 || !slot.Seats["node2"].Waits {
			t.Errorf("%s: %d generations, and the token of the next node2 waits: %v", name, len(slot.Custody), slot.Seats["node2"].Waits)
		}
		for _, p := range slot.Custody {
			if !slices.Equal(p.Nodes, []string{"node1"}) {
				t.Errorf("%s: the shares of generation %d go to %v", name, p.Generation, p.Nodes)
			}
		}
	}

	if p, _ := s.Slots["payments"].Generation(1); len(p.Nodes) != 2 {
		t.Errorf("the state before was changed: %v", p.Nodes)
	}
	if p, _ := play(t, speaking(s, 3), departures()["removed"]...).Slots["payments"].Generation(1); len(p.Nodes) != 2 {
		t.Errorf("among older programs: %v", p.Nodes)
	}
}

// Each node has the wrapped keys in escrow, so the theft of a master escrow key is that of the keys which it opens.
func TestTheftOfAMasterKey(t *testing.T) {
	s := play(t, ruled(t), escrowHistory()[:6]...)
	listed := func(s *state.State, node string) bool {
		k, is := unruled(t, s, step{"node1", anna, &commands.RemoveNode{Node: node, Stolen: true}}).Stolen[testNode(node).Key].Keys["key-2 payments"]
		return is && k.Escrow && k.Key.Label == "key-2"
	}

	if _, has := s.Keys["payments"]["node2"].List().Lookup("key-2"); has {
		t.Fatal("node2 has the key itself")
	}
	if !listed(s, "node2") {
		t.Error("node2 has the master escrow key, and the key in escrow is not listed")
	}
	if listed(s, "node3") || listed(speaking(s, 3), "node2") {
		t.Error("the key is listed for a node without the master escrow key, or among older programs")
	}
}

// Somebody else has had the token of a stolen node. It does not get its level, and the keys that go with it, by coming back.
func TestStolenTokenWaits(t *testing.T) {
	s := play(t, threeNodes(t), person("carl", model.RoleGrant{Role: model.CryptoOfficer}),
		step{"node1", anna, &commands.SetSync{Slot: "payments", Sync: model.SyncPolicy{Mode: model.Automatic}}},
		step{"node1", anna, &commands.SetLevel{Slot: "payments", Node: "node1", Serial: "100", Level: 3}},
		step{"node1", anna, &commands.SetLevel{Slot: "payments", Node: "node2", Serial: "200", Level: 3}})
	back := step{"node2", as("carl"), &commands.PutSeat{Slot: "payments", Seat: testSeat("200")}}
	takesPart := func(s *state.State, how string) bool {
		return play(t, s, slices.Concat(departures()[how], namesake(), []step{back})...).Slots["payments"].Takes("node2")
	}
	if takesPart(s, "stolen") {
		t.Error("the token of a stolen node takes part")
	}

	shared := play(t, s, step{"node3", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("200")}}) // all nodes reach one HSM
	if !takesPart(s, "removed") || !takesPart(shared, "stolen") || !takesPart(speaking(s, 3), "stolen") {
		t.Error("it waits although its node was only removed, another node uses it, or a member runs an older program")
	}

	s = play(t, s, slices.Concat(departures()["stolen"], namesake(),
		[]step{back, {"node1", anna, &commands.AdmitSeat{Slot: "payments", Node: "node2", Serial: "200"}}, back})...)
	if !s.Slots["payments"].Takes("node2") {
		t.Error("a security officer has admitted it, and it waits")
	}
}

// Nobody can approve without a majority. So continuing alone widens nothing, and only the policy on removing nodes holds it up.
func TestForceUnderPolicies(t *testing.T) {
	s := *play(t, new(state.State), history()...)
	s.Policies = nil
	for _, p := range model.PolicyActTable {
		if p.Act != "node.remove" {
			s.Policies = cow.With(s.Policies, p.Act, model.Policy{Act: p.Act, Needs: 1, Role: model.Auditor})
		}
	}

	for name := range s.Nodes {
		force := step{name, anna, &commands.ForceRule{Generation: "generation-3"}}
		if next := play(t, &s, force); len(next.Nodes) != 1 || !maps.Equal(next.Policies, s.Policies) {
			t.Errorf("%s continues with the nodes %v and the policies %v", name, cow.SortedKeys(next.Nodes), cow.SortedKeys(next.Policies))
		}
		if _, err := try(t, &s, step{name, as("vera"), force.cmd}); !isCode(err, model.Denied) {
			t.Errorf("an auditor forces %s: %v", name, err)
		}
	}
}
