package fsm

import (
	"slices"
	"testing"
	"time"
)

func seatInMode(serial, mode string) Seat {
	seat := testSeat(serial)
	seat.Mode = mode
	seat.Kept = false
	return seat
}

func putsMode(mode string) step {
	return step{"node1", anna, &PutSeat{Slot: "payments", Seat: seatInMode("100", mode)}}
}

func putsApp(kind string) step {
	app := App{Name: "ca", Slots: []string{"payments"}, Restart: Restart{Kind: RestartNone}, Delivery: Delivery{Kind: kind}}
	return step{"node1", anna, &PutApp{App: app}}
}

func beginsMode(act, mode string) step {
	return step{"node1", anna, &BeginAct{ID: "act-mode", Act: act, Object: "slot/payments", Slot: "payments", Permission: MayManageSlots, Mode: mode}}
}

// inKeyDomain gives the slot "payments" a key domain.
func inKeyDomain(s *State) *State {
	next := *s
	slot := s.Slots["payments"]
	slot.Domain.ID = "0123456789abcdef0123456789abcdef"
	next.Slots = with(s.Slots, "payments", slot)
	return &next
}

func TestPromisesAreMetOrOrdered(t *testing.T) {
	base := play(t, clientsBase(t), setsSealing(false))
	ask := func(s *State) *State { return clientAsksToSeal(t, s, RightCreate) }

	secret := ask(base)
	manual := ask(play(t, base, putsMode(Manual)))
	removed := play(t, base, putsApp(DeliverFile), step{"node1", anna, &RemoveApp{Name: "ca"}})
	replaced := seatInMode("100", Generated)
	replaced.CodeSince = removed.Slots["payments"].DeliveryEnded.Add(time.Second)
	rotates := step{"node1", daemon1, &ReportSeat{Slot: "payments", State: Active, CodeFacts: replaced.CodeFacts}}

	protected := extractableKey()
	protected.Protected = true
	sealed := extractableKey()
	sealed.Extractable = false

	for _, c := range []struct {
		name  string
		state *State
		cause string
		met   bool // without sealing
	}{
		{"only the node knows the code", secret, "", true},
		{"an application gets no code", ask(play(t, base, putsApp(DeliverNone))), "", true},
		{"people know the code", manual, SealForClient, false},
		{"an application gets the code", ask(play(t, base, putsApp(DeliverFile))), SealForClient, false},
		{"an application got the code", ask(play(t, base, putsApp(DeliverFile), putsApp(DeliverNone))), SealForClient, false},
		{"a removed application got the code", ask(removed), SealForClient, false},
		{"that code is replaced", play(t, ask(removed), rotates), "", true},
		{"a key domain protects the key", play(t, inKeyDomain(manual), listsInPayments(protected)), "", true},
		{"a key domain does not protect the key", play(t, inKeyDomain(manual), listsInPayments(extractableKey())), SealForClient, false},
		{"the key's attribute has no key domain", play(t, manual, listsInPayments(protected)), SealForClient, false},
		{"the token goes back to a manual code", play(t, secret, putsMode(Manual)), SealForClient, false},
		{"the code becomes secret", play(t, manual, putsMode(Generated)), "", true},
		{"it becomes secret too late", play(t, manual, listsInPayments(sealed), putsMode(Generated)), SealForClient, false},
		{"the client is removed", play(t, manual, step{"node1", anna, &RevokeSigningClient{Name: "app", Slot: "payments"}}), SealForClient, false},
		{"the settings seal all keys", play(t, secret, setsSealing(true)), SealForSlot, true},
		{"a person keeps the key extractable", play(t, secret, setsSealing(false, "new"), putsMode(Manual)), "", false},
	} {
		order := c.state.Seals["new payments"]
		met := c.state.UnmetOf("payments", "new").MetWithoutSealing()
		if order.Cause != c.cause || met != c.met {
			t.Errorf("%s: the order is %+v and the request is met: %t; want the cause %q and %t", c.name, order, met, c.cause, c.met)
		}
	}

	if u := manual.UnmetOf("payments", "new"); !slices.Equal(u.Attributes, []string{NotExtractable}) {
		t.Errorf("a key that waits for its order lacks %q", u.Attributes)
	}
}

