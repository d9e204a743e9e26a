package fsm

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// pastWays remain of access that was guarded when it was given, by the way that they name. No command adds them.
var pastWays = map[access.Way]access.Way{access.Exported: access.Export, access.FormerApp: access.App}

// A new way to keys fails here until the set two-person guards it.
func TestEveryWayHasAGuard(t *testing.T) {
	files, err := filepath.Glob("../access/*.go")
	if err != nil {
		t.Fatal(err)
	}

	var declared [][][]byte
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		declared = append(declared, regexp.MustCompile(`\w +Way = "(.*?)"`).FindAllSubmatch(source, -1)...)
	}

	if len(declared) != len(state.Guards)+len(pastWays) {
		t.Errorf("%d ways are declared, %d have a guard, and %d are past", len(declared), len(state.Guards), len(pastWays))
	}

	for _, match := range declared {
		way := access.Way(match[1])
		if earlier, past := pastWays[way]; past {
			way = earlier
		}
		if !slices.ContainsFunc(state.Guards[way].Acts, func(act string) bool { return slices.Contains(model.KeyActs, act) }) {
			t.Errorf("one person can widen the way %q under two-person: add it to state.Guards", way)
		}
	}
}

// Each change that a review would list makes its command wait under a policy on any act of its guard.
func TestEveryListedGainWaits(t *testing.T) {
	s := new(state.State)
	checked := map[access.Way]bool{}
	for _, st := range history() {
		preview, err := PreviewOf(s, st.cmd, st.actor, []string{st.node}, nil, s.LastTime())
		if err != nil || st.actor.Kind == model.ByNode {
			preview.Access = nil
		}

		for _, c := range preview.Access {
			if len(state.ActsOf(c)) == 0 && !c.Eased() {
				t.Errorf("%s adds %+v, which has no guard", st.cmd.Kind(), c)
			}
			for _, act := range state.ActsOf(c) {
				guarded := *s
				p := model.Policy{Act: act, Needs: 7, Role: model.Auditor}
				guarded.Policies = cow.With(s.Policies, act, p)
				if !slices.Contains(policiesOn(&guarded, st.cmd, model.Meta{Time: s.LastTime(), Node: st.node, Actor: st.actor}), p) {
					t.Errorf("%s adds %+v, and ignores a policy on %s", st.cmd.Kind(), c, act)
				}
				checked[c.Way] = true
			}
		}
		s = play(t, s, st)
	}

	if len(checked) < 7 {
		t.Errorf("the history adds only these ways: %v", checked)
	}
}

// escrowBase has the key "root" in slot "payments" on node1, and its master escrow key in slot "vault" on node2. olga and oscar are the
// own officers of "payments".
func escrowBase(t *testing.T) *state.State {
	own := model.RoleGrant{Role: model.CryptoOfficer, Slots: []string{"payments"}}
	return play(t, new(state.State), slices.Concat(founding(), admission("node2", 2), admission("node3", 3), []step{
		{"node1", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("100")}},
		person("sofie", model.RoleGrant{Role: model.SecurityOfficer}), person("olga", own), person("oscar", own),
		{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Put: []model.Held{exportable("root")}, Complete: true}},
	}, escrowHistory()[:4])...)
}

func escrowsRoot() []step {
	return []step{{"node1", anna, taking("act-take", "root")}, {"node1", anna, testEscrowed("root", "master-1")},
		{"node1", anna, &commands.EndAct{ID: "act-take", Result: model.Done}}}
}

func choosesVaultCode() step {
	return step{"node2", anna, &commands.BeginAct{ID: "act-mode", Act: model.ActSlotSetMode, Object: "slot/vault", Slot: "vault",
		Permission: model.MayManageCodes, Mode: model.Manual}}
}

