package fsm

import (
	"slices"
	"strings"
	"testing"
)

// rootInEscrow has "key-1" on token 100 of slot "root", and in escrow. Recovering it needs the approval of somebody with a role.
func rootInEscrow(t *testing.T, mode, role string) *State {
	t.Helper()
	put := testEscrowed("key-1", "master-1")
	take := taking("take-root", "key-1")
	put.Escrowed.Slot = "root"
	put.Escrowed.Use = UseCA
	take.Slot = "root"
	take.Object = "slot/root"
	return play(t, new(State), slices.Concat(founding(), admission("node2", 2), admission("node3", 3), []step{
		person("carl", RoleGrant{Role: CryptoOfficer}), person("vera", RoleGrant{Role: SecurityOfficer}), person("audrey", RoleGrant{Role: Auditor}),
		{"node1", anna, &PutSeat{Slot: "root", Seat: seatIn(mode, "100"), Sync: Automatic}},
		{"node1", daemon1, &ReportKeys{Slot: "root", Put: []Held{testHeld("key-1")}, Complete: true}},
		{"node2", anna, &PutSeat{Slot: "vault", Seat: testSeat("280")}},
		{"node2", anna, &SetPartition{Slot: "vault", Uses: []string{UseEscrow}, Accounts: AllAccounts}},
		{"node2", daemon2, &ReportKeys{Slot: "vault", Put: []Held{testHeld("master-1")}}},
		{"node2", anna, &AddMaster{Key: "master-1", Slot: "vault", Label: "master-1", Public: masterPoint}},
		{"node1", anna, take}, {"node1", anna, put},
		{"node1", anna, &SetPolicy{Act: escrowRecover, Needs: 1, Role: role}},
	})...)
}

func recoveryInto(label string) *BeginAct {
	act := recovery("recover", "key-1")
	act.Slot = label
	act.Object = "slot/" + label
	return act
}

// carl gets a recovery into a harmless slot approved, and then replaces its token by one with his own code.
func TestApprovalIsBoundToWhoGains(t *testing.T) {
	recovering := recoveryInto("tmp")
	asked := play(t, rootInEscrow(t, Generated, SecurityOfficer), step{"node1", carl, &PutSeat{Slot: "tmp", Seat: seatIn(Generated, "200")}},
		step{"node1", daemon1, &ReportKeys{Slot: "tmp", Complete: true}}, asks("a", "node1", carl, recovering))
	vote := approves("vera", "a", "node1", carl, recovering)
	swap := []step{{"node1", daemon1, &LeaveSlot{Slot: "tmp", Serial: "200"}}, {"node1", carl, &PutSeat{Slot: "tmp", Seat: seatIn(Manual, "201")}}}
	play(t, asked, vote, person("otmar", RoleGrant{Role: CryptoOfficer}), step{"node1", carl, recovering}) // other work changes nothing

	if _, err := try(t, play(t, asked, swap...), vote); !strings.HasPrefix(reasonOf(err), "request-outdated") {
		t.Errorf("a vote after the swap: %v", err)
	}
	s := play(t, play(t, asked, vote), swap...)
	if _, err := try(t, s, step{"node1", carl, recovering}); !isCode(err, NeedsApproval) || !s.Outdated(s.Approvals["a"]) {
		t.Fatalf("the recovery after the swap: %v", err)
	}
	s = play(t, s, asks("b", "node1", carl, recovering))
	if earlier, _ := ReplacedRequest(s, "b"); earlier != "a" {
		t.Errorf("the first request is %s", s.Approvals["a"].State)
	}
	play(t, s, approves("vera", "b", "node1", carl, recovering), step{"node1", carl, recovering})
}

