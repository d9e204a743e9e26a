package fsm

import (
	"reflect"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// beforeLasting returns s with node1 on the last protocol in which a slot ended with its tokens.
func beforeLasting(s *state.State) *state.State {
	s = withoutScopes(s)
	n := s.Nodes["node1"]
	n.Protocol = lastOf(earlier.SlotsEndWithTokens)
	s.Nodes = cow.With(s.Nodes, "node1", n)
	return s
}

// rootOfTeam is rootSlot with a key domain, and a policy on an act that its officers ida and ivo approve.
func rootOfTeam(t *testing.T, act string) *state.State {
	own := model.RoleGrant{Role: model.CryptoOfficer, Slots: []string{"root"}}
	s := play(t, rootSlot(t, model.Generated), person("ida", own), person("ivo", own),
		step{"node1", anna, &commands.SetPolicy{Slot: "root", Act: act, Needs: 1, Role: model.CryptoOfficer}})
	slot := s.Slots["root"]
	slot.Domain = model.Domain{ID: "00112233445566778899aabbccddeeff", Node: "node1"}
	putLabeled(s, slot)
	return s
}

func TestSlotOutlivesItsTokens(t *testing.T) {
	before := rootOfTeam(t, model.ActKeyDestroy)
	for name, end := range map[string]step{"it is removed": rootLeaves, "its node is left behind": {"node2", console, &commands.ForceRule{Generation: "g"}}} {
		removed := play(t, before, end)
		wantSnapshot(t, removed)
		for actor, waits := range map[model.Actor]bool{carl: false, as("dora"): true, daemon2: true} {
			s := play(t, removed, step{"node2", actor, &commands.PutSeat{Slot: "root", Seat: seatIn(model.Generated, "200")}})
			got := s.Slots["root"]
			want := before.Slots["root"]
			if got.Seats["node2"].Waits != waits {
				t.Errorf("%s: a token of %s waits: %v", name, actor, !waits)
			}
			got.Seats = want.Seats
			got.Removed = want.Removed
			if !reflect.DeepEqual(got, want) || len(s.OfficersOf("root")) != 2 || len(s.Removed) > 0 {
				t.Errorf("%s: it comes back as %+v, with the officers %v", name, got, s.OfficersOf("root"))
			}
		}
	}
}

func TestPoliciesOfARemovedSlot(t *testing.T) {
	const team = "slot.create by crypto-officer"
	s := play(t, rootOfTeam(t, model.ActSlotCreate), rootLeaves)
	create := step{"node2", anna, &commands.BeginAct{ID: "a", Act: model.ActSlotCreate, Object: "slot/root", Slot: "root",
		Permission: model.MayManageSlots, Mode: model.Generated}}

	steps := []step{create, {"node1", anna, &commands.ForgetSlot{Slot: "root"}},
		person("eve", model.RoleGrant{Role: model.CryptoOfficer, Slots: []string{"root"}})}
	disbanded := play(t, s, step{"node1", anna, &commands.RemoveAccount{Name: "ida"}}, step{"node1", anna, &commands.RemoveAccount{Name: "ivo"}})
	for _, st := range steps {
		if got := rulesOn(s, st); got != team {
			t.Errorf("%s answers to %q, want %q", st.cmd.Kind(), got, team)
		}
		play(t, disbanded, st)
	}

	put := step{"node2", anna, &commands.PutSeat{Slot: "root", Seat: seatIn(model.Generated, "200")}}
	if !play(t, s, put).Slots["root"].Seats["node2"].Waits {
		t.Error("a token takes part without the approval")
	}

	s = play(t, s, asks("r", "node2", anna, create.cmd), approves("ida", "r", "node2", anna, create.cmd), create, put)
	if s.Slots["root"].Seats["node2"].Waits {
		t.Error("the approved token waits")
	}
}

func TestRestoredKeysKeepTheirLevel(t *testing.T) {
	restore := step{"node2", carl, &commands.BeginAct{ID: "restore", Act: model.ActBackupRestore, Object: "slot/root", Slot: "root",
		Permission: model.MaySynchronize,
		Keys:       model.ListOf(model.ActKey{Fingerprint: "key-1", Label: "ca"}), Kinds: model.ListOf(model.UseCA)}}
	s := play(t, rootSlot(t, model.Generated), rootLeaves, step{"node2", carl, &commands.PutSeat{Slot: "root", Seat: seatIn(model.Generated, "200")}})
	if got, want := rulesOn(s, restore), "seat.level by security-officer"; got != want {
		t.Errorf("a restore answers to %q, want %q", got, want)
	}
	play(t, s, step{"node2", anna, &commands.SetLevel{Slot: "root", Node: "node2", Serial: "200", Level: 3}}, restore)
}

// The last older node applies its own removal, too, and must reach the same State.
func TestRolesEndWithTheLastOlderNode(t *testing.T) {
	s := beforeLasting(rootOfTeam(t, model.ActKeyDestroy))
	forgetNode(s, "node1", model.Meta{Time: epoch})
	if s.Replays(earlier.SlotsEndWithTokens) || s.IsGranted("root") {
		t.Errorf("protocol %d, officers %v", s.Protocol(), s.OfficersOf("root"))
	}
}

func TestReturningNodeBringsRestrictions(t *testing.T) {
	r := rootOfTeam(t, model.ActKeyDestroy).RestrictionsOf("root")
	r.Settings.Uses = []string{model.UseCA, model.UseEscrow}
	r.Settings.Selected = []string{"carl", "nobody"}
	s := play(t, rootSlot(t, model.Generated), step{"node2", daemon2, &commands.PutSeat{Slot: "new", Seat: seatIn(model.Generated, "200"), Restrictions: r}},
		step{"node2", daemon2, &commands.PutSeat{Slot: "root", Seat: seatIn(model.Generated, "201"), Restrictions: r}})
	if p := s.Slots["new"].Settings; !reflect.DeepEqual([][]string{p.Uses, p.Selected}, [][]string{{model.UseCA}, {"carl"}}) ||
		!s.Covers("new", model.ActKeyDestroy) {
		t.Errorf("the slot is %+v", s.Slots["new"])
	}
	if s.Covers("root", model.ActKeyDestroy) || !s.Slots["root"].Settings.Admits("anna") {
		t.Error("a node has changed a slot that is in use")
	}

	r.Settings.Selected = []string{"carl", "dora"}
	r.Settings.Set = epoch.AddDate(0, 0, 1)
	s = play(t, rootSlot(t, model.Generated), rootLeaves,
		step{"node1", daemon1, &commands.PutSeat{Slot: "root", Seat: seatIn(model.Generated, "100"), Restrictions: r}})
	if p := s.Slots["root"].Settings; !reflect.DeepEqual(p.Selected, []string{"carl"}) || !s.Covers("root", model.ActKeyDestroy) {
		t.Errorf("the removed slot comes back as %+v", s.Slots["root"])
	}

	rejoins := step{"node1", daemon1, &commands.PutSeat{Slot: "root", Seat: seatIn(model.Generated, "100"), Restrictions: r}}
	rejoined := play(t, rootSlot(t, model.Generated), rejoins)
	if !rejoined.Covers("root", model.ActKeyDestroy) {
		t.Error("the only node of a slot rejoins without its policy")
	}
	if !slices.ContainsFunc(rejoined.Audit, func(e model.Entry) bool {
		return e.Act == model.ActPolicySet && slices.Contains(e.Slots.Items(), "root")
	}) {
		t.Error("the audit log lacks the policy that the node has brought")
	}
	wantSnapshot(t, s)
}

func TestMissedChangeOfCode(t *testing.T) {
	s := play(t, rootSlot(t, model.Manual), step{"node2", daemon2, &commands.PutSeat{Slot: "root", Seat: seatIn(model.Manual, "200")}})
	changes := func(node string, day int) step {
		facts := model.CodeFacts{CodeSince: epoch.AddDate(0, 0, day)}
		return step{node, model.Actor{Kind: model.ByNode, Name: node}, &commands.ReportSeat{Slot: "root", State: model.Active, Manual: true, CodeFacts: facts}}
	}

	for i, c := range []struct {
		step
		old1, old2 bool
	}{
		{changes("node1", 1), false, true},
		{changes("node1", 1), false, true}, // the same code
		{step{"node2", daemon2, &commands.PutSeat{Slot: "root", Seat: seatIn(model.Manual, "200")}}, false, true},
		{changes("node2", 2), false, false},
		{changes("node2", 3), true, false},
		{step{"node1", anna, &commands.PutSeat{Slot: "root", Seat: seatIn(model.Generated, "100")}}, false, false},
	} {
		s = play(t, s, c.step)
		if seats := s.Slots["root"].Seats; seats["node1"].OldCode != c.old1 || seats["node2"].OldCode != c.old2 {
			t.Errorf("after step %d: %+v", i, seats)
		}
	}
}
