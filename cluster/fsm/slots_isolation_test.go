package fsm

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/access"
)

// teams returns a cluster with the slots "secret", whose officers are ida and ivo, and "open", whose officer is otto. carl is a crypto
// officer for all slots, and anna has every role.
func teams(t *testing.T, more ...step) *State {
	t.Helper()
	officer := func(slots ...string) RoleGrant { return RoleGrant{Role: CryptoOfficer, Slots: slots} }
	return play(t, new(State), slices.Concat(founding(), admission("node2", 2), admission("node3", 3), []step{
		{"node1", anna, &PutSeat{Slot: "secret", Seat: testSeat("100")}},
		{"node1", anna, &PutSeat{Slot: "open", Seat: testSeat("101")}},
		{"node1", daemon1, &ReportKeys{Slot: "secret", Put: []Held{testHeld("hidden-key")}, Complete: true}},
		person("ida", officer("secret")), person("ivo", officer("secret")), person("otto", officer("open")), person("carl", officer()),
		person("sofie", RoleGrant{Role: SecurityOfficer}), person("heidi", RoleGrant{Role: Auditor}), person("bob", RoleGrant{Role: BackupOperator}),
	}, more)...)
}

func isolates(on bool) step { return step{"node1", anna, &SetIsolation{Slot: "secret", Isolated: on}} }

func ownPolicy(act string) step {
	return step{"node1", anna, &SetPolicy{Slot: "secret", Act: act, Needs: 1, Role: CryptoOfficer}}
}

// isolationHistory sets the fields of this topic, for history.
func isolationHistory() []step {
	return []step{{"node1", anna, &PutSeat{Slot: "team", Seat: testSeat("190")}},
		{"node1", console, &PutAccount{Name: "tina", Hash: testHash, Roles: []RoleGrant{{Role: CryptoOfficer, Slots: []string{"team"}}}, New: true}},
		{"node1", daemon1, &BeginAct{ID: "act-team", Act: syncImport, Object: "slot/team", Slot: "team", Permission: MaySynchronize,
			Scope: Scope{Related: RelatedPackage + "pkg-team"}}},
		{"node1", daemon1, &EndAct{ID: "act-team", Result: Done}},
		{"node1", anna, &SetIsolation{Slot: "team", Isolated: true}},
		{"node1", anna, &SetPolicy{Slot: "team", Act: slotRotate, Needs: 1, Role: CryptoOfficer}},
		{"node1", daemon1, &LeaveSlot{Slot: "team", Serial: "190"}}, {"node1", anna, &RemoveAccount{Name: "tina"}}}
}