// A token with carl's code does not pass for one that was meant to have the key.
func TestNoTokenPassesForAnother(t *testing.T) {
	his := func(label, serial string) step {
		return step{"node1", carl, &PutSeat{Slot: label, Seat: seatIn(Manual, serial)}}
	}

	for name, c := range map[string]struct {
		before *State
		slot   string
		steps  []step
	}{
		"the old serial number": {beforeLasting(rootInEscrow(t, Manual, Auditor)), "root", []step{rootLeaves, his("root", "100")}},
		"an object with the key's fingerprint": {rootInEscrow(t, Manual, Auditor), "mine", []step{his("mine", "200"),
			{"node1", daemon1, &ReportKeys{Slot: "mine", Put: []Held{testHeld("key-1")}, Complete: true}},
			{"node1", daemon1, &ReportKeys{Slot: "mine", Remove: []string{"key-1"}}}}},
	} {
		s := play(t, c.before, c.steps...)
		if got := rulesOn(s, step{"node1", carl, recoveryInto(c.slot)}); !strings.Contains(got, "slot.set-mode by security-officer") {
			t.Errorf("with %s, a recovery answers only to %q", name, got)
		}
	}

	continued := play(t, rootInEscrow(t, Manual, Auditor), rootLeaves, his("root", "100"))
	wantRefusal(t, continued, step{"node1", carl, recoveryInto("root")}, "outside")
	s := play(t, beforeLasting(rootInEscrow(t, Manual, Auditor)), rootLeaves, his("root", "100"),
		step{"node1", daemon1, &ReportKeys{Slot: "root", Complete: true}}, rootLeaves)
	take := takingOver(s, "root", "100", Manual)
	take.From = List[string]{}
	if s = play(t, s, step{"node1", carl, take}, his("root", "100")); s.knows(s.Slots["root"], "key-1") {
		t.Error("his token comes back as the one that had the key")
	}
}

// A token that an officer has removed does not take part again because the others are removed, too.
func TestEarlierTokenWaits(t *testing.T) {
	s := play(t, rootInEscrow(t, Generated, Auditor), step{"node3", anna, &PutSeat{Slot: "root", Seat: seatIn(Manual, "200")}},
		step{"node3", anna, &RemoveSeat{Slot: "root", Node: "node3"}}, rootLeaves)
	s = play(t, s, step{"node3", carl, takingOver(s, "root", "200", Manual)}, step{"node3", carl, &PutSeat{Slot: "root", Seat: seatIn(Manual, "200")}})
	if !s.Slots["root"].Seats["node3"].Waits {
		t.Error("it takes part")
	}
}

// An act that cannot succeed now widens nothing, so it must not begin: the obstacle could be removed while it runs.
func TestTokenThatCannotBePlaced(t *testing.T) {
	s := play(t, rootSlot(t, Generated), rootLeaves, step{"node1", carl, &PutSeat{Slot: "other", Seat: seatIn(Generated, "100")}})
	if _, err := try(t, s, step{"node1", carl, takingOver(s, "root", "100", Manual)}); !strings.HasPrefix(reasonOf(err), "token-elsewhere") {
		t.Error(err)
	}
}

// An application gets another delivery while a request to give it people's codes waits. The vote must not undo that unseen.
func TestOutdatedCommandFails(t *testing.T) {
	app := func(owner string, slots ...string) *PutApp {
		return &PutApp{App: App{Name: "ca", Slots: slots, Restart: Restart{Kind: RestartNone}, Delivery: Delivery{Kind: DeliverFile, Owner: owner}}}
	}
	manual := app("ca", "root")
	manual.App.Delivery.Manual = true
	s := play(t, rootSlot(t, Manual), step{"node1", anna, app("ca", "root")},
		step{"node1", anna, &SetPolicy{Act: appPut, Needs: 1, Role: Auditor}}, asks("a", "node1", anna, manual))
	s = play(t, unruled(t, s, step{"node1", anna, app("other", "root")}), approves("audrey", "a", "node1", anna, manual))
	if a := s.Approvals["a"]; a.State != ApprovalFailed || a.Reason != "request-outdated" || s.Apps["ca"].Delivery.Manual {
		t.Errorf("the request is %s: %s", a.State, a.Result)
	}
}