func TestCodesStaySecretForPromises(t *testing.T) {
	base := play(t, clientsBase(t), append(custodians("frida", "greta"), setsSealing(false))...)
	secret := clientAsksToSeal(t, base, RightCreate)

	protected := extractableKey()
	protected.Protected = true
	sealed := extractableKey()
	sealed.Extractable = false
	free := map[string]*State{
		"the key is sealed":           play(t, secret, setsSealing(true), listsInPayments(sealed)),
		"the key is in a domain":      play(t, inKeyDomain(secret), listsInPayments(protected)),
		"the key is kept extractable": play(t, secret, setsSealing(false, "new")),
		"the key has its order":       play(t, secret, putsMode(Manual)),
	}

	split := testSplit(1, 2, "frida", "greta")
	split.Nodes = []string{"node1"}
	for name, discloses := range map[string]step{
		"an application gets the code": putsApp(DeliverFile),
		"the mode becomes manual":      beginsMode(slotSetMode, Manual),
		"a manual token is added":      beginsMode(slotCreate, Manual),
		"custodians get the code":      {"node1", anna, &PutSplit{Slot: "payments", Split: split}},
	} {
		wantReason(t, name, secret, discloses, "code-guards-keys")
		wantReason(t, name+" before the key is sealed", play(t, secret, setsSealing(true)), discloses, "code-guards-keys")
		for why, s := range free {
			wantReason(t, name+", and "+why, s, discloses, "")
		}
	}

	wantReason(t, "an application without codes", secret, putsApp(DeliverNone), "")
	wantReason(t, "a generated token", secret, beginsMode(slotCreate, Generated), "")
	if err := CheckExportable(secret, "payments", "new"); err == nil || AsError(err).Reason != "export-promised" {
		t.Errorf("an export: %v", err)
	}
}

func TestWaitingTokenExposesNoKey(t *testing.T) {
	s := *withOlderNode(clientAsksToSeal(t, clientsBase(t), RightCreate), "node2", Protocol)
	seat := seatInMode("200", Manual)
	seat.Node = "node2"
	seat.Waits = true
	s.putSeat(s.Slots["payments"], seat)

	if order, ordered := SealOrderOf(&s, "payments", extractableKey()); ordered {
		t.Errorf("a token that gets no keys has caused %+v", order)
	}
	wantReason(t, "admitting it", &s, step{"node1", anna, &AdmitSeat{Slot: "payments", Node: "node2", Serial: "200"}}, "code-guards-keys")
}

func TestPromiseOutlastsARestore(t *testing.T) {
	restored := restoreOn(t, clientAsksToSeal(t, clientsBase(t), RightCreate), "node1", "anna")
	for mode, cause := range map[string]string{Generated: "", Manual: SealForClient} {
		s := play(t, restored, step{"node1", anna, &PutSeat{Slot: "payments", Seat: seatInMode("300", mode)}}, listsInPayments(extractableKey()))
		if order := s.Seals["new payments"]; order.Cause != cause || !Promised(s, "payments", "new") {
			t.Errorf("on a token in %s mode, the order is %+v, want the cause %q", mode, order, cause)
		}
	}
}

func TestPromiseFollowsItsToken(t *testing.T) {
	s := clientAsksToSeal(t, clientsBase(t), RightCreate)
	seat := seatInMode("300", Manual)
	seat.From = ListOf(s.Slots["payments"].ID())

	s = play(t, s, step{"node1", anna, &PutSeat{Slot: "other", Seat: seat}},
		step{"node1", daemon1, &ReportKeys{Slot: "other", Put: []Held{extractableKey()}}})
	if order := s.Seals["new other"]; order.Cause != SealForClient {
		t.Errorf("in another slot, the order is %+v", order)
	}
}

func TestFreezingAPromisedKey(t *testing.T) {
	base := clientsBase(t)
	begins := step{"node1", anna, keysAct("freeze", keyFreeze)}
	freezes := step{"node1", daemon1, &FreezeKey{"freeze", "payments", []string{"node1"}, "new"}}

	ordered := play(t, clientAsksToSeal(t, play(t, base, putsMode(Manual)), RightCreate), begins)
	wantReason(t, "a key with an order", ordered, freezes, "freeze-sealed")

	frozen := play(t, clientAsksToSeal(t, base, RightCreate), begins, freezes)
	wantReason(t, "a code for an application", frozen, putsApp(DeliverFile), "code-guards-keys")
}

func TestUpgradeRetiresTheRightToSeal(t *testing.T) {
	old := withOlderNode(play(t, clientsBase(t), setsSealing(false)), "node2", 7)
	upgrade := step{"node2", daemon2, &SetNode{Node: testNode("node2")}}

	s := play(t, clientAsksToSeal(t, old, RightCreate, rightSeal), upgrade, listsInPayments(extractableKey()))
	if rights := s.SigningClients["app"].Rights; !slices.Equal(rights, []string{RightCreate}) {
		t.Errorf("the client has the rights %q", rights)
	}
	if order := s.Seals["new payments"]; order.Cause != SealForClient {
		t.Errorf("its order is %+v", order)
	}
	wantReason(t, "granting the right", s, grantsRights(s, RightCreate, rightSeal), "client-right-unknown")

	s = play(t, clientAsksToSeal(t, old, RightCreate), upgrade, putsMode(Manual))
	if s.Seals != nil || Promised(s, "payments", "new") {
		t.Errorf("a key from before the upgrade has a promise, or one of the orders %+v", s.Seals)
	}
}
