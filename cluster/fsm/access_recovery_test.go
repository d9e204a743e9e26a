package fsm

import (
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// rootInEscrow has "key-1" on token 100 of slot "root", and in escrow. Recovering it needs the approval of somebody with a role.
func rootInEscrow(t *testing.T, mode, role string) *state.State {
	t.Helper()
	put := testEscrowed("key-1", "master-1")
	take := taking("take-root", "key-1")
	put.Escrowed.Slot = "root"
	put.Escrowed.Use = model.UseCA
	take.Slot = "root"
	take.Object = "slot/root"
	return play(t, new(state.State), slices.Concat(founding(), admission("node2", 2), admission("node3", 3), []step{
		person("carl", model.RoleGrant{Role: model.CryptoOfficer}), person("vera", model.RoleGrant{Role: model.SecurityOfficer}),
		person("audrey", model.RoleGrant{Role: model.Auditor}),
		{"node1", anna, &commands.PutSeat{Slot: "root", Seat: seatIn(mode, "100"), Sync: model.Automatic}},
		{"node1", daemon1, &commands.ReportKeys{Slot: "root", Put: []model.Held{testHeld("key-1")}, Complete: true}},
		{"node2", anna, &commands.PutSeat{Slot: "vault", Seat: testSeat("280")}},
		{"node2", anna, &commands.SetSlotSettings{Slot: "vault", Uses: []string{model.UseEscrow}, Accounts: model.AllAccounts}},
		{"node2", daemon2, &commands.ReportKeys{Slot: "vault", Put: []model.Held{testHeld("master-1")}}},
		{"node2", anna, &commands.AddMaster{Key: "master-1", Slot: "vault", Label: "master-1", Public: masterPoint}},
		{"node1", anna, take}, {"node1", anna, put},
		{"node1", anna, &commands.SetPolicy{Act: model.ActEscrowRecover, Needs: 1, Role: role}},
	})...)
}

func recoveryInto(label string) *commands.BeginAct {
	act := recovery("recover", "key-1")
	act.Slot = label
	act.Object = "slot/" + label
	return act
}

// carl gets a recovery into a harmless slot approved, and then replaces its token by one with his own code.
func TestApprovalIsBoundToWhoGains(t *testing.T) {
	recovering := recoveryInto("tmp")
	asked := play(t, rootInEscrow(t, model.Generated, model.SecurityOfficer),
		step{"node1", carl, &commands.PutSeat{Slot: "tmp", Seat: seatIn(model.Generated, "200")}},
		step{"node2", carl, &commands.PutSeat{Slot: "tmp", Seat: seatIn(model.Generated, "202")}}, // or the request would end with the slot
		step{"node1", daemon1, &commands.ReportKeys{Slot: "tmp", Complete: true}}, asks("a", "node1", carl, recovering))
	vote := approves("vera", "a", "node1", carl, recovering)
	swap := []step{{"node1", daemon1, &commands.LeaveSlot{Slot: "tmp", Serial: "200"}},
		{"node1", carl, &commands.PutSeat{Slot: "tmp", Seat: seatIn(model.Manual, "201")}},
		{"node1", anna, &commands.AdmitSeat{Slot: "tmp", Node: "node1", Serial: "201"}}}
	play(t, asked, vote, person("otmar", model.RoleGrant{Role: model.CryptoOfficer}), step{"node1", carl, recovering}) // other work changes nothing

	if _, err := try(t, play(t, asked, swap...), vote); !strings.HasPrefix(reasonOf(err), "request-outdated") {
		t.Errorf("a vote after the swap: %v", err)
	}
	s := play(t, play(t, asked, vote), swap...)
	if _, err := try(t, s, step{"node1", carl, recovering}); !isCode(err, model.NeedsApproval) || !RequestOutdated(s, s.Approvals["a"]) {
		t.Fatalf("the recovery after the swap: %v", err)
	}
	s = play(t, s, asks("b", "node1", carl, recovering))
	if earlier, _ := state.ReplacedRequest(s, "b"); earlier != "a" {
		t.Errorf("the first request is %s", s.Approvals["a"].State)
	}
	play(t, s, approves("vera", "b", "node1", carl, recovering), step{"node1", carl, recovering})
}

// A token with carl's code does not pass for one that was meant to have the key.
func TestNoTokenPassesForAnother(t *testing.T) {
	his := func(label, serial string) step {
		return step{"node1", carl, &commands.PutSeat{Slot: label, Seat: seatIn(model.Manual, serial)}}
	}

	for name, c := range map[string]struct {
		before *state.State
		slot   string
		steps  []step
	}{
		"the old serial number": {beforeLasting(rootInEscrow(t, model.Manual, model.Auditor)), "root", []step{rootLeaves, his("root", "100")}},
		"an object with the key's fingerprint": {rootInEscrow(t, model.Manual, model.Auditor), "mine", []step{his("mine", "200"),
			{"node1", daemon1, &commands.ReportKeys{Slot: "mine", Put: []model.Held{testHeld("key-1")}, Complete: true}},
			{"node1", daemon1, &commands.ReportKeys{Slot: "mine", Remove: []string{"key-1"}}}}},
	} {
		s := play(t, c.before, c.steps...)
		if got := rulesOn(s, step{"node1", carl, recoveryInto(c.slot)}); !strings.Contains(got, "slot.set-mode by security-officer") {
			t.Errorf("with %s, a recovery answers only to %q", name, got)
		}
	}

	continued := play(t, rootInEscrow(t, model.Manual, model.Auditor), rootLeaves, his("root", "100"))
	wantRefusal(t, continued, step{"node1", carl, recoveryInto("root")}, "outside")
	s := play(t, beforeLasting(rootInEscrow(t, model.Manual, model.Auditor)), rootLeaves, his("root", "100"),
		step{"node1", daemon1, &commands.ReportKeys{Slot: "root", Complete: true}}, rootLeaves)
	take := takingOver(s, "root", "100", model.Manual)
	take.From = model.List[string]{}
	if s = play(t, s, step{"node1", carl, take}, his("root", "100")); s.Knows(s.Slots["root"], "key-1") {
		t.Error("his token comes back as the one that had the key")
	}
}

// A token that an officer has removed does not take part again because the others are removed, too.
func TestEarlierTokenWaits(t *testing.T) {
	s := play(t, rootInEscrow(t, model.Generated, model.Auditor), step{"node3", anna, &commands.PutSeat{Slot: "root", Seat: seatIn(model.Manual, "200")}},
		step{"node3", anna, &commands.RemoveSeat{Slot: "root", Node: "node3"}}, rootLeaves)
	s = play(t, s, step{"node3", carl, takingOver(s, "root", "200", model.Manual)},
		step{"node3", carl, &commands.PutSeat{Slot: "root", Seat: seatIn(model.Manual, "200")}})
	if !s.Slots["root"].Seats["node3"].Waits {
		t.Error("it takes part")
	}
}

// An act that cannot succeed now widens nothing, so it must not begin: the obstacle could be removed while it runs.
func TestTokenThatCannotBePlaced(t *testing.T) {
	s := play(t, rootSlot(t, model.Generated), rootLeaves, step{"node1", carl, &commands.PutSeat{Slot: "other", Seat: seatIn(model.Generated, "100")}})
	if _, err := try(t, s, step{"node1", carl, takingOver(s, "root", "100", model.Manual)}); !strings.HasPrefix(reasonOf(err), "token-elsewhere") {
		t.Error(err)
	}
}

// An application gets another delivery while a request to give it people's codes waits. The vote must not undo that unseen.
func TestOutdatedCommandFails(t *testing.T) {
	app := func(owner string, slots ...string) *commands.PutApp {
		return &commands.PutApp{App: model.App{Name: "ca", Slots: slots, Restart: model.Restart{Kind: model.RestartNone},
			Delivery: model.Delivery{Kind: model.DeliverFile, Owner: owner}}}
	}
	manual := app("ca", "root")
	manual.App.Delivery.Manual = true
	s := play(t, rootSlot(t, model.Manual), step{"node1", anna, app("ca", "root")},
		step{"node1", anna, &commands.SetPolicy{Act: model.ActAppPut, Needs: 1, Role: model.Auditor}}, asks("a", "node1", anna, manual))
	s = play(t, unruled(t, s, step{"node1", anna, app("other", "root")}), approves("audrey", "a", "node1", anna, manual))
	if a := s.Approvals["a"]; a.State != model.ApprovalFailed || a.Reason != "request-outdated" || s.Apps["ca"].Delivery.Manual {
		t.Errorf("the request is %s: %s", a.State, a.Result)
	}
}