func TestMasterEscrowKeyNeedsTheApprovalsOfItsKeys(t *testing.T) {
	adopt := step{"node1", anna, commands.AdoptSet(twoPerson, "payments")}
	escrowed := play(t, escrowBase(t), escrowsRoot()...)
	without := play(t, escrowBase(t), adopt)
	with := play(t, escrowed, adopt)
	app := model.App{Name: "app", Slots: []string{"vault"}, Restart: model.Restart{Kind: model.RestartNone}, Delivery: model.Delivery{Kind: model.DeliverFile}}

	for name, st := range map[string]step{
		"a code that people know": choosesVaultCode(),
		"a token on another node": creates("node3", anna, "vault", model.Generated),
		"an application":          {"node1", anna, &commands.PutApp{App: app}},
	} {
		wantReason(t, name+", without a key in escrow", without, st, "")
		wantReason(t, name, with, st, "needs-approval")
		wantReason(t, name+", during an upgrade", speaking(with, 7), st, "")
	}

	mode := choosesVaultCode()
	asked := play(t, with, asks("mode", "node2", anna, mode.cmd))
	wantReason(t, "a security officer approves", asked, approves("sofie", "mode", "node2", anna, mode.cmd), "approver-role")
	play(t, asked, approves("olga", "mode", "node2", anna, mode.cmd), mode)

	ownToken := step{"node3", model.Actor{Kind: model.ByNode, Name: "node3"}, &commands.PutSeat{Slot: "vault", Seat: testSeat("380")}}
	if play(t, without, ownToken).Slots["vault"].Seats["node3"].Waits || !play(t, with, ownToken).Slots["vault"].Seats["node3"].Waits {
		t.Error("a token that a node adds in its own name must wait if, and only if, it would open a guarded key")
	}

	wantReason(t, "the set during an upgrade", speaking(escrowed, 7), adopt, "set-needs-escrow-slot")
}

// The other order: people have the code of the master escrow key first, and then the key goes into escrow.
func TestEscrowNeedsTheApprovalsForItsHolders(t *testing.T) {
	policy := step{"node1", anna, &commands.SetPolicy{Slot: "payments", Act: model.ActSlotSetMode, Needs: 1, Role: model.CryptoOfficer}}
	take := escrowsRoot()[0]
	wantReason(t, "only nodes have the code", play(t, escrowBase(t), policy), take, "")

	known := play(t, escrowBase(t), choosesVaultCode(), step{"node2", anna, &commands.PutSeat{Slot: "vault", Seat: enteredSeat("280")}})
	wantReason(t, "no policy", known, step{take.node, as("olga"), take.cmd}, "")
	wantReason(t, "people have the code", play(t, known, policy), take, "needs-approval")
}

// An import key in slot "vault" has opened the file of a key that slot "payments" has.
func TestImportKeyNeedsTheApprovalsOfItsKeys(t *testing.T) {
	records := func(opens string) step {
		return step{"node2", daemon2, &commands.RecordImportKey{Slot: "vault", Key: testImportKey(1), Opens: opens}}
	}

	s := play(t, escrowBase(t), step{"node1", anna, commands.AdoptSet(twoPerson, "payments")}, records(""))
	wantReason(t, "it has opened nothing", s, choosesVaultCode(), "")
	wantReason(t, "it has opened another key", play(t, s, records("other")), choosesVaultCode(), "")
	wantReason(t, "it has opened the key", play(t, s, records("root")), choosesVaultCode(), "needs-approval")
}

