package fsm

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/cluster/views"
)

// teams returns a cluster with the slots "secret", whose officers are ida and ivo, and "open", whose officer is otto. carl is a crypto
// officer for all slots, and anna has every role.
func teams(t *testing.T, more ...step) *state.State {
	t.Helper()
	officer := func(slots ...string) model.RoleGrant { return model.RoleGrant{Role: model.CryptoOfficer, Slots: slots} }
	return play(t, new(state.State), slices.Concat(founding(), admission("node2", 2), admission("node3", 3), []step{
		{"node1", anna, &commands.PutSeat{Slot: "secret", Seat: testSeat("100")}},
		{"node1", anna, &commands.PutSeat{Slot: "open", Seat: testSeat("101")}},
		{"node1", daemon1, &commands.ReportKeys{Slot: "secret", Put: []model.Held{testHeld("hidden-key")}, Complete: true}},
		person("ida", officer("secret")), person("ivo", officer("secret")), person("otto", officer("open")), person("carl", officer()),
		person("sofie", model.RoleGrant{Role: model.SecurityOfficer}), person("heidi", model.RoleGrant{Role: model.Auditor}),
		person("bob", model.RoleGrant{Role: model.BackupOperator}),
	}, more)...)
}

func isolates(on bool) step {
	return step{"node1", anna, &commands.SetIsolation{Slot: "secret", Isolated: on}}
}

func ownPolicy(act string) step {
	return step{"node1", anna, &commands.SetPolicy{Slot: "secret", Act: act, Needs: 1, Role: model.CryptoOfficer}}
}

// isolationHistory sets the fields of this topic, for history.
func isolationHistory() []step {
	return []step{{"node1", anna, &commands.PutSeat{Slot: "team", Seat: testSeat("190")}},
		{"node1", console, &commands.PutAccount{Name: "tina", Hash: testHash,
			Roles: []model.RoleGrant{{Role: model.CryptoOfficer, Slots: []string{"team"}}}, New: true}},
		{"node1", daemon1, &commands.BeginAct{ID: "act-team", Act: commands.ActSyncImport, Object: "slot/team", Slot: "team", Permission: model.MaySynchronize,
			Scope: model.Scope{Related: model.RelatedPackage + "pkg-team"}}},
		{"node1", daemon1, &commands.EndAct{ID: "act-team", Result: model.Done}},
		{"node1", anna, &commands.SetIsolation{Slot: "team", Isolated: true}},
		{"node1", anna, &commands.SetPolicy{Slot: "team", Act: model.ActSlotRotate, Needs: 1, Role: model.CryptoOfficer}},
		{"node1", daemon1, &commands.LeaveSlot{Slot: "team", Serial: "190"}}, {"node1", anna, &commands.RemoveAccount{Name: "tina"}}}
}

func TestWhoSeesAnIsolatedSlot(t *testing.T) {
	s := teams(t, isolates(true))
	token := func(name string, roles ...model.RoleGrant) model.Actor {
		a := s.Accounts[name]
		id := "token." + string(rune('a'+len(a.APITokens)))
		a.APITokens = append(a.APITokens, model.APIToken{ID: id, Roles: roles, Expires: epoch.AddDate(1, 0, 0)})
		s.Accounts[name] = a
		return model.Actor{Kind: model.ByAccount, Name: name, Token: id}
	}

	named := model.RoleGrant{Role: model.CryptoOfficer, Slots: []string{"secret"}}
	for _, c := range []struct {
		actor       model.Actor
		sees, works bool
	}{
		{as("ida"), true, true}, {console, true, true}, {anna, true, false}, {as("sofie"), true, false}, {as("heidi"), true, false},
		{as("otto"), false, false}, {as("carl"), false, false}, {as("bob"), false, false},
		{token("ida"), true, true}, {token("carl", named), false, false}, {token("anna", model.RoleGrant{Role: model.CryptoOfficer}), false, false},
	} {
		works := state.Authorize(s, c.actor, "node1", model.MayManageKeys, "secret") == nil
		_, shown := new(views.Cache).For(s, c.actor).Slots["secret"]
		if s.Sees(c.actor, "secret") != c.sees || shown != c.sees || works != c.works {
			t.Errorf("%v%s: sees %t, is shown %t, works %t", c.actor, c.actor.Via(), s.Sees(c.actor, "secret"), shown, works)
		}
	}

	var users []string
	for _, g := range s.KeyAccess("hidden-key", epoch) {
		if g.Way == access.Role || g.Way == access.APIRole {
			users = append(users, g.Name)
		}
	}

	if !slices.Equal(users, []string{"ida", "token.a", "ivo"}) {
		t.Errorf("the key can be used by %v", users)
	}
	if plain := teams(t); new(views.Cache).For(plain, as("otto")) != plain {
		t.Error("a cluster without an isolated slot has views")
	}
}

