package fsm

import (
	"reflect"
	"slices"
	"testing"
)

// beforeLasting returns s with node1 on the last protocol in which a slot ended with its tokens.
func beforeLasting(s *State) *State {
	s = withoutScopes(s)
	n := s.Nodes["node1"]
	n.Protocol = lastOf(slotsEndWithTokens)
	s.Nodes = with(s.Nodes, "node1", n)
	return s
}

// rootOfTeam is rootSlot with a key domain, and a policy on an act that its officers ida and ivo approve.
func rootOfTeam(t *testing.T, act string) *State {
	own := RoleGrant{Role: CryptoOfficer, Slots: []string{"root"}}
	s := play(t, rootSlot(t, Generated), person("ida", own), person("ivo", own),
		step{"node1", anna, &SetPolicy{Slot: "root", Act: act, Needs: 1, Role: CryptoOfficer}})
	slot := s.Slots["root"]
	slot.Domain = Domain{ID: "00112233445566778899aabbccddeeff", Node: "node1"}
	s.putLabeled(slot)
	return s
}

func TestSlotOutlivesItsTokens(t *testing.T) {
	before := rootOfTeam(t, keyDestroy)
	for name, end := range map[string]step{"it is removed": rootLeaves, "its node is left behind": {"node2", console, &ForceRule{Generation: "g"}}} {
		removed := play(t, before, end)
		wantSnapshot(t, removed)
		for actor, waits := range map[Actor]bool{carl: false, as("dora"): true, daemon2: true} {
			s := play(t, removed, step{"node2", actor, &PutSeat{Slot: "root", Seat: seatIn(Generated, "200")}})
			got := s.Slots["root"]
			want := before.Slots["root"]
			if got.Seats["node2"].Waits != waits {
				t.Errorf("%s: a token of %s waits: %v", name, actor, !waits)
			}
			got.Seats = want.Seats
			got.Former = want.Former
			if !reflect.DeepEqual(got, want) || len(s.officersOf("root")) != 2 || len(s.Removed) > 0 {
				t.Errorf("%s: it comes back as %+v, with the officers %v", name, got, s.officersOf("root"))
			}
		}
	}
}

func TestPoliciesOfARemovedSlot(t *testing.T) {
	const team = "slot.create by crypto-officer"
	s := play(t, rootOfTeam(t, slotCreate), rootLeaves)
	create := step{"node2", anna, &BeginAct{ID: "a", Act: slotCreate, Object: "slot/root", Slot: "root", Permission: MayManageSlots, Mode: Generated}}

	steps := []step{create, {"node1", anna, &ForgetSlot{Slot: "root"}}, person("eve", RoleGrant{Role: CryptoOfficer, Slots: []string{"root"}})}
	disbanded := play(t, s, step{"node1", anna, &RemoveAccount{Name: "ida"}}, step{"node1", anna, &RemoveAccount{Name: "ivo"}})
	for _, st := range steps {
		if got := rulesOn(s, st); got != team {
			t.Errorf("%s answers to %q, want %q", st.cmd.Kind(), got, team)
		}
		play(t, disbanded, st)
	}

	put := step{"node2", anna, &PutSeat{Slot: "root", Seat: seatIn(Generated, "200")}}
	if !play(t, s, put).Slots["root"].Seats["node2"].Waits {
		t.Error("a token takes part without the approval")
	}

	s = play(t, s, asks("r", "node2", anna, create.cmd), approves("ida", "r", "node2", anna, create.cmd), create, put)
	if s.Slots["root"].Seats["node2"].Waits {
		t.Error("the approved token waits")
	}
}

func TestRestoredKeysKeepTheirLevel(t *testing.T) {
	restore := step{"node2", carl, &BeginAct{ID: "restore", Act: backupRestore, Object: "slot/root", Slot: "root", Permission: MaySynchronize,
		Keys: ListOf(ActKey{Fingerprint: "key-1", Label: "ca"}), Kinds: ListOf(UseCA)}}
	s := play(t, rootSlot(t, Generated), rootLeaves, step{"node2", carl, &PutSeat{Slot: "root", Seat: seatIn(Generated, "200")}})
	if got, want := rulesOn(s, restore), "seat.level by security-officer"; got != want {
		t.Errorf("a restore answers to %q, want %q", got, want)
	}
	play(t, s, step{"node2", anna, &SetLevel{Slot: "root", Node: "node2", Serial: "200", Level: 3}}, restore)
}