func TestWhoSeesAnIsolatedSlot(t *testing.T) {
	s := teams(t, isolates(true))
	token := func(name string, roles ...RoleGrant) Actor {
		a := s.Accounts[name]
		id := "token." + string(rune('a'+len(a.APITokens)))
		a.APITokens = append(a.APITokens, APIToken{ID: id, Roles: roles, Expires: epoch.AddDate(1, 0, 0)})
		s.Accounts[name] = a
		return Actor{Kind: ByAccount, Name: name, Token: id}
	}

	named := RoleGrant{Role: CryptoOfficer, Slots: []string{"secret"}}
	for _, c := range []struct {
		actor       Actor
		sees, works bool
	}{
		{as("ida"), true, true}, {console, true, true}, {anna, true, false}, {as("sofie"), true, false}, {as("heidi"), true, false},
		{as("otto"), false, false}, {as("carl"), false, false}, {as("bob"), false, false},
		{token("ida"), true, true}, {token("carl", named), false, false}, {token("anna", RoleGrant{Role: CryptoOfficer}), false, false},
	} {
		works := Authorize(s, c.actor, "node1", MayManageKeys, "secret") == nil
		_, shown := new(Views).For(s, c.actor).Slots["secret"]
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
	if plain := teams(t); new(Views).For(plain, as("otto")) != plain {
		t.Error("a cluster without an isolated slot has views")
	}
}

func TestViewOfIsolatedSlot(t *testing.T) {
	client := testClient("hidden-client")
	client.Slot = "secret"
	app := App{Name: "hidden-app", Slots: []string{"secret"}, Restart: Restart{Kind: RestartNone}}
	s := teams(t, step{"node1", anna, &PutApp{App: app}}, isolates(true), step{"node1", as("ida"), &AddSigningClient{Client: client}})
	steps := []step{
		{"node1", as("ida"), &RevokeSigningClient{Name: client.Name, Slot: "secret"}},
		{"node1", anna, &RemoveApp{Name: app.Name}},
		{"node1", as("ida"), &RemoveSeat{Slot: "secret", Node: "node1"}},
		{"node1", console, &PutSeat{Slot: "secret", Seat: testSeat("102")}}, // another slot with the label
	}

	for i := 0; i <= len(steps); i++ {
		view := new(Views).For(s, as("carl"))
		var all, shown bytes.Buffer
		if err := check(WriteSnapshot(s, &all), WriteSnapshot(view, &shown), WriteSnapshot(new(Views).For(withoutScopes(s), as("carl")), &shown)); err != nil {
			t.Fatal(err)
		}

		for _, name := range []string{"secret", "hidden-key", "hidden-client", "hidden-app"} {
			if !strings.Contains(all.String(), name) || strings.Contains(shown.String(), name) {
				t.Errorf("after %d steps, %s is in the view or not in the state", i, name)
			}
		}

		at := slices.IndexFunc(view.Audit, func(e Entry) bool { return e.Object == "account/heidi" })
		if e, ok := view.EntryAt(view.Audit[at].Seq); !ok || e != view.Audit[at] || view.Slots["open"].Label == "" {
			t.Errorf("after %d steps, the view lacks what is not hidden", i)
		}
		if i < len(steps) {
			s = playLosing(t, s, steps[i])
		}
	}
}

// The signatures that a client has made in an isolated slot stay hidden when it gets another one.
func TestClientLeavesIsolatedSlot(t *testing.T) {
	client := testClient("build")
	client.Slot = "secret"
	s := teams(t, isolates(true), step{"node1", as("ida"), &AddSigningClient{Client: client}},
		step{"node1", daemon1, &ReportKeys{Slot: "open", Put: []Held{testHeld("open-key")}, Complete: true}})

	s = play(t, s, step{"node1", console, changeOf("build", func(c *ChangeSigningClient) {
		c.Slot = "open"
		c.Replaces = s.SigningClients["build"].Version
	})},
		step{"node1", daemon1, &ReportSigned{Client: "build", Since: epoch, Keys: []SignedKey{{"hidden-key", "a", 1}, {"open-key", "b", 1}}}})

	for key, want := range map[string]bool{"hidden-key": false, "open-key": true} {
		for _, s := range []*State{s, withoutScopes(s)} {
			if slices.ContainsFunc(new(Views).For(s, as("carl")).Audit, func(e Entry) bool { return strings.Contains(e.Detail, key) }) != want {
				t.Errorf("%s is shown: %t", key, !want)
			}
		}
	}
}

func TestIsolationRefuses(t *testing.T) {
	app := App{Name: "ejbca", Slots: []string{"secret", "open"}, Restart: Restart{Kind: RestartNone}}
	s := teams(t, step{"node1", anna, &PutApp{App: app}}, isolates(true))
	restore := &BeginAct{
		ID:         "act-1",
		Act:        backupRestore,
		Object:     "slot/open",
		Slot:       "open",
		Permission: MaySynchronize,
		Keys:       ListOf(ActKey{Fingerprint: "hidden-key"}),
	}
	removed := playLosing(t, s, step{"node1", as("ida"), &RemoveSeat{Slot: "secret", Node: "node1"}})
	for _, cmd := range []Command{
		&RemoveApp{Name: "ejbca"}, &PutApp{App: App{Name: "spy", Slots: []string{"secret"}, Restart: Restart{Kind: RestartNone}}},
		&BeginAct{ID: "act-1", Act: "app.restart", Object: "app/ejbca", Permission: MayRestartApps},
		&PutSeat{Slot: "secret", Seat: testSeat("200")}, restore,
	} {
		for _, state := range []*State{s, removed} {
			if _, err := try(t, state, step{"node2", as("carl"), cmd}); !isCode(err, Denied) {
				t.Errorf("%s by an officer for all slots: %v", actName(cmd), err)
			}
		}
	}

	both := play(t, s, person("bea", RoleGrant{Role: CryptoOfficer, Slots: []string{"open", "secret"}}))
	if got := rulesOn(both, step{"node1", as("bea"), restore}); !strings.Contains(got, "slot.partition by security-officer") {
		t.Errorf("keys leave an isolated slot with these approvals: %q", got)
	}

	guarded := play(t, s, person("cora", RoleGrant{Role: CryptoOfficer}), person("cleo", RoleGrant{Role: CryptoOfficer}),
		step{"node1", anna, &SetPolicy{Act: keyDestroy, Needs: 1, Role: CryptoOfficer}})
	destroy := &DestroyKey{Slot: "secret", Key: "hidden-key", Label: "ca-2026"}
	guarded = play(t, guarded, asks("a", "node1", as("ida"), destroy))
	if guarded.MayDecide(guarded.Approvals["a"], as("carl")) == nil || guarded.MayDecide(guarded.Approvals["a"], as("ivo")) != nil {
		t.Error("under a policy of the cluster, an officer for all slots approves in an isolated slot, or its own does not")
	}
	if _, err := try(t, guarded, step{"node1", anna, &PutAccount{Name: "carl", Roles: s.Accounts["ida"].Roles}}); !isCode(err, NeedsApproval) {
		t.Error("an officer for all slots becomes an approver in the isolated one without approval")
	}

	for _, act := range []string{slotPartition, accountPut} {
		ruled := play(t, s, step{"node1", anna, &SetPolicy{Act: act, Needs: 1, Role: Auditor}})
		if _, err := try(t, ruled, isolates(false)); !isCode(err, NeedsApproval) {
			t.Errorf("ending the isolation under a policy on %s: %v", act, err)
		}
	}
}

func TestOwnPolicies(t *testing.T) {
	s := teams(t, ownPolicy(keyDestroy), ownPolicy(slotPartition), ownPolicy(signingAdd))
	client := testClient("build")
	client.Slot = "secret"

	own := []RoleGrant{{Role: CryptoOfficer, Slots: []string{"secret"}}}
	destroy := &DestroyKey{Slot: "secret", Key: "hidden-key", Label: "ca-2026"}
	for _, cmd := range []Command{
		destroy, &AddSigningClient{Client: client}, isolates(true).cmd, isolates(false).cmd,
		&BeginAct{ID: "act-1", Act: keyRemoveHere, Object: "slot/secret", Slot: "secret", Permission: MayManageKeys},
		&BeginAct{ID: "act-1", Act: backupRestore, Object: "slot/open", Slot: "open", Permission: MaySynchronize, Keys: ListOf(ActKey{Fingerprint: "hidden-key"})},
		&RemovePolicy{Slot: "secret", Act: keyDestroy}, ownPolicy(keyDestroy).cmd, &RemoveSeat{Slot: "secret", Node: "node1"}, &RemoveNode{Node: "node1"},
		&PutAccount{Name: "puppet", Hash: testHash, Roles: own, New: true}, &PutAccount{Name: "otto", Roles: own}, &ResetPassword{Name: "ivo", Hash: testHash},
	} {
		if _, err := try(t, s, step{"node1", anna, cmd}); !isCode(err, NeedsApproval) {
			t.Errorf("%s: %v", actName(cmd), err)
		}
	}

	play(t, s, step{"node1", anna, &SetPartition{Slot: "open", Uses: Uses(), Accounts: AllAccounts}}) // other slots are not affected

	s = play(t, s, step{"node1", anna, &SetPolicy{Act: keyDestroy, Needs: 1, Role: Auditor}}, asks("a", "node1", as("ida"), destroy))
	for _, name := range []string{"ida", "otto", "carl", "sofie"} {
		if _, err := try(t, s, approves(name, "a", "node1", as("ida"), destroy)); !isCode(err, Denied) {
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
	s := teams(t, isolates(true), ownPolicy(backupRestore))
	if _, err := try(t, s, step{"node1", anna, &SetPolicy{Slot: "secret", Act: keyDestroy, Needs: 3, Role: CryptoOfficer}}); !isCode(err, Conflict) {
		t.Errorf("a policy that needs more officers than there are: %v", err)
	}

	s = play(t, s, step{"node1", anna, &RemoveAccount{Name: "ivo"}})
	if _, err := try(t, s, step{"node1", anna, &RemoveAccount{Name: "ida"}}); !isCode(err, Conflict) {
		t.Errorf("removing the last officer: %v", err)
	}

	remove := &RemovePolicy{Slot: "secret", Act: backupRestore}
	if after := play(t, s, asks("a", "node1", anna, remove), approves("ida", "a", "node1", anna, remove)); after.Slots["secret"].Policies != nil {
		t.Error("the policy stays after its removal was approved")
	}
	if len(s.RestoreObstacles()) == 0 { // ida would have to ask and to approve
		t.Error("nothing says that one officer cannot restore the keys")
	}
	if got := teams(t, isolates(true), ownPolicy(backupRestore)).RestoreObstacles(); len(got) > 0 {
		t.Errorf("two officers cannot restore the keys: %v", got)
	}

	restored := *s
	restored.disableAccounts([]string{"anna"})
	play(t, &restored, step{"node1", anna, &PutAccount{Name: "ida", Roles: s.Accounts["ida"].Roles}})
}

// The last officer can be shut out, and the policy then blocks its action and guards itself.
func TestLastOfficerIsDisabled(t *testing.T) {
	s := teams(t, ownPolicy(keyDestroy))
	own := s.Accounts["ida"].Roles
	by := func(cmd Command) step { return step{"node1", anna, cmd} }
	s = play(t, s, by(&PutAccount{Name: "ivo", Roles: own, Disabled: true}), by(&PutAccount{Name: "ida", Roles: own, Disabled: true}))
	wantSnapshot(t, s)

	remove := &RemovePolicy{Slot: "secret", Act: keyDestroy}
	for _, cmd := range []Command{
		remove, &DestroyKey{Slot: "secret", Key: "hidden-key", Label: "ca-2026"}, &ResetPassword{Name: "ida", Hash: testHash},
		&PutAccount{Name: "otto", Roles: own}, &PutAccount{Name: "ivo", Roles: own}, &PutAccount{Name: "ida", Roles: append(own, RoleGrant{Role: Auditor})},
	} {
		wantReason(t, actName(cmd), s, by(cmd), "needs-approval")
	}

	wantReason(t, "removing the account", s, by(&RemoveAccount{Name: "ida"}), "officer-needed")
	wantReason(t, "taking its role", s, by(&PutAccount{Name: "ida", Disabled: true}), "officer-needed")
	play(t, s, by(&PutAccount{Name: "ida", Roles: own}), asks("a", "node1", anna, remove), approves("ida", "a", "node1", anna, remove))
	restored := *s
	restored.disableAccounts([]string{"anna"})
	play(t, &restored, by(&PutAccount{Name: "otto", Roles: own}))
}

func TestRestoreKeepsIsolation(t *testing.T) {
	lost := teams(t, isolates(true), ownPolicy(keyDestroy))
	if slot := restoreOn(t, lost, "node9", "anna").Slots["secret"]; !slot.Isolated || slot.Policies[keyDestroy] != lost.Slots["secret"].Policies[keyDestroy] {
		t.Errorf("on new HSMs, the slot is %+v", slot)
	}
}

// Once a slot is forgotten, any crypto officer can take its tokens.
func TestForgettingEndsIsolation(t *testing.T) {
	s := teams(t, isolates(true), step{"node1", daemon1, &LeaveSlot{Slot: "secret", Serial: "100"}},
		step{"node1", anna, &SetPolicy{Act: accountPut, Needs: 1, Role: Auditor}})
	wantReason(t, "forgetting it", s, step{"node1", anna, &ForgetSlot{Slot: "secret"}}, "needs-approval")
}
