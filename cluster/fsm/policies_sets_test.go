package fsm

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// outsideTwoPerson says of each act that the set two-person leaves out why it gives away no key and destroys none.
var outsideTwoPerson = map[string]string{
	model.ActCertificateIssue:  "the key signs one certificate; a client that could sign anything answers to signing.add",
	model.ActCertificateRevoke: "the key stays usable, and a revocation is often urgent",
	model.ActSlotRotate:        "no person learns the new code",
	"slot.rotation":            "likewise",
	model.ActFactorCertified:   "a certificate for somebody else's account answers to account.reset",
	model.ActFactorPasskey:     "only the owner of an account adds one",
	"app.remove":               "it takes something away, and the keys stay",
	model.ActDestinationSet:    "a backup says nothing without the recovery code, and the tokens keep their keys",
	model.ActRecipientSet:      "notifications contain no keys or codes",
}

// aloneUnderTwoPerson are the ways of TestNoWayAroundPolicies that a policy can cover, and that one person can still take under the set.
var aloneUnderTwoPerson = []string{
	"a carried backup", "a carried backup removed", "a certificate", "a destination", "a destination removed", "a recipient", "a recipient removed",
	"a revocation", "a revocation list", "a schedule for codes", "a watched list", "an application removed", "an earlier revocation list",
	"another generated code", "no later revocation list", "no schedule for codes", "one's own certificate", "one's own passkey", "revocation lists",
	"the end of watching",
}

// A new act fails here until it is in the set, or somebody has said why it need not be.
func TestEveryActIsInTheSet(t *testing.T) {
	for _, act := range model.AllPolicyActs() {
		if in, excused := slices.Contains(model.KeyActs, act), outsideTwoPerson[act] != ""; in == excused {
			t.Errorf("%s: add it to keyActs, or say in outsideTwoPerson why it gives away no key and destroys none, but not both", act)
		}
	}
	for _, act := range slices.Concat(model.KeyActs, cow.SortedKeys(outsideTwoPerson)) {
		if err := model.CheckPolicyAct(act); err != nil {
			t.Error(err)
		}
	}

	// TestNoWayAroundPolicies proves that each way waits under each policy that it answers to.
	var alone []string
	for name, w := range ways() {
		if len(w.answers) > 0 && !slices.ContainsFunc(w.answers, func(act string) bool { return slices.Contains(model.KeyActs, act) }) {
			alone = append(alone, name)
		}
	}

	slices.Sort(alone)
	if !slices.Equal(alone, aloneUnderTwoPerson) {
		t.Errorf("under the set, one person can take these ways: %q", alone)
	}
}

var twoPerson, twoPersonAll = model.PolicySetTable[0], model.PolicySetTable[1]

// staffed has the slot payments and the security officers anna and sofie.
func staffed(t *testing.T, more ...step) *state.State {
	t.Helper()
	steps := append(append(founding(), admission("node3", 3)...),
		step{"node1", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("100")}}, person("sofie", model.RoleGrant{Role: model.SecurityOfficer}))
	return play(t, new(state.State), append(steps, more...)...)
}

// withSofie returns the steps by which anna has a command carried out with one approval.
func withSofie(id string, cmd commands.Command) []step {
	return []step{asks(id, "node1", anna, cmd), approves("sofie", id, "node1", anna, cmd)}
}

