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

func TestImportedOriginalKeepsItsProtection(t *testing.T) {
	sealed := extractableKey()
	sealed.Extractable = false
	protected := extractableKey()
	protected.Protected = true

	begin := keysAct("import", keyImport)
	begin.Kinds = ListOf(UseOther)
	begin.Keys = ListOf(ActKey{Fingerprint: "new", Label: "new"})
	imports := step{"node1", anna, begin}
	arrives := func(key Held) step {
		return step{"node2", daemon2, &ReportKeys{Slot: "payments", Put: []Held{key}}}
	}

	base := play(t, withOlderNode(clientsBase(t), "node2", Protocol), setsSealing(false),
		step{"node2", anna, &PutSeat{Slot: "payments", Seat: seatInMode("200", Generated)}})
	secret := play(t, base, listsInPayments(sealed))
	known := play(t, secret, putsMode(Manual))
	ordered := play(t, known, imports, arrives(extractableKey()))

	for _, c := range []struct {
		name  string
		state *State
		cause string
		met   bool
	}{
		{"people know a code", ordered, SealForImport, false},
		{"the first token reports again", play(t, ordered, listsInPayments(sealed)), SealForImport, false},
		{"the order has run", play(t, ordered, arrives(sealed)), SealForImport, false},
		{"the code becomes secret", play(t, ordered, putsMode(Generated)), "", true},
		{"a person keeps it extractable", play(t, ordered, setsSealing(false, "new")), "", false},
		{"only the nodes know the codes", play(t, secret, imports, arrives(extractableKey())), "", true},
		{"a key domain protects it", play(t, inKeyDomain(known), imports, arrives(protected)), "", true},
		{"the key is new to the slot", play(t, base, putsMode(Manual), imports, arrives(extractableKey())), "", false},
	} {
		order := c.state.Seals["new payments"]
		met := c.state.UnmetOf("payments", "new").MetWithoutSealing()
		if order.Cause != c.cause || met != c.met {
			t.Errorf("%s: the order is %+v and the promise is met: %t; want the cause %q and %t", c.name, order, met, c.cause, c.met)
		}
	}

	if order := ordered.Seals["new payments"]; order.By != anna.String() || !order.Backup {
		t.Errorf("the order is %+v", order)
	}
	wantReason(t, "a code for an application", play(t, secret, imports, arrives(extractableKey())), putsApp(DeliverFile), "code-guards-keys")
}

func TestUpgradeRecallsRemovedApplications(t *testing.T) {
	branch := func(s *State, steps ...step) *State { // states share the array of their audit log
		own := *s
		own.Audit = slices.Clone(s.Audit)
		return play(t, &own, steps...)
	}

	old := withOlderNode(clientsBase(t), "node2", 7)
	removes := step{"node1", anna, &RemoveApp{Name: "ca"}}
	removed := branch(old, putsApp(DeliverFile), removes)

	replaced := seatInMode("100", Generated).CodeFacts
	replaced.CodeSince = removed.Audit[len(removed.Audit)-1].Time.Add(time.Second)
	rotates := step{"node1", daemon1, &ReportSeat{Slot: "payments", State: Active, CodeFacts: replaced}}

	shortened := *old
	shortened.Audit = slices.Clone(old.Audit[len(old.Audit)-1:])

	for _, c := range []struct {
		name          string
		state         *State
		payments, tls bool // their codes are known
	}{
		{"no application", old, false, false},
		{"a removed application", removed, true, false},
		{"its code was replaced", branch(removed, rotates), false, false},
		{"it gets no codes any more", branch(old, putsApp(DeliverFile), putsApp(DeliverNone)), true, false},
		{"it never got codes", branch(old, putsApp(DeliverNone), removes), false, false},
		{"a shortened log", &shortened, true, true},
	} {
		for how, s := range map[string]*State{
			"an upgrade": branch(c.state, step{"node2", daemon2, &SetNode{Node: testNode("node2")}}),
			"a removal":  branch(c.state, step{"node1", anna, &RemoveNode{Node: "node2"}}),
		} {
			if payments, tls := CodeKnown(s, "payments"), CodeKnown(s, "tls"); payments != c.payments || tls != c.tls {
				t.Errorf("%s, after %s: the codes are known: %t and %t", c.name, how, payments, tls)
			}
		}
	}

	if !removed.Slots["payments"].DeliveryEnded.IsZero() {
		t.Error("the end of a delivery is noted before the upgrade")
	}
	if restoreOn(t, removed, "node1", "anna").Slots["payments"].DeliveryEnded.IsZero() {
		t.Error("the restore of an older backup has forgotten the application")
	}
}

func TestReturningTokenKeepsItsCodeSecret(t *testing.T) {
	secret := clientAsksToSeal(t, clientsBase(t), RightCreate)
	leaves := step{"node1", daemon1, &LeaveSlot{Slot: "payments", Serial: "100"}}
	reclaims := func(mode string) step {
		st := beginsMode(slotCreate, mode)
		act := st.cmd.(*BeginAct)
		act.Module = testSeat("100").Module
		act.Token = "100"
		act.Reclaims = true
		return st
	}

	removed := play(t, secret, leaves)
	wantReason(t, "manual mode", removed, reclaims(Manual), "code-guards-former-keys")
	wantReason(t, "generated mode", removed, reclaims(Generated), "")
	wantReason(t, "a new token", removed, beginsMode(slotCreate, Manual), "")
	wantReason(t, "a withdrawn promise", play(t, secret, setsSealing(false, "new"), leaves), reclaims(Manual), "")
}

func TestTakenOverTokenWaitsForItsNewCode(t *testing.T) {
	puts := func(mode string) step {
		return step{"node2", anna, &PutSeat{Slot: "payments", Seat: seatInMode("200", mode)}}
	}
	waits := func(s *State) bool { return s.Slots["payments"].Seats["node2"].Waits }

	if waits(play(t, withOlderNode(clientsBase(t), "node2", Protocol), puts(Manual))) {
		t.Error("the token waits although no key has a promise")
	}

	secret := withOlderNode(clientAsksToSeal(t, clientsBase(t), RightCreate), "node2", Protocol)
	opened := play(t, secret, puts(Manual))
	if !waits(opened) || opened.Seals != nil {
		t.Errorf("with its earlier code, the token waits: %t, and the orders are %+v", waits(opened), opened.Seals)
	}
	if s := play(t, opened, puts(Generated)); waits(s) || s.Seals != nil {
		t.Errorf("with its new code, the token waits: %t, and the orders are %+v", waits(s), s.Seals)
	}
}