func TestViewOfIsolatedSlot(t *testing.T) {
	client := testClient("hidden-client")
	client.Slot = "secret"
	app := model.App{Name: "hidden-app", Slots: []string{"secret"}, Restart: model.Restart{Kind: model.RestartNone}}
	s := teams(t, step{"node1", anna, &commands.PutApp{App: app}}, isolates(true), step{"node1", as("ida"), &commands.AddClient{Client: client}})
	steps := []step{
		{"node1", as("ida"), &commands.RevokeClient{Name: client.Name, Slot: "secret"}},
		{"node1", anna, &commands.RemoveApp{Name: app.Name}},
		{"node1", as("ida"), &commands.RemoveSeat{Slot: "secret", Node: "node1"}},
		{"node1", console, &commands.PutSeat{Slot: "secret", Seat: testSeat("102")}}, // another slot with the label
	}

	for i := 0; i <= len(steps); i++ {
		view := new(views.Cache).For(s, as("carl"))
		var all, shown bytes.Buffer
		if err := model.Check(state.WriteSnapshot(s, &all), state.WriteSnapshot(view, &shown),
			state.WriteSnapshot(new(views.Cache).For(withoutScopes(s), as("carl")), &shown)); err != nil {
			t.Fatal(err)
		}

		for _, name := range []string{"secret", "hidden-key", "hidden-client", "hidden-app"} {
			if !strings.Contains(all.String(), name) || strings.Contains(shown.String(), name) {
				t.Errorf("after %d steps, %s is in the view or not in the state", i, name)
			}
		}

		at := slices.IndexFunc(view.Audit, func(e model.Entry) bool { return e.Object == "account/heidi" })
		if e, ok := view.EntryAt(view.Audit[at].Seq); !ok || e != view.Audit[at] || view.Slots["open"].Label == "" {
			t.Errorf("after %d steps, the view lacks what is not hidden", i)
		}
		if i < len(steps) {
			s = playLosing(t, s, steps[i])
		}
	}
}

func TestFilterPassesOnlyTheView(t *testing.T) {
	s := teams(t, isolates(true))
	view := views.Hiding(s, []string{"secret"})
	if got, shown := access.Filter(view.Hidden(), view); !shown || got != view {
		t.Errorf("the view does not pass unchanged: shown is %v", shown)
	}
	if _, shown := access.Filter(view.Hidden(), s); shown {
		t.Error("the whole State passes")
	}
}

// The signatures that a client has made in an isolated slot stay hidden when it gets another one.
func TestClientLeavesIsolatedSlot(t *testing.T) {
	client := testClient("build")
	client.Slot = "secret"
	s := teams(t, isolates(true), step{"node1", as("ida"), &commands.AddClient{Client: client}},
		step{"node1", daemon1, &commands.ReportKeys{Slot: "open", Put: []model.Held{testHeld("open-key")}, Complete: true}})

	s = play(t, s, step{"node1", console, changeOf("build", func(c *commands.ChangeClient) {
		c.Slot = "open"
		c.Replaces = s.Clients["build"].Version
	})},
		step{"node1", daemon1, &commands.ReportSigned{Client: "build", Since: epoch,
			Keys: []model.SignedKey{{Key: "hidden-key", Label: "a", Count: 1}, {Key: "open-key", Label: "b", Count: 1}}}})

	for key, want := range map[string]bool{"hidden-key": false, "open-key": true} {
		for _, s := range []*state.State{s, withoutScopes(s)} {
			if slices.ContainsFunc(new(views.Cache).For(s, as("carl")).Audit, func(e model.Entry) bool { return strings.Contains(e.Detail, key) }) != want {
				t.Errorf("%s is shown: %t", key, !want)
			}
		}
	}
}