func TestSetIsAdoptedAndLeft(t *testing.T) {
	s := staffed(t, step{"node1", anna, commands.AdoptSet(twoPerson, "")})
	if lacks := state.MissingPolicies(twoPerson, s, ""); len(lacks) > 0 || len(s.Policies) != len(model.KeyActs) {
		t.Fatalf("there are %d policies, and these lack: %v", len(s.Policies), lacks)
	}

	for _, cmd := range []commands.Command{state.LeaveSet(twoPerson, s, ""), commands.AdoptSet(twoPersonAll, ""),
		&commands.RemovePolicy{Act: model.ActKeyDestroy}} {
		for _, who := range []model.Actor{anna, console} {
			if _, err := try(t, s, step{"node1", who, cmd}); !isCode(err, model.NeedsApproval) {
				t.Errorf("%s by %s alone: %v", cmd.Kind(), who, err)
			}
		}
	}

	all := play(t, s, withSofie("more", commands.AdoptSet(twoPersonAll, ""))...)
	if len(all.Policies) != len(model.PolicyActTable) {
		t.Fatalf("the larger set has %d policies", len(all.Policies))
	}

	down := state.LeaveSet(twoPersonAll, all, "")
	off := state.LeaveSet(twoPerson, all, "")
	if len(off.Acts) != len(model.PolicyActTable) {
		t.Errorf("leaving the smaller set while the larger is in force removes only %v", off.Acts)
	}

	back := play(t, all, withSofie("fewer", down)...)
	if !maps.Equal(back.Policies, s.Policies) {
		t.Errorf("after the larger set there are %v", cow.SortedKeys(back.Policies))
	}
	if none := play(t, back, withSofie("off", state.LeaveSet(twoPerson, back, ""))...); len(none.Policies) > 0 {
		t.Errorf("after the set there are %v", cow.SortedKeys(none.Policies))
	}
}

func TestSetKeepsOtherPolicies(t *testing.T) {
	s := staffed(t, person("sven", model.RoleGrant{Role: model.SecurityOfficer}), person("vera", model.RoleGrant{Role: model.Auditor}),
		step{"node1", anna, &commands.SetPolicy{Act: model.ActKeyDestroy, Needs: 2, Role: model.SecurityOfficer}},
		step{"node1", anna, &commands.SetPolicy{Act: model.ActExportOpen, Needs: 1, Role: model.Auditor}},
		step{"node1", anna, &commands.SetPolicy{Act: model.ActCertificateIssue, Needs: 1, Role: model.SecurityOfficer}})
	before := s.Policies

	s = play(t, s, step{"node1", anna, commands.AdoptSet(twoPerson, "")})
	s = play(t, s, withSofie("off", state.LeaveSet(twoPerson, s, ""))...)
	if !maps.Equal(s.Policies, before) {
		t.Errorf("the policies were %v, and are %v", before, s.Policies)
	}
}

func TestLeavingStopsAtAChangedPolicy(t *testing.T) {
	s := staffed(t, person("sven", model.RoleGrant{Role: model.SecurityOfficer}), step{"node1", anna, commands.AdoptSet(twoPerson, "")})
	leave := state.LeaveSet(twoPerson, s, "")
	s = play(t, s, asks("off", "node1", anna, leave))
	s = play(t, s, withSofie("stricter", &commands.SetPolicy{Act: model.ActKeyDestroy, Needs: 2, Role: model.SecurityOfficer})...)
	s = play(t, s, approves("sofie", "off", "node1", anna, leave), approves("sven", "off", "node1", anna, leave))
	if a := s.Approvals["off"]; a.State != model.ApprovalFailed || !strings.Contains(a.Result, "Destroy key on every node") ||
		len(state.MissingPolicies(twoPerson, s, "")) > 0 {
		t.Errorf("the request is %s (%s), and the set lacks %v", a.State, a.Result, state.MissingPolicies(twoPerson, s, ""))
	}
}

func TestLeavingKeepsRecoveryFromEscrow(t *testing.T) {
	s := *staffed(t, step{"node1", anna, commands.AdoptSet(twoPerson, "")})
	s.Escrow.Keys = map[string]model.Escrowed{"key-1": {}}
	if slices.Contains(state.LeaveSet(twoPerson, &s, "").Acts, model.ActEscrowRecover) {
		t.Error("nobody could recover the key in escrow")
	}
}

func TestSetOfASlot(t *testing.T) {
	own := model.RoleGrant{Role: model.CryptoOfficer, Slots: []string{"payments"}}
	s := staffed(t, person("olga", own), person("oscar", own), step{"node1", anna, commands.AdoptSet(twoPerson, "payments")})
	if len(s.Policies) != 1 || !state.GuardsNodes(s) || len(state.MissingPolicies(twoPerson, s, "payments")) > 0 {
		t.Fatalf("the policies are %v", s.AllPolicies())
	}

	leave := state.LeaveSet(twoPerson, s, "payments")
	s = play(t, s, asks("off", "node1", anna, leave))
	if _, err := try(t, s, approves("sofie", "off", "node1", anna, leave)); !isCode(err, model.Denied) {
		t.Errorf("approved by a security officer: %v", err)
	}
	if s = play(t, s, approves("olga", "off", "node1", anna, leave)); len(s.Slots["payments"].Policies) > 0 {
		t.Errorf("the policies are %v", s.AllPolicies())
	}
}

