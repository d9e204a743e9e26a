package restoreflow

import (
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

func startSoftHSM(t *testing.T) *hsm.Module { return hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir())) }

// step returns the only step that an actor sees.
func (m *machine) step(actor model.Actor) Step {
	m.t.Helper()
	steps := m.view(actor).Steps
	if len(steps) != 1 {
		m.t.Fatalf("got the steps %+v, want one", steps)
	}
	return steps[0]
}

func TestNewTokenGetsTheModeOfTheLostOnes(t *testing.T) {
	t.Parallel()
	module := startSoftHSM(t)
	for _, c := range []struct {
		name  string
		seat  func(*model.Seat)
		state State
		need  Need
		says  string
	}{
		{"generated", func(*model.Seat) {}, Pending, "", "The node creates the token."},
		{"manual", func(s *model.Seat) { s.Mode = model.Manual }, Waiting, NewCode, "Choose an authentication code for the new token."},
		{"shared", func(s *model.Seat) { s.Mode = model.Shared }, Waiting, NewCode, "Choose a temporary authentication code"},
		{"on a module that is gone", func(s *model.Seat) { s.Module = "luna" }, Waiting, Module, "Its module luna is not running"},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := newMember(t, restored(withSeats(lostCluster(rootKey), c.seat)))
			m.softHSM = module
			checkStep(t, m.step(cleo), c.state, c.need, c.says)
		})
	}
}

func TestAnswersLetTheCreationContinue(t *testing.T) {
	t.Parallel()
	m := newMember(t, restored(withSeats(lostCluster(rootKey), func(s *model.Seat) {
		s.Mode = model.Manual
		s.Module = "luna"
	})))
	m.softHSM = startSoftHSM(t)

	m.answer(cleo, Answers{Module: "softhsm"})
	checkStep(t, m.step(cleo), Waiting, NewCode, "Choose an authentication code")

	m.answer(cleo, codeForSlot([]byte("secret")))
	checkStep(t, m.step(cleo), Working, "", "The node sets up the token.")
}

func TestUnknownTokenWithKeysIsNotTakenOver(t *testing.T) {
	t.Parallel()
	m := newMember(t, restored(lostCluster(rootKey)))
	m.softHSM = startSoftHSM(t)
	token := hsmtest.NewToken(t, m.softHSM, slot)
	checkStep(t, m.step(cleo), Waiting, Code, "Enter its authentication code. A generated code replaces it.")

	must(token.Generate(t.Context(), hsm.KeySpec{Type: "EC", Curve: "P-256", ID: []byte{1}, Label: "of somebody else", Usage: hsm.UseSign}))
	checkStep(t, m.step(cleo), Waiting, Person, "and keys on it")
}

// The flow has no rights of its own.
func TestStepsNeedTheRoleForTheirSlot(t *testing.T) {
	t.Parallel()
	s := restored(lostCluster(rootKey))
	s.Accounts["cleo"] = model.Account{Name: "cleo", Roles: []model.RoleGrant{{Role: model.CryptoOfficer, Slots: []string{"another"}}}}
	m := newMember(t, s)
	m.softHSM = startSoftHSM(t)
	m.answer(cleo, Answers{})

	checkStep(t, m.step(console), Waiting, Account, "A crypto officer of this slot has to log in")
	if m.round().advance(t.Context()) {
		t.Error("the flow has taken a step")
	}
}

func TestStepsOfIsolatedSlotsAreHidden(t *testing.T) {
	t.Parallel()
	m := newMember(t, withSlot(restored(lostCluster(rootKey)), func(slot *model.Slot) { slot.Isolated = true }))
	for actor, want := range map[model.Actor]int{sam: 1, cleo: 0} {
		if got := m.view(actor).Steps; len(got) != want {
			t.Errorf("%s sees %+v, want %d steps", actor.Name, got, want)
		}
	}
}

func TestWhichSlotsANodeGets(t *testing.T) {
	t.Parallel()
	lost := lostCluster(rootKey)
	lost.Nodes["node3"] = model.Node{Name: "node3"}
	elsewhere := withSlot(lost, func(slot *model.Slot) {
		slot.Seats = map[string]model.Seat{"node2": slot.Seats["node2"], "node3": {Node: "node3", Mode: model.Generated}}
	})
	node2IsBack := func(lost *state.State) *state.State {
		return withSlot(withToken(restored(lost), "node2"), func(slot *model.Slot) {
			slot.Vacant = slices.DeleteFunc(slot.Vacant, func(v model.Vacancy) bool { return v.Node == "node2" })
		})
	}

	for _, c := range []struct {
		name  string
		state *state.State
		want  bool
	}{
		{"as the first node, also a slot that was only on others", restored(elsewhere), true},
		{"as a further node, a slot that it had", node2IsBack(lost), true},
		{"as a further node, no slot that it did not have", node2IsBack(elsewhere), false},
	} {
		r := newMember(t, c.state).round()
		if got := r.belongsHere(t.Context(), r.s.Slots[slot]); got != c.want {
			t.Errorf("%s: got %t", c.name, got)
		}
	}
}