func TestIsolationRefuses(t *testing.T) {
	app := model.App{Name: "ejbca", Slots: []string{"secret", "open"}, Restart: model.Restart{Kind: model.RestartNone}}
	s := teams(t, step{"node1", anna, &commands.PutApp{App: app}}, isolates(true))
	restore := &commands.BeginAct{
		ID:         "act-1",
		Act:        model.ActBackupRestore,
		Object:     "slot/open",
		Slot:       "open",
		Permission: model.MaySynchronize,
		Keys:       model.ListOf(model.ActKey{Fingerprint: "hidden-key"}),
	}
	removed := playLosing(t, s, step{"node1", as("ida"), &commands.RemoveSeat{Slot: "secret", Node: "node1"}})
	for _, cmd := range []commands.Command{
		&commands.RemoveApp{Name: "ejbca"}, &commands.PutApp{App: model.App{Name: "spy", Slots: []string{"secret"}, Restart: model.Restart{Kind: model.RestartNone}}},
		&commands.BeginAct{ID: "act-1", Act: "app.restart", Object: "app/ejbca", Permission: model.MayRestartApps},
		&commands.PutSeat{Slot: "secret", Seat: testSeat("200")}, restore,
	} {
		for _, state := range []*state.State{s, removed} {
			if _, err := try(t, state, step{"node2", as("carl"), cmd}); !isCode(err, model.Denied) {
				t.Errorf("%s by an officer for all slots: %v", commands.ActName(cmd), err)
			}
		}
	}

	both := play(t, s, person("bea", model.RoleGrant{Role: model.CryptoOfficer, Slots: []string{"open", "secret"}}))
	if got := rulesOn(both, step{"node1", as("bea"), restore}); !strings.Contains(got, "slot.partition by security-officer") {
		t.Errorf("keys leave an isolated slot with these approvals: %q", got)
	}

	guarded := play(t, s, person("cora", model.RoleGrant{Role: model.CryptoOfficer}), person("cleo", model.RoleGrant{Role: model.CryptoOfficer}),
		step{"node1", anna, &commands.SetPolicy{Act: model.ActKeyDestroy, Needs: 1, Role: model.CryptoOfficer}})
	destroy := &commands.DestroyKey{Slot: "secret", Key: "hidden-key", Label: "ca-2026"}
	guarded = play(t, guarded, asks("a", "node1", as("ida"), destroy))
	if MayDecide(guarded, guarded.Approvals["a"], as("carl")) == nil || MayDecide(guarded, guarded.Approvals["a"], as("ivo")) != nil {
		t.Error("under a policy of the cluster, an officer for all slots approves in an isolated slot, or its own does not")
	}
	if _, err := try(t, guarded, step{"node1", anna, &commands.PutAccount{Name: "carl", Roles: s.Accounts["ida"].Roles}}); !isCode(err, model.NeedsApproval) {
		t.Error("an officer for all slots becomes an approver in the isolated one without approval")
	}

	for _, act := range []string{model.ActSlotSettings, model.ActAccountPut} {
		ruled := play(t, s, step{"node1", anna, &commands.SetPolicy{Act: act, Needs: 1, Role: model.Auditor}})
		if _, err := try(t, ruled, isolates(false)); !isCode(err, model.NeedsApproval) {
			t.Errorf("ending the isolation under a policy on %s: %v", act, err)
		}
	}
}

func TestOwnPolicies(t *testing.T) {
	s := teams(t, ownPolicy(model.ActKeyDestroy), ownPolicy(model.ActSlotSettings), ownPolicy(model.ActSigningAdd))
	client := testClient("build")
	client.Slot = "secret"

	own := []model.RoleGrant{{Role: model.CryptoOfficer, Slots: []string{"secret"}}}
	destroy := &commands.DestroyKey{Slot: "secret", Key: "hidden-key", Label: "ca-2026"}
	for _, cmd := range []commands.Command{
		destroy, &commands.AddClient{Client: client}, isolates(true).cmd, isolates(false).cmd,
		&commands.BeginAct{ID: "act-1", Act: model.ActKeyRemoveHere, Object: "slot/secret", Slot: "secret", Permission: model.MayManageKeys},
		&commands.BeginAct{ID: "act-1", Act: model.ActBackupRestore, Object: "slot/open", Slot: "open", Permission: model.MaySynchronize,
			Keys: model.ListOf(model.ActKey{Fingerprint: "hidden-key"})},
		&commands.RemovePolicy{Slot: "secret", Act: model.ActKeyDestroy}, ownPolicy(model.ActKeyDestroy).cmd, &commands.RemoveSeat{Slot: "secret", Node: "node1"},
		&commands.RemoveNode{Node: "node1"},
		&commands.PutAccount{Name: "puppet", Hash: testHash, Roles: own, New: true}, &commands.PutAccount{Name: "otto", Roles: own},
		&commands.ResetPassword{Name: "ivo", Hash: testHash},
	} {
		if _, err := try(t, s, step{"node1", anna, cmd}); !isCode(err, model.NeedsApproval) {
			t.Errorf("%s: %v", commands.ActName(cmd), err)
		}
	}

	play(t, s, step{"node1", anna, &commands.SetSlotSettings{Slot: "open", Uses: model.Uses(), Accounts: model.AllAccounts}}) // other slots are not affected

	s = play(t, s, step{"node1", anna, &commands.SetPolicy{Act: model.ActKeyDestroy, Needs: 1, Role: model.Auditor}}, asks("a", "node1", as("ida"), destroy))
	for _, name := range []string{"ida", "otto", "carl", "sofie"} {
		if _, err := try(t, s, approves(name, "a", "node1", as("ida"), destroy)); !isCode(err, model.Denied) {
			t.Errorf("%s approves: %v", name, err)
		}
	}
	for i, name := range []string{"ivo", "heidi"} { // the policy of the slot adds to that of the cluster
		s = play(t, s, approves(name, "a", "node1", as("ida"), destroy))
		if _, done := s.Destruction("secret", "hidden-key"); done != (i == 1) {
			t.Errorf("after the approval of %s, the key is destroyed: %t", name, done)
		}
	}
}