func TestLeavingKeepsWhatTheSetOfASlotNeeds(t *testing.T) {
	own := model.RoleGrant{Role: model.CryptoOfficer, Slots: []string{"payments"}}
	s := staffed(t, person("olga", own), person("oscar", own), step{"node1", anna, commands.AdoptSet(twoPerson, "payments")},
		step{"node1", anna, commands.AdoptSet(twoPerson, "")})
	s = play(t, s, withSofie("off", state.LeaveSet(twoPerson, s, ""))...)
	if err := state.SetGap(s, "payments"); err != nil || len(s.Policies) != 1 {
		t.Errorf("the cluster has the policies %v: %v", cow.SortedKeys(s.Policies), err)
	}
}

func TestLeavingStopsAtAPolicyThatHasBecomeNecessary(t *testing.T) {
	own := model.RoleGrant{Role: model.CryptoOfficer, Slots: []string{"payments"}}
	for act, meanwhile := range map[string]func(*state.State) *state.State{
		"node.remove": func(s *state.State) *state.State {
			return play(t, s, withSofie("slot", commands.AdoptSet(twoPerson, "payments"))...)
		},
		model.ActEscrowRecover: func(s *state.State) *state.State {
			kept := *s
			kept.Escrow.Keys = map[string]model.Escrowed{"key-1": {}}
			return &kept
		},
	} {
		s := staffed(t, person("olga", own), person("oscar", own), step{"node1", anna, commands.AdoptSet(twoPerson, "")})
		leave := state.LeaveSet(twoPerson, s, "")
		s = meanwhile(play(t, s, asks("off", "node1", anna, leave)))
		s = play(t, s, approves("sofie", "off", "node1", anna, leave))
		if a := s.Approvals["off"]; a.Reason != "set-policy-needed" || len(state.MissingPolicies(twoPerson, s, "")) > 0 {
			t.Fatalf("%s: the request is %s (%s), and the set lacks %v", act, a.State, a.Result, state.MissingPolicies(twoPerson, s, ""))
		}

		s = play(t, s, withSofie("again", state.LeaveSet(twoPerson, s, ""))...)
		if left := cow.SortedKeys(s.Policies); !slices.Equal(left, []string{act}) {
			t.Errorf("%s: the second request leaves %v", act, left)
		}
	}
}

func TestSetNeedsTwoApprovers(t *testing.T) {
	own := model.RoleGrant{Role: model.CryptoOfficer, Slots: []string{"payments"}}
	sofieIs := func(temporary, disabled bool) []step {
		return []step{{"node1", anna, &commands.PutAccount{Name: "sofie", Hash: testHash, Roles: everyRole, New: true, Temporary: temporary, Disabled: disabled}}}
	}

	for name, c := range map[string]struct {
		steps      []step
		slot, want string
	}{
		"one officer":           {nil, "", "there is 1 (anna): give another person that role"},
		"a disabled officer":    {sofieIs(false, true), "", "there is 1 (anna)"},
		"a temporary password":  {sofieIs(true, false), "", "until sofie has logged in and replaced the temporary password"},
		"no officer of a slot":  {nil, "payments", `slot "payments" needs 2 officers of its own for this, and has 0: give`},
		"one of a slot":         {[]step{person("olga", own)}, "payments", "and has 1 (olga)"},
		"nobody to guard nodes": {[]step{person("olga", own), person("oscar", own)}, "payments", "needs 2 security officers"},
		"no such slot":          {nil, "none", `"none"`},
	} {
		s := play(t, new(state.State), slices.Concat(founding(), []step{{"node1", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("100")}}}, c.steps)...)
		after, err := try(t, s, step{"node1", anna, commands.AdoptSet(twoPerson, c.slot)})
		if err == nil || !strings.Contains(err.Error(), c.want) || len(after.AllPolicies()) > 0 {
			t.Errorf("%s: %v", name, err)
		}
	}
}