func TestRecoveryCodeNeverMeetsAnSOPINThatAPersonKnows(t *testing.T) {
	t.Parallel()
	inDomain := func(code string, officers map[string]model.Officer) *state.State {
		return withSlot(withToken(restored(lostCluster(rootKey)), "node1"), func(slot *model.Slot) {
			slot.Domain = model.Domain{ID: "d", Sealed: model.SealedDomain{Lock: wellFormedLock, Code: digestOf(code)}}
			slot.Officers = officers
		})
	}
	sealedPIN := map[string]model.Officer{"node1": {Serial: "new-node1", Lock: model.LockID(wellFormedLock)}}

	for _, c := range []struct {
		name    string
		state   *state.State
		entered []string
		want    State
		need    Need
		says    string
	}{
		{"a person has the SO PIN", inDomain(recoveryCode, nil), []string{recoveryCode}, Waiting, Person, "needs its SO PIN"},
		{"the SO PIN is sealed", inDomain(recoveryCode, sealedPIN), []string{recoveryCode}, Pending, "", "joins the key domain"},
		{"no code was entered", inDomain(recoveryCode, sealedPIN), nil, Waiting, RecoveryCode, model.CheckValue(digestOf(recoveryCode))},
		{"the previous code is needed", inDomain(otherCode, sealedPIN), []string{recoveryCode},
			Waiting, RecoveryCode, model.CheckValue(digestOf(otherCode))},
		{"both codes were entered", inDomain(otherCode, sealedPIN), []string{recoveryCode, otherCode}, Pending, "", "relocks the key domain"},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := newMember(t, c.state)
			for _, code := range c.entered {
				m.unlock(code)
			}
			checkStep(t, m.round().domainStep(c.state.Slots[slot]), c.want, c.need, c.says)
		})
	}
}

func TestTokenIsDoneWhenItHasTheKeysOfOtherNodes(t *testing.T) {
	t.Parallel()
	s := withToken(restored(lostCluster(rootKey, webKey)), "node1", rootKey)
	lacking := withToken(s, "node2", rootKey, webKey)
	sealedKey := webKey
	sealedKey.Extractable = false
	removedHere := statetest.WithInventory(lacking, slot, "node1", func(inv *model.Inventory) {
		inv.Gone = map[string]model.Gone{webKey.Fingerprint: {Key: webKey}}
	})

	for _, c := range []struct {
		name  string
		state *state.State
		want  State
		need  Need
		says  string
	}{
		{"it has all", withToken(s, "node2", rootKey), Done, "", "The token has 1 key."},
		{"one will be copied", lacking, Pending, "", "lacks 1 key of other nodes"},
		{"nothing copies it", withSlot(lacking, func(s *model.Slot) { s.Sync.Mode = model.ByHand }), Waiting, Person, "not synchronized automatically"},
		{"it cannot be copied", withToken(s, "node2", sealedKey), Done, "", "It lacks 1 non-extractable key"},
		{"it is destroyed", withDestroyed(lacking, webKey), Done, "", "The token has 1 key."},
		{"it was removed here", removedHere, Done, "", "The token has 1 key."},
		{"the node takes no part", withSlot(lacking, func(s *model.Slot) { s.Sync.Nodes = []string{"node2"} }), Done, "", "The token has 1 key."},
	} {
		t.Run(c.name, func(t *testing.T) {
			checkStep(t, newMember(t, c.state).round().lastStep(c.state.Slots[slot]), c.want, c.need, c.says)
		})
	}
}

func TestRequestWhoseApproversAreDisabled(t *testing.T) {
	t.Parallel()
	officer := []model.RoleGrant{{Role: model.SecurityOfficer}}
	for needs, want := range map[int]string{1: "", 2: "the restore has disabled ben and dan."} {
		s := restored(lostCluster(rootKey))
		s.Policies = map[string]model.Policy{"backup.restore": {Act: "backup.restore", Needs: needs, Role: model.SecurityOfficer}}
		s.Accounts["ben"] = model.Account{Name: "ben", Disabled: true, Roles: officer}
		s.Accounts["dan"] = model.Account{Name: "dan", Disabled: true, Roles: officer}
		s.Accounts["eve"] = model.Account{Name: "eve", Disabled: true, Roles: []model.RoleGrant{{Role: model.Auditor}}}
		s.Backup.After.Time = longAgo
		s.Backup.After.Closed = []string{"ben", "dan", "eve"}
		s.Approvals = map[string]model.Approval{"keys": {ID: "keys", Kind: new(commands.BeginAct).Kind(), Act: "backup.restore", Asker: cleo}}

		got := newMember(t, s).round().withDisabledApprovers(Step{Approval: "keys"}).Text
		if (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("with a policy that needs %d: %q", needs, got)
		}
	}
}

func TestAccountThatRootCannotEnable(t *testing.T) {
	t.Parallel()
	for approvers, inWebConf := range map[int]bool{2: true, 3: false} {
		s := restored(lostCluster(rootKey))
		s.Policies = map[string]model.Policy{"account.put": {Act: "account.put", Needs: 2, Role: model.SecurityOfficer}}
		delete(s.Accounts, "sam")
		for _, name := range []string{"ann", "ben", "dan"}[:approvers] {
			s.Accounts[name] = model.Account{Name: name, Roles: []model.RoleGrant{{Role: model.SecurityOfficer}}}
		}

		s.Accounts["cleo"] = model.Account{Name: "cleo", Disabled: true, Roles: s.Accounts["cleo"].Roles}
		s.Backup.After.Time = longAgo
		s.Backup.After.Closed = []string{"cleo"}
		step := newMember(t, s).round().waitingForAccount(Create, "", func(a model.Account) bool { return a.Has(model.CryptoOfficer) })
		if step.InWebConf != inWebConf {
			t.Errorf("with %d officers: %+v", approvers, step)
		}
	}
}