func TestNewPolicyClosesTheExportsThatItCovers(t *testing.T) {
	policy := func(slot, act, role string, needs int) step {
		return step{"node1", anna, &commands.SetPolicy{Slot: slot, Act: act, Needs: needs, Role: role}}
	}

	base := play(t, escrowBase(t), person("vera", model.RoleGrant{Role: model.Auditor}), person("heidi", model.RoleGrant{Role: model.Auditor}),
		person("victor", model.RoleGrant{Role: model.CryptoOfficer, Slots: []string{"vault"}}))
	openExport(base, "payments", "root")

	for name, c := range map[string]struct {
		s      *state.State
		st     step
		closes bool
	}{
		"the set":                 {base, step{"node1", anna, commands.AdoptSet(twoPerson, "")}, true},
		"the set of its slot":     {base, step{"node1", anna, commands.AdoptSet(twoPerson, "payments")}, true},
		"a policy on exports":     {base, policy("", model.ActExportOpen, model.Auditor, 1), true},
		"a policy on clients":     {base, policy("", model.ActSigningAdd, model.Auditor, 1), true},
		"one on destroying keys":  {base, policy("", model.ActKeyDestroy, model.Auditor, 1), false},
		"one of another slot":     {base, policy("vault", model.ActExportOpen, model.CryptoOfficer, 1), false},
		"a set during an upgrade": {speaking(base, 7), step{"node1", anna, commands.AdoptSet(twoPerson, "")}, false},
	} {
		s := play(t, c.s, c.st)
		logged := slices.ContainsFunc(s.Audit, func(e model.Entry) bool { return e.Act == model.ActExportClose })
		if closed := len(s.Exports) == 0; closed != c.closes || logged != c.closes {
			t.Errorf("%s: closed: %t, logged: %t", name, closed, logged)
		}
	}

	was := model.Policy{Act: model.ActExportOpen, Needs: 2, Role: model.Auditor}
	base.Policies = cow.With(base.Policies, was.Act, was)
	for p, stricter := range map[model.Policy]bool{
		was: false,
		{Act: was.Act, Needs: 1, Role: model.Auditor}:               false,
		{Act: was.Act, Needs: 3, Role: model.Auditor}:               true,
		{Act: was.Act, Needs: 2, Role: model.SecurityOfficer}:       true,
		{Act: was.Act, Needs: 2, Role: model.Auditor, Signed: true}: true,
	} {
		if base.NewlyGuards(p, model.Export{Slot: "payments"}) != stricter {
			t.Errorf("%+v should close exports: %t", p, stricter)
		}
	}
}

func TestWithdrawnOrderIsAccess(t *testing.T) {
	ordered := play(t, clientsBase(t), setsSealing(true), listsInPayments(extractableKey()))
	for name, c := range map[string]struct {
		st   step
		want []string
	}{
		"the setting is switched off": {setsSealing(false), []string{"key-1", "key-2", "new"}},
		"it stays":                    {setsSealing(true), nil},
	} {
		var keys []string
		for _, change := range addedAccess(ordered, c.st.cmd, model.Meta{Time: epoch, Node: c.st.node, Actor: c.st.actor}) {
			if change.Way == access.Extractable {
				keys = append(keys, change.Keys...)
			}
		}
		if !slices.Equal(keys, c.want) {
			t.Errorf("%s: got %q, want %q", name, keys, c.want)
		}
	}
}

func TestApprovedWithdrawalEndsTheOrder(t *testing.T) {
	officer := model.RoleGrant{Role: model.SecurityOfficer}
	s := play(t, clientsBase(t), person("gerd", officer), person("hilde", officer), setsSealing(true), listsInPayments(extractableKey()),
		step{"node1", anna, &commands.SetPolicy{Act: model.ActSlotSync, Needs: 1, Role: model.SecurityOfficer}})

	keep := setsSealing(false, "new")
	order := s.Seals["new payments"]
	order.Cause = model.SealForClient // the slot's setting does not end such an order
	s.Seals = cow.With(s.Seals, "new payments", order)

	_, err := try(t, s, keep)
	wantCode(t, err, model.NeedsApproval)
	if order, stays := playApproved(t, s, keep).Seals["new payments"]; stays {
		t.Errorf("the order stays: %+v", order)
	}
}

// A client from before the upgrade may still have the right. Taking it needs no approval, so it must not withdraw the order.
func TestOrderOutlastsTheRightOfItsClient(t *testing.T) {
	old := withOlderNode(play(t, clientsBase(t), setsSealing(false)), "node2", 7)
	s := clientAsksToSeal(t, old, model.RightCreate, model.RightSeal)
	s.Nodes = cow.Without(s.Nodes, "node2")

	after := play(t, s, grantsRights(s, model.RightCreate))
	if order := after.Seals["new payments"]; order.Cause != model.SealForClient || len(rules.CompareAccess(s, after)) > 0 {
		t.Errorf("the order is %+v, and the change adds %+v", order, rules.CompareAccess(s, after))
	}
}