func TestOwnPoliciesStayChangeable(t *testing.T) {
	s := teams(t, isolates(true), ownPolicy(model.ActBackupRestore))
	if _, err := try(t, s, step{"node1", anna,
		&commands.SetPolicy{Slot: "secret", Act: model.ActKeyDestroy, Needs: 3, Role: model.CryptoOfficer}}); !isCode(err, model.Conflict) {
		t.Errorf("a policy that needs more officers than there are: %v", err)
	}

	s = play(t, s, step{"node1", anna, &commands.RemoveAccount{Name: "ivo"}})
	if _, err := try(t, s, step{"node1", anna, &commands.RemoveAccount{Name: "ida"}}); !isCode(err, model.Conflict) {
		t.Errorf("removing the last officer: %v", err)
	}

	remove := &commands.RemovePolicy{Slot: "secret", Act: model.ActBackupRestore}
	if after := play(t, s, asks("a", "node1", anna, remove), approves("ida", "a", "node1", anna, remove)); after.Slots["secret"].Policies != nil {
		t.Error("the policy stays after its removal was approved")
	}
	if len(RestoreObstacles(s)) == 0 { // ida would have to ask and to approve
		t.Error("nothing says that one officer cannot restore the keys")
	}
	if got := RestoreObstacles(teams(t, isolates(true), ownPolicy(model.ActBackupRestore))); len(got) > 0 {
		t.Errorf("two officers cannot restore the keys: %v", got)
	}

	restored := *s
	disableAccounts(&restored, []string{"anna"})
	play(t, &restored, step{"node1", anna, &commands.PutAccount{Name: "ida", Roles: s.Accounts["ida"].Roles}})
}

// The last officer can be shut out, and the policy then blocks its action and guards itself.
func TestLastOfficerIsDisabled(t *testing.T) {
	s := teams(t, ownPolicy(model.ActKeyDestroy))
	own := s.Accounts["ida"].Roles
	by := func(cmd commands.Command) step { return step{"node1", anna, cmd} }
	s = play(t, s, by(&commands.PutAccount{Name: "ivo", Roles: own, Disabled: true}), by(&commands.PutAccount{Name: "ida", Roles: own, Disabled: true}))
	wantSnapshot(t, s)

	remove := &commands.RemovePolicy{Slot: "secret", Act: model.ActKeyDestroy}
	for _, cmd := range []commands.Command{
		remove, &commands.DestroyKey{Slot: "secret", Key: "hidden-key", Label: "ca-2026"}, &commands.ResetPassword{Name: "ida", Hash: testHash},
		&commands.PutAccount{Name: "otto", Roles: own}, &commands.PutAccount{Name: "ivo", Roles: own},
		&commands.PutAccount{Name: "ida", Roles: append(own, model.RoleGrant{Role: model.Auditor})},
	} {
		wantReason(t, commands.ActName(cmd), s, by(cmd), "needs-approval")
	}

	wantReason(t, "removing the account", s, by(&commands.RemoveAccount{Name: "ida"}), "officer-needed")
	wantReason(t, "taking its role", s, by(&commands.PutAccount{Name: "ida", Disabled: true}), "officer-needed")
	play(t, s, by(&commands.PutAccount{Name: "ida", Roles: own}), asks("a", "node1", anna, remove), approves("ida", "a", "node1", anna, remove))
	restored := *s
	disableAccounts(&restored, []string{"anna"})
	play(t, &restored, by(&commands.PutAccount{Name: "otto", Roles: own}))
}

func TestRestoreKeepsIsolation(t *testing.T) {
	lost := teams(t, isolates(true), ownPolicy(model.ActKeyDestroy))
	if slot := restoreOn(t, lost, "node9", "anna").Slots["secret"]; !slot.Isolated ||
		slot.Policies[model.ActKeyDestroy] != lost.Slots["secret"].Policies[model.ActKeyDestroy] {
		t.Errorf("on new HSMs, the slot is %+v", slot)
	}
}

// Once a slot is forgotten, any crypto officer can take its tokens.
func TestForgettingEndsIsolation(t *testing.T) {
	s := teams(t, isolates(true), step{"node1", daemon1, &commands.LeaveSlot{Slot: "secret", Serial: "100"}},
		step{"node1", anna, &commands.SetPolicy{Act: model.ActAccountPut, Needs: 1, Role: model.Auditor}})
	wantReason(t, "forgetting it", s, step{"node1", anna, &commands.ForgetSlot{Slot: "secret"}}, "needs-approval")
}
