package fsm

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// outsideTwoPerson says of each act that the set two-person leaves out why it gives away no key and destroys none.
var outsideTwoPerson = map[string]string{
	certificateIssue:  "the key signs one certificate; a client that could sign anything answers to signing.add",
	certificateRevoke: "the key stays usable, and a revocation is often urgent",
	slotRotate:        "no person learns the new code",
	"slot.rotation":   "likewise",
	factorCertified:   "a certificate for somebody else's account answers to account.reset",
	factorPasskey:     "only the owner of an account adds one",
	"app.remove":      "it takes something away, and the keys stay",
	destinationSet:    "a backup says nothing without the recovery code, and the tokens keep their keys",
	recipientSet:      "notifications contain no keys or codes",
}

// aloneUnderTwoPerson are the ways of TestNoWayAroundPolicies that a policy can cover, and that one person can still take under the set.
var aloneUnderTwoPerson = []string{
	"a carried backup", "a carried backup removed", "a certificate", "a destination", "a destination removed", "a recipient", "a recipient removed",
	"a revocation", "a revocation list", "a schedule for codes", "an application removed", "an earlier revocation list", "another generated code",
	"no later revocation list", "no schedule for codes", "one's own certificate", "one's own passkey", "revocation lists",
}

// A new act fails here until it is in the set, or somebody has said why it need not be.
func TestEveryActIsInTheSet(t *testing.T) {
	for _, act := range allPolicyActs() {
		if in, excused := slices.Contains(keyActs, act), outsideTwoPerson[act] != ""; in == excused {
			t.Errorf("%s: add it to keyActs, or say in outsideTwoPerson why it gives away no key and destroys none, but not both", act)
		}
	}
	for _, act := range slices.Concat(keyActs, sorted(outsideTwoPerson)) {
		if err := checkPolicyAct(act); err != nil {
			t.Error(err)
		}
	}

	// TestNoWayAroundPolicies proves that each way waits under each policy that it answers to.
	var alone []string
	for name, w := range ways() {
		if len(w.answers) > 0 && !slices.ContainsFunc(w.answers, func(act string) bool { return slices.Contains(keyActs, act) }) {
			alone = append(alone, name)
		}
	}

	slices.Sort(alone)
	if !slices.Equal(alone, aloneUnderTwoPerson) {
		t.Errorf("under the set, one person can take these ways: %q", alone)
	}
}

var twoPerson, twoPersonAll = policySets[0], policySets[1]

// staffed has the slot payments and the security officers anna and sofie.
func staffed(t *testing.T, more ...step) *State {
	t.Helper()
	steps := append(append(founding(), admission("node3", 3)...),
		step{"node1", anna, &PutSeat{Slot: "payments", Seat: testSeat("100")}}, person("sofie", RoleGrant{Role: SecurityOfficer}))
	return play(t, new(State), append(steps, more...)...)
}

// withSofie returns the steps by which anna has a command carried out with one approval.
func withSofie(id string, cmd Command) []step {
	return []step{asks(id, "node1", anna, cmd), approves("sofie", id, "node1", anna, cmd)}
}

func TestSetIsAdoptedAndLeft(t *testing.T) {
	s := staffed(t, step{"node1", anna, twoPerson.Adopt("")})
	if lacks := twoPerson.Lacks(s, ""); len(lacks) > 0 || len(s.Policies) != len(keyActs) {
		t.Fatalf("there are %d policies, and these lack: %v", len(s.Policies), lacks)
	}

	for _, cmd := range []Command{twoPerson.Leave(s, ""), twoPersonAll.Adopt(""), &RemovePolicy{Act: keyDestroy}} {
		for _, who := range []Actor{anna, console} {
			if _, err := try(t, s, step{"node1", who, cmd}); !isCode(err, NeedsApproval) {
				t.Errorf("%s by %s alone: %v", cmd.Kind(), who, err)
			}
		}
	}

	all := play(t, s, withSofie("more", twoPersonAll.Adopt(""))...)
	if len(all.Policies) != len(policyActs) {
		t.Fatalf("the larger set has %d policies", len(all.Policies))
	}

	down := twoPersonAll.Leave(all, "")
	off := twoPerson.Leave(all, "")
	if len(off.Acts) != len(policyActs) {
		t.Errorf("leaving the smaller set while the larger is in force removes only %v", off.Acts)
	}

	back := play(t, all, withSofie("fewer", down)...)
	if !maps.Equal(back.Policies, s.Policies) {
		t.Errorf("after the larger set there are %v", sorted(back.Policies))
	}
	if none := play(t, back, withSofie("off", twoPerson.Leave(back, ""))...); len(none.Policies) > 0 {
		t.Errorf("after the set there are %v", sorted(none.Policies))
	}
}

func TestSetKeepsOtherPolicies(t *testing.T) {
	s := staffed(t, person("sven", RoleGrant{Role: SecurityOfficer}), person("vera", RoleGrant{Role: Auditor}),
		step{"node1", anna, &SetPolicy{Act: keyDestroy, Needs: 2, Role: SecurityOfficer}},
		step{"node1", anna, &SetPolicy{Act: exportOpen, Needs: 1, Role: Auditor}},
		step{"node1", anna, &SetPolicy{Act: certificateIssue, Needs: 1, Role: SecurityOfficer}})
	before := s.Policies

	s = play(t, s, step{"node1", anna, twoPerson.Adopt("")})
	s = play(t, s, withSofie("off", twoPerson.Leave(s, ""))...)
	if !maps.Equal(s.Policies, before) {
		t.Errorf("the policies were %v, and are %v", before, s.Policies)
	}
}