// The last older node applies its own removal, too, and must reach the same State.
func TestRolesEndWithTheLastOlderNode(t *testing.T) {
	s := beforeLasting(rootOfTeam(t, keyDestroy))
	s.forgetNode("node1", Meta{Time: epoch})
	if s.replays(slotsEndWithTokens) || s.isGranted("root") {
		t.Errorf("protocol %d, officers %v", s.Protocol(), s.officersOf("root"))
	}
}

func TestReturningNodeBringsRestrictions(t *testing.T) {
	r := rootOfTeam(t, keyDestroy).RestrictionsOf("root")
	r.Partition.Uses = []string{UseCA, UseEscrow}
	r.Partition.Selected = []string{"carl", "nobody"}
	s := play(t, rootSlot(t, Generated), step{"node2", daemon2, &PutSeat{Slot: "new", Seat: seatIn(Generated, "200"), Restrictions: r}},
		step{"node2", daemon2, &PutSeat{Slot: "root", Seat: seatIn(Generated, "201"), Restrictions: r}})
	if p := s.Slots["new"].Partition; !reflect.DeepEqual([][]string{p.Uses, p.Selected}, [][]string{{UseCA}, {"carl"}}) || !s.Covers("new", keyDestroy) {
		t.Errorf("the slot is %+v", s.Slots["new"])
	}
	if s.Covers("root", keyDestroy) || !s.Slots["root"].Partition.Admits("anna") {
		t.Error("a node has changed a slot that is in use")
	}

	r.Partition.Selected = []string{"carl", "dora"}
	r.Partition.Set = epoch.AddDate(0, 0, 1)
	s = play(t, rootSlot(t, Generated), rootLeaves, step{"node1", daemon1, &PutSeat{Slot: "root", Seat: seatIn(Generated, "100"), Restrictions: r}})
	if p := s.Slots["root"].Partition; !reflect.DeepEqual(p.Selected, []string{"carl"}) || !s.Covers("root", keyDestroy) {
		t.Errorf("the removed slot comes back as %+v", s.Slots["root"])
	}

	rejoins := step{"node1", daemon1, &PutSeat{Slot: "root", Seat: seatIn(Generated, "100"), Restrictions: r}}
	rejoined := play(t, rootSlot(t, Generated), rejoins)
	if !rejoined.Covers("root", keyDestroy) {
		t.Error("the only node of a slot rejoins without its policy")
	}
	if !slices.ContainsFunc(rejoined.Audit, func(e Entry) bool { return e.Act == policySet && slices.Contains(e.Slots.Items(), "root") }) {
		t.Error("the audit log lacks the policy that the node has brought")
	}
	wantSnapshot(t, s)
}

func TestMissedChangeOfCode(t *testing.T) {
	s := play(t, rootSlot(t, Manual), step{"node2", daemon2, &PutSeat{Slot: "root", Seat: seatIn(Manual, "200")}})
	changes := func(node string, day int) step {
		facts := CodeFacts{CodeSince: epoch.AddDate(0, 0, day)}
		return step{node, Actor{Kind: ByNode, Name: node}, &ReportSeat{Slot: "root", State: Active, Manual: true, CodeFacts: facts}}
	}

	for i, c := range []struct {
		step
		old1, old2 bool
	}{
		{changes("node1", 1), false, true},
		{changes("node1", 1), false, true}, // the same code
		{step{"node2", daemon2, &PutSeat{Slot: "root", Seat: seatIn(Manual, "200")}}, false, true},
		{changes("node2", 2), false, false},
		{changes("node2", 3), true, false},
		{step{"node1", anna, &PutSeat{Slot: "root", Seat: seatIn(Generated, "100")}}, false, false},
	} {
		s = play(t, s, c.step)
		if seats := s.Slots["root"].Seats; seats["node1"].OldCode != c.old1 || seats["node2"].OldCode != c.old2 {
			t.Errorf("after step %d: %+v", i, seats)
		}
	}
}