func TestTrustIsAccess(t *testing.T) {
	trust := &commands.SetTrust{Trusting: "node1", Trusted: "node2", Trust: true}
	m := model.Meta{Time: epoch, Node: "node1", Actor: anna}
	s := guardedSlot(t, model.Generated)
	if got := addedAccess(s, trust, m); len(got) > 0 {
		t.Errorf("trust that exists adds %+v", got)
	}

	s = play(t, s, step{"node1", anna, &commands.SetTrust{Trusting: "node1", Trusted: "node2"}})
	got := addedAccess(s, trust, m)
	if len(got) != 1 || got[0].Way != access.Trust || got[0].Node != "node1" || !slices.Equal(got[0].Members, []string{"node2"}) {
		t.Errorf("got %+v", got)
	}
}

func TestRestoreKeepsDistrust(t *testing.T) {
	lost := play(t, guardedSlot(t, model.Generated), step{"node1", anna, &commands.SetTrust{Trusting: "node1", Trusted: "node2"}})
	s := play(t, restoreOn(t, lost, "node1", "anna"), step{"node1", anna, &commands.PutSeat{Slot: "rootca", Seat: testSeat("101")}})
	s = play(t, s, slices.Concat(admission("node2", 12), admission("node3", 13))...)
	if s.Trusts("node1", "node2") || !s.Trusts("node2", "node1") || !s.Trusts("node1", "node3") || len(widenings(s)) > 0 {
		t.Fatalf("the trust is %+v, and the checklist has %q", s.Trust, widenings(s))
	}

	for name, steps := range map[string][]step{
		"a person trusts it again":       {{"node1", anna, &commands.SetTrust{Trusting: "node1", Trusted: "node2", Trust: true}}},
		"it may be back with a new name": admission("node7", 17),
	} {
		if got := widenings(play(t, s, steps...)); !slices.Equal(got, []string{"trust node1"}) {
			t.Errorf("%s: the checklist has %q", name, got)
		}
	}
}

func TestRestoreComparesEscrowExportsAndOrders(t *testing.T) {
	lost := escrowBase(t)
	lost = play(t, lost, step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Put: []model.Held{sealedKey("sealed")}}})
	back := func(lost *state.State) *state.State {
		s := restoreOn(t, lost, "node1", "anna")
		return play(t, s, step{"node1", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("101")}},
			step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Put: []model.Held{exportable("root"), exportable("sealed")}}})
	}

	exported := back(lost)
	openExport(exported, "payments", "root")
	escrowed := back(lost)
	escrowed.Escrow.Keys = map[string]model.Escrowed{"root": {Slot: "payments", Master: "master-1"}}
	wasEscrowed := back(play(t, lost, escrowsRoot()...))
	keep := &commands.SetSync{Slot: "payments", Sync: model.SyncPolicy{Mode: model.ByHand}, KeepExtractable: model.ListOf("sealed")}

	for name, c := range map[string]struct {
		s    *state.State
		want []access.Way
	}{
		"as before":                   {wasEscrowed, nil},
		"an open export":              {exported, []access.Way{access.Export}},
		"a new copy in escrow":        {escrowed, []access.Way{access.Escrow}},
		"a withdrawn order":           {play(t, back(lost), step{"node1", anna, keep}), []access.Way{access.Extractable}},
		"a code for its master's key": {play(t, wasEscrowed, step{"node1", anna, &commands.PutSeat{Slot: "vault", Seat: enteredSeat("181")}}), []access.Way{access.Code}},
	} {
		var got []access.Way
		for _, change := range c.s.Widenings("payments") {
			got = append(got, change.Way)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func sealedKey(fp string) model.Held {
	key := exportable(fp)
	key.Extractable = false
	return key
}