func TestLeavingStopsAtAChangedPolicy(t *testing.T) {
	s := staffed(t, person("sven", RoleGrant{Role: SecurityOfficer}), step{"node1", anna, twoPerson.Adopt("")})
	leave := twoPerson.Leave(s, "")
	s = play(t, s, asks("off", "node1", anna, leave))
	s = play(t, s, withSofie("stricter", &SetPolicy{Act: keyDestroy, Needs: 2, Role: SecurityOfficer})...)
	s = play(t, s, approves("sofie", "off", "node1", anna, leave), approves("sven", "off", "node1", anna, leave))
	if a := s.Approvals["off"]; a.State != ApprovalFailed || !strings.Contains(a.Result, "Destroy key on every node") || len(twoPerson.Lacks(s, "")) > 0 {
		t.Errorf("the request is %s (%s), and the set lacks %v", a.State, a.Result, twoPerson.Lacks(s, ""))
	}
}

func TestLeavingKeepsRecoveryFromEscrow(t *testing.T) {
	s := *staffed(t, step{"node1", anna, twoPerson.Adopt("")})
	s.Escrow.Keys = map[string]Escrowed{"key-1": {}}
	if slices.Contains(twoPerson.Leave(&s, "").Acts, escrowRecover) {
		t.Error("nobody could recover the key in escrow")
	}
}

func TestSetOfASlot(t *testing.T) {
	own := RoleGrant{Role: CryptoOfficer, Slots: []string{"payments"}}
	s := staffed(t, person("olga", own), person("oscar", own), step{"node1", anna, twoPerson.Adopt("payments")})
	if len(s.Policies) != 1 || !GuardsNodes(s) || len(twoPerson.Lacks(s, "payments")) > 0 {
		t.Fatalf("the policies are %v", s.AllPolicies())
	}

	leave := twoPerson.Leave(s, "payments")
	s = play(t, s, asks("off", "node1", anna, leave))
	if _, err := try(t, s, approves("sofie", "off", "node1", anna, leave)); !isCode(err, Denied) {
		t.Errorf("approved by a security officer: %v", err)
	}
	if s = play(t, s, approves("olga", "off", "node1", anna, leave)); len(s.Slots["payments"].Policies) > 0 {
		t.Errorf("the policies are %v", s.AllPolicies())
	}
}

func TestLeavingKeepsWhatTheSetOfASlotNeeds(t *testing.T) {
	own := RoleGrant{Role: CryptoOfficer, Slots: []string{"payments"}}
	s := staffed(t, person("olga", own), person("oscar", own), step{"node1", anna, twoPerson.Adopt("payments")}, step{"node1", anna, twoPerson.Adopt("")})
	s = play(t, s, withSofie("off", twoPerson.Leave(s, ""))...)
	if err := SetGap(s, "payments"); err != nil || len(s.Policies) != 1 {
		t.Errorf("the cluster has the policies %v: %v", sorted(s.Policies), err)
	}
}

func TestLeavingStopsAtAPolicyThatHasBecomeNecessary(t *testing.T) {
	own := RoleGrant{Role: CryptoOfficer, Slots: []string{"payments"}}
	for act, meanwhile := range map[string]func(*State) *State{
		"node.remove": func(s *State) *State { return play(t, s, withSofie("slot", twoPerson.Adopt("payments"))...) },
		escrowRecover: func(s *State) *State {
			kept := *s
			kept.Escrow.Keys = map[string]Escrowed{"key-1": {}}
			return &kept
		},
	} {
		s := staffed(t, person("olga", own), person("oscar", own), step{"node1", anna, twoPerson.Adopt("")})
		leave := twoPerson.Leave(s, "")
		s = meanwhile(play(t, s, asks("off", "node1", anna, leave)))
		s = play(t, s, approves("sofie", "off", "node1", anna, leave))
		if a := s.Approvals["off"]; a.Reason != "set-policy-needed" || len(twoPerson.Lacks(s, "")) > 0 {
			t.Fatalf("%s: the request is %s (%s), and the set lacks %v", act, a.State, a.Result, twoPerson.Lacks(s, ""))
		}

		s = play(t, s, withSofie("again", twoPerson.Leave(s, ""))...)
		if left := sorted(s.Policies); !slices.Equal(left, []string{act}) {
			t.Errorf("%s: the second request leaves %v", act, left)
		}
	}
}

func TestSetNeedsTwoApprovers(t *testing.T) {
	own := RoleGrant{Role: CryptoOfficer, Slots: []string{"payments"}}
	sofieIs := func(temporary, disabled bool) []step {
		return []step{{"node1", anna, &PutAccount{Name: "sofie", Hash: testHash, Roles: everyRole, New: true, Temporary: temporary, Disabled: disabled}}}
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
		s := play(t, new(State), slices.Concat(founding(), []step{{"node1", anna, &PutSeat{Slot: "payments", Seat: testSeat("100")}}}, c.steps)...)
		after, err := try(t, s, step{"node1", anna, twoPerson.Adopt(c.slot)})
		if err == nil || !strings.Contains(err.Error(), c.want) || len(after.AllPolicies()) > 0 {
			t.Errorf("%s: %v", name, err)
		}
	}
}
