package fsm

import (
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func seatInMode(serial, mode string) model.Seat {
	seat := testSeat(serial)
	seat.Mode = mode
	seat.Kept = false
	return seat
}

func putsMode(mode string) step {
	return step{"node1", anna, &commands.PutSeat{Slot: "payments", Seat: seatInMode("100", mode)}}
}

func putsApp(kind string) step {
	app := model.App{Name: "ca", Slots: []string{"payments"}, Restart: model.Restart{Kind: model.RestartNone}, Delivery: model.Delivery{Kind: kind}}
	return step{"node1", anna, &commands.PutApp{App: app}}
}

func beginsMode(act, mode string) step {
	return step{"node1", anna, &commands.BeginAct{ID: "act-mode", Act: act, Object: "slot/payments", Slot: "payments",
		Permission: model.MayManageSlots, Mode: mode}}
}

// inKeyDomain gives the slot "payments" a key domain.
func inKeyDomain(s *state.State) *state.State {
	next := *s
	slot := s.Slots["payments"]
	slot.Domain.ID = "0123456789abcdef0123456789abcdef"
	next.Slots = cow.With(s.Slots, "payments", slot)
	return &next
}

func TestPromisesAreMetOrOrdered(t *testing.T) {
	base := play(t, clientsBase(t), setsSealing(false))
	ask := func(s *state.State) *state.State { return clientAsksToSeal(t, s, model.RightCreate) }

	secret := ask(base)
	manual := ask(play(t, base, putsMode(model.Manual)))
	removed := play(t, base, putsApp(model.DeliverFile), step{"node1", anna, &commands.RemoveApp{Name: "ca"}})
	replaced := seatInMode("100", model.Generated)
	replaced.CodeSince = removed.Slots["payments"].DeliveryEnded.Add(time.Second)
	rotates := step{"node1", daemon1, &commands.ReportSeat{Slot: "payments", State: model.Active, CodeFacts: replaced.CodeFacts}}

	protected := extractableKey()
	protected.Protected = true
	sealed := extractableKey()
	sealed.Extractable = false

	for _, c := range []struct {
		name  string
		state *state.State
		cause string
		met   bool // without sealing
	}{
		{"only the node knows the code", secret, "", true},
		{"an application gets no code", ask(play(t, base, putsApp(model.DeliverNone))), "", true},
		{"people know the code", manual, model.SealForClient, false},
		{"an application gets the code", ask(play(t, base, putsApp(model.DeliverFile))), model.SealForClient, false},
		{"an application got the code", ask(play(t, base, putsApp(model.DeliverFile), putsApp(model.DeliverNone))), model.SealForClient, false},
		{"a removed application got the code", ask(removed), model.SealForClient, false},
		{"that code is replaced", play(t, ask(removed), rotates), "", true},
		{"a key domain protects the key", play(t, inKeyDomain(manual), listsInPayments(protected)), "", true},
		{"a key domain does not protect the key", play(t, inKeyDomain(manual), listsInPayments(extractableKey())), model.SealForClient, false},
		{"the key's attribute has no key domain", play(t, manual, listsInPayments(protected)), model.SealForClient, false},
		{"the token goes back to a manual code", play(t, secret, putsMode(model.Manual)), model.SealForClient, false},
		{"the code becomes secret", play(t, manual, putsMode(model.Generated)), "", true},
		{"it becomes secret too late", play(t, manual, listsInPayments(sealed), putsMode(model.Generated)), model.SealForClient, false},
		{"the client is removed", play(t, manual, step{"node1", anna, &commands.RevokeClient{Name: "app", Slot: "payments"}}), model.SealForClient, false},
		{"the settings seal all keys", play(t, secret, setsSealing(true)), model.SealForSlot, true},
		{"a person keeps the key extractable", play(t, secret, setsSealing(false, "new"), putsMode(model.Manual)), "", false},
	} {
		order := c.state.Seals["new payments"]
		met := c.state.UnmetOf("payments", "new").MetWithoutSealing()
		if order.Cause != c.cause || met != c.met {
			t.Errorf("%s: the order is %+v and the request is met: %t; want the cause %q and %t", c.name, order, met, c.cause, c.met)
		}
	}

	if u := manual.UnmetOf("payments", "new"); !slices.Equal(u.Attributes, []string{model.NotExtractable}) {
		t.Errorf("a key that waits for its order lacks %q", u.Attributes)
	}
}

func TestCodesStaySecretForPromises(t *testing.T) {
	base := play(t, clientsBase(t), append(custodians("frida", "greta"), setsSealing(false))...)
	secret := clientAsksToSeal(t, base, model.RightCreate)

	protected := extractableKey()
	protected.Protected = true
	sealed := extractableKey()
	sealed.Extractable = false
	free := map[string]*state.State{
		"the key is sealed":           play(t, secret, setsSealing(true), listsInPayments(sealed)),
		"the key is in a domain":      play(t, inKeyDomain(secret), listsInPayments(protected)),
		"the key is kept extractable": play(t, secret, setsSealing(false, "new")),
		"the key has its order":       play(t, secret, putsMode(model.Manual)),
	}

	split := testSplit(1, 2, "frida", "greta")
	split.Nodes = []string{"node1"}
	for name, discloses := range map[string]step{
		"an application gets the code": putsApp(model.DeliverFile),
		"the mode becomes manual":      beginsMode(model.ActSlotSetMode, model.Manual),
		"a manual token is added":      beginsMode(model.ActSlotCreate, model.Manual),
		"custodians get the code":      {"node1", anna, &commands.PutSplit{Slot: "payments", Split: split}},
	} {
		wantReason(t, name, secret, discloses, "code-guards-keys")
		wantReason(t, name+" before the key is sealed", play(t, secret, setsSealing(true)), discloses, "code-guards-keys")
		for why, s := range free {
			wantReason(t, name+", and "+why, s, discloses, "")
		}
	}

	wantReason(t, "an application without codes", secret, putsApp(model.DeliverNone), "")
	wantReason(t, "a generated token", secret, beginsMode(model.ActSlotCreate, model.Generated), "")
	if err := state.CheckExportable(secret, "payments", "new"); err == nil || model.AsError(err).Reason != "export-promised" {
		t.Errorf("an export: %v", err)
	}
}

func TestWaitingTokenExposesNoKey(t *testing.T) {
	s := *withOlderNode(clientAsksToSeal(t, clientsBase(t), model.RightCreate), "node2", model.Protocol)
	seat := seatInMode("200", model.Manual)
	seat.Node = "node2"
	seat.Waits = true
	putSeat(&s, s.Slots["payments"], seat)

	if order, ordered := state.SealOrderOf(&s, "payments", extractableKey()); ordered {
		t.Errorf("a token that gets no keys has caused %+v", order)
	}
	wantReason(t, "admitting it", &s, step{"node1", anna, &commands.AdmitSeat{Slot: "payments", Node: "node2", Serial: "200"}}, "code-guards-keys")
}

func TestPromiseOutlastsARestore(t *testing.T) {
	restored := restoreOn(t, clientAsksToSeal(t, clientsBase(t), model.RightCreate), "node1", "anna")
	for mode, cause := range map[string]string{model.Generated: "", model.Manual: model.SealForClient} {
		s := play(t, restored, step{"node1", anna, &commands.PutSeat{Slot: "payments", Seat: seatInMode("300", mode)}}, listsInPayments(extractableKey()))
		if order := s.Seals["new payments"]; order.Cause != cause || !state.Promised(s, "payments", "new") {
			t.Errorf("on a token in %s mode, the order is %+v, want the cause %q", mode, order, cause)
		}
	}
}

func TestPromiseFollowsItsToken(t *testing.T) {
	s := clientAsksToSeal(t, clientsBase(t), model.RightCreate)
	seat := seatInMode("300", model.Manual)
	seat.From = model.ListOf(s.Slots["payments"].ID())

	s = play(t, s, step{"node1", anna, &commands.PutSeat{Slot: "other", Seat: seat}},
		step{"node1", daemon1, &commands.ReportKeys{Slot: "other", Put: []model.Held{extractableKey()}}})
	if order := s.Seals["new other"]; order.Cause != model.SealForClient {
		t.Errorf("in another slot, the order is %+v", order)
	}
}

func TestFreezingAPromisedKey(t *testing.T) {
	base := clientsBase(t)
	begins := step{"node1", anna, keysAct("freeze", model.ActKeyFreeze)}
	freezes := step{"node1", daemon1, &commands.FreezeKey{Act: "freeze", Slot: "payments", Nodes: []string{"node1"}, Key: "new"}}

	ordered := play(t, clientAsksToSeal(t, play(t, base, putsMode(model.Manual)), model.RightCreate), begins)
	wantReason(t, "a key with an order", ordered, freezes, "freeze-sealed")

	frozen := play(t, clientAsksToSeal(t, base, model.RightCreate), begins, freezes)
	wantReason(t, "a code for an application", frozen, putsApp(model.DeliverFile), "code-guards-keys")
}

func TestUpgradeRetiresTheRightToSeal(t *testing.T) {
	old := withOlderNode(play(t, clientsBase(t), setsSealing(false)), "node2", 7)
	upgrade := step{"node2", daemon2, &commands.SetNode{Node: testNode("node2")}}

	s := play(t, clientAsksToSeal(t, old, model.RightCreate, model.RightSeal), upgrade, listsInPayments(extractableKey()))
	if rights := s.Clients["app"].Rights; !slices.Equal(rights, []string{model.RightCreate}) {
		t.Errorf("the client has the rights %q", rights)
	}
	if order := s.Seals["new payments"]; order.Cause != model.SealForClient {
		t.Errorf("its order is %+v", order)
	}
	wantReason(t, "granting the right", s, grantsRights(s, model.RightCreate, model.RightSeal), "client-right-unknown")

	s = play(t, clientAsksToSeal(t, old, model.RightCreate), upgrade, putsMode(model.Manual))
	if s.Seals != nil || state.Promised(s, "payments", "new") {
		t.Errorf("a key from before the upgrade has a promise, or one of the orders %+v", s.Seals)
	}
}

func TestImportedOriginalKeepsItsProtection(t *testing.T) {
	sealed := extractableKey()
	sealed.Extractable = false
	protected := extractableKey()
	protected.Protected = true

	begin := keysAct("import", commands.ActKeyImport)
	begin.Kinds = model.ListOf(model.UseOther)
	begin.Keys = model.ListOf(model.ActKey{Fingerprint: "new", Label: "new"})
	imports := step{"node1", anna, begin}
	arrives := func(key model.Held) step {
		return step{"node2", daemon2, &commands.ReportKeys{Slot: "payments", Put: []model.Held{key}}}
	}

	base := play(t, withOlderNode(clientsBase(t), "node2", model.Protocol), setsSealing(false),
		step{"node2", anna, &commands.PutSeat{Slot: "payments", Seat: seatInMode("200", model.Generated)}})
	secret := play(t, base, listsInPayments(sealed))
	known := play(t, secret, putsMode(model.Manual))
	ordered := play(t, known, imports, arrives(extractableKey()))

	for _, c := range []struct {
		name  string
		state *state.State
		cause string
		met   bool
	}{
		{"people know a code", ordered, model.SealForImport, false},
		{"the first token reports again", play(t, ordered, listsInPayments(sealed)), model.SealForImport, false},
		{"the order has run", play(t, ordered, arrives(sealed)), model.SealForImport, false},
		{"the code becomes secret", play(t, ordered, putsMode(model.Generated)), "", true},
		{"a person keeps it extractable", play(t, ordered, setsSealing(false, "new")), "", false},
		{"only the nodes know the codes", play(t, secret, imports, arrives(extractableKey())), "", true},
		{"a key domain protects it", play(t, inKeyDomain(known), imports, arrives(protected)), "", true},
		{"the key is new to the slot", play(t, base, putsMode(model.Manual), imports, arrives(extractableKey())), "", false},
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
	wantReason(t, "a code for an application", play(t, secret, imports, arrives(extractableKey())), putsApp(model.DeliverFile), "code-guards-keys")
}

func TestUpgradeRecallsRemovedApplications(t *testing.T) {
	branch := func(s *state.State, steps ...step) *state.State { // states share the array of their audit log
		own := *s
		own.Audit = slices.Clone(s.Audit)
		return play(t, &own, steps...)
	}

	old := withOlderNode(clientsBase(t), "node2", 7)
	removes := step{"node1", anna, &commands.RemoveApp{Name: "ca"}}
	removed := branch(old, putsApp(model.DeliverFile), removes)

	replaced := seatInMode("100", model.Generated).CodeFacts
	replaced.CodeSince = removed.Audit[len(removed.Audit)-1].Time.Add(time.Second)
	rotates := step{"node1", daemon1, &commands.ReportSeat{Slot: "payments", State: model.Active, CodeFacts: replaced}}

	shortened := *old
	shortened.Audit = slices.Clone(old.Audit[len(old.Audit)-1:])

	for _, c := range []struct {
		name          string
		state         *state.State
		payments, tls bool // their codes are known
	}{
		{"no application", old, false, false},
		{"a removed application", removed, true, false},
		{"its code was replaced", branch(removed, rotates), false, false},
		{"it gets no codes any more", branch(old, putsApp(model.DeliverFile), putsApp(model.DeliverNone)), true, false},
		{"it never got codes", branch(old, putsApp(model.DeliverNone), removes), false, false},
		{"a shortened log", &shortened, true, true},
	} {
		for how, s := range map[string]*state.State{
			"an upgrade": branch(c.state, step{"node2", daemon2, &commands.SetNode{Node: testNode("node2")}}),
			"a removal":  branch(c.state, step{"node1", anna, &commands.RemoveNode{Node: "node2"}}),
		} {
			if payments, tls := state.CodeKnown(s, "payments"), state.CodeKnown(s, "tls"); payments != c.payments || tls != c.tls {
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
	secret := clientAsksToSeal(t, clientsBase(t), model.RightCreate)
	leaves := step{"node1", daemon1, &commands.LeaveSlot{Slot: "payments", Serial: "100"}}
	reclaims := func(mode string) step {
		st := beginsMode(model.ActSlotCreate, mode)
		act := st.cmd.(*commands.BeginAct)
		act.Module = testSeat("100").Module
		act.Token = "100"
		act.Reclaims = true
		return st
	}

	removed := play(t, secret, leaves)
	wantReason(t, "manual mode", removed, reclaims(model.Manual), "code-guards-former-keys")
	wantReason(t, "generated mode", removed, reclaims(model.Generated), "")
	wantReason(t, "a new token", removed, beginsMode(model.ActSlotCreate, model.Manual), "")
	wantReason(t, "a withdrawn promise", play(t, secret, setsSealing(false, "new"), leaves), reclaims(model.Manual), "")
}

func TestTakenOverTokenWaitsForItsNewCode(t *testing.T) {
	puts := func(mode string) step {
		return step{"node2", anna, &commands.PutSeat{Slot: "payments", Seat: seatInMode("200", mode)}}
	}
	waits := func(s *state.State) bool { return s.Slots["payments"].Seats["node2"].Waits }

	if waits(play(t, withOlderNode(clientsBase(t), "node2", model.Protocol), puts(model.Manual))) {
		t.Error("the token waits although no key has a promise")
	}

	secret := withOlderNode(clientAsksToSeal(t, clientsBase(t), model.RightCreate), "node2", model.Protocol)
	opened := play(t, secret, puts(model.Manual))
	if !waits(opened) || opened.Seals != nil {
		t.Errorf("with its earlier code, the token waits: %t, and the orders are %+v", waits(opened), opened.Seals)
	}
	if s := play(t, opened, puts(model.Generated)); waits(s) || s.Seals != nil {
		t.Errorf("with its new code, the token waits: %t, and the orders are %+v", waits(s), s.Seals)
	}
}
