package fsm

import (
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// ruled has a policy that needs one auditor, vera, besides heidi; sofie and anna are security officers.
func ruled(t *testing.T, more ...step) *state.State {
	t.Helper()
	steps := historyWith(person("heidi", model.RoleGrant{Role: model.Auditor}), person("sofie", model.RoleGrant{Role: model.SecurityOfficer}), person("zoe"),
		step{"node1", console, &commands.PutAccount{Name: "away", Roles: []model.RoleGrant{{Role: model.Auditor}}, Hash: testHash, New: true, Disabled: true}})
	return play(t, new(state.State), append(steps, more...)...)
}

// A security officer who may make people, or log in as them, could approve what they asked for themselves.
func TestOnePersonIsNotTwo(t *testing.T) {
	s := ruled(t)
	auditor := []model.RoleGrant{{Role: model.Auditor}}
	put := func(name string, fresh, disabled bool, roles []model.RoleGrant) commands.Command {
		c := &commands.PutAccount{Name: name, Roles: roles, New: fresh, Disabled: disabled}
		if fresh {
			c.Hash = testHash
		}
		return c
	}
	for name, c := range map[string]struct {
		who   model.Actor
		cmd   commands.Command
		needs bool
	}{
		"a second account":            {sofie, put("sofie2", true, false, auditor), true},
		"a second account, disabled":  {sofie, put("sofie2", true, true, auditor), true},
		"the role for zoe":            {sofie, put("zoe", false, false, auditor), true},
		"an account enabled":          {sofie, put("away", false, false, auditor), true},
		"an approver's password":      {sofie, &commands.ResetPassword{Name: "vera", Hash: testHash}, true},
		"a disabled one's password":   {sofie, &commands.ResetPassword{Name: "away", Hash: testHash}, true},
		"a certificate for vera":      {sofie, &commands.AddCertificate{Name: "vera", Certificate: testCertificate(7)}, true},
		"that at a console":           {console, &commands.AddCertificate{Name: "vera", Certificate: testCertificate(7)}, true},
		"a password at a console":     {console, &commands.ResetPassword{Name: "vera", Hash: testHash}, true},
		"an account without the role": {sofie, put("tom", true, false, []model.RoleGrant{{Role: model.CryptoUser}}), false},
		"a full name":                 {sofie, &commands.PutAccount{Name: "vera", FullName: "Vera", Roles: auditor}, false},
		"vera's own certificate":      {vera, &commands.AddCertificate{Name: "vera", Certificate: testCertificate(7)}, false},
		"another's password":          {sofie, &commands.ResetPassword{Name: "zoe", Hash: testHash}, false},
		"another's certificate":       {sofie, &commands.AddCertificate{Name: "zoe", Certificate: testCertificate(7)}, false},
	} {
		_, err := try(t, s, step{"node1", c.who, c.cmd})
		if c.needs != isCode(err, model.NeedsApproval) || !c.needs && err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	second := put("sofie2", true, false, auditor)
	s = play(t, s, asks("two", "node1", sofie, second))
	if _, err := try(t, s, approves("anna", "two", "node1", sofie, second)); !isCode(err, model.Denied) {
		t.Errorf("without the role: %v", err)
	}
	if s = play(t, s, approves("vera", "two", "node1", sofie, second)); !s.Accounts["sofie2"].Has(model.Auditor) {
		t.Error("the approved account is not there")
	}
}

// A role for some slots is an approver's for those; making it one for more is making an approver.
func TestWidenedRoles(t *testing.T) {
	scoped := func(labels ...string) []model.RoleGrant {
		return []model.RoleGrant{{Role: model.CryptoOfficer, Slots: labels}}
	}
	all := []model.RoleGrant{{Role: model.CryptoOfficer}}
	for name, c := range map[string]struct {
		old, new []model.RoleGrant
		want     bool
	}{
		"none to one":    {nil, scoped("a"), true},
		"one to another": {scoped("a"), scoped("b"), true},
		"one to two":     {scoped("a"), scoped("b", "a"), true},
		"one to all":     {scoped("a"), all, true},
		"all to one":     {all, scoped("a"), false},
		"two to one":     {scoped("a", "b"), scoped("b"), false},
		"the same":       {all, all, false},
		"taken":          {all, nil, false},
	} {
		if got := rules.WidensRole(model.Account{Roles: c.old}, c.new, model.CryptoOfficer); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

// A policy that nobody could change any more is not made, and no change of an account makes it so.
func TestPoliciesStayChangeable(t *testing.T) {
	scoped := model.RoleGrant{Role: model.CryptoOfficer, Slots: []string{"payments"}}
	s := unruled(t, ruled(t), person("pia", scoped), person("paul", scoped))
	for name, c := range map[string]struct {
		who model.Actor
		cmd *commands.SetPolicy
	}{
		"approvers of one slot only":    {sofie, &commands.SetPolicy{Act: "sync.build", Needs: 2, Role: model.CryptoOfficer}},
		"no officer left to ask":        {console, &commands.SetPolicy{Act: "sync.build", Needs: 2, Role: model.SecurityOfficer}},
		"more auditors than there are":  {console, &commands.SetPolicy{Act: "sync.build", Needs: 3, Role: model.Auditor}},
		"those who are there, and away": {sofie, &commands.SetPolicy{Act: "sync.build", Needs: 3, Role: model.Auditor}},
	} {
		if _, err := try(t, s, step{"node1", c.who, c.cmd}); !isCode(err, model.Conflict) {
			t.Errorf("%s: %v", name, err)
		}
	}
	s = play(t, s, step{"node1", sofie, &commands.SetPolicy{Act: "sync.build", Needs: 1, Role: model.CryptoOfficer}})
	narrowed := []model.RoleGrant{{Role: model.SecurityOfficer}, scoped}
	for name, cmd := range map[string]commands.Command{
		"narrowed": &commands.PutAccount{Name: "anna", Roles: narrowed},
		"taken":    &commands.PutAccount{Name: "anna", Roles: narrowed[:1]},
		"disabled": &commands.PutAccount{Name: "anna", Roles: everyRole, Disabled: true},
		"removed":  &commands.RemoveAccount{Name: "anna"},
	} {
		_, err := try(t, s, step{"node1", console, cmd})
		wantCode(t, err, model.Conflict)
		if !strings.Contains(err.Error(), "Create package") {
			t.Errorf("%s: %v", name, err)
		}
	}
	free := *s
	free.Policies = cow.With(s.Policies, "sync.build", model.Policy{Act: "sync.build", Needs: 1, Role: model.CryptoOfficer})
	before := free
	vacant := free
	a := free.Accounts["anna"]
	a.MustChange = true
	vacant.Accounts = cow.With(free.Accounts, "anna", a)
	wantCode(t, vacant.KeepsApprovers(&before, "anna"), model.Conflict) // as after a reset
}

// Acts that have the effect of another answer to its policy.
func TestPoliciesOnEffects(t *testing.T) {
	s := ruled(t)
	s.Policies = map[string]model.Policy{model.ActSlotSetMode: {Act: model.ActSlotSetMode, Needs: 1, Role: model.Auditor},
		"trust.set": {Act: "trust.set", Needs: 1, Role: model.Auditor}}
	slot := s.Slots["payments"]
	newest, ok := slot.Newest()
	if !ok {
		t.Fatal("the history has no split")
	}
	app := func(change func(*model.App)) commands.Command {
		a := model.App{Name: "ejbca", Slots: []string{"payments"}, Nodes: []string{"node1"}, After: []string{"database"},
			Restart:  model.Restart{Kind: model.RestartSystemd, Target: "ejbca.service"},
			Delivery: model.Delivery{Kind: model.DeliverFile, Owner: "ejbca", Group: "hsm", Mode: model.ModeGroup, Manual: true}}
		change(&a)
		return &commands.PutApp{App: a}
	}
	for _, act := range []string{model.ActSyncBuild, model.ActSyncRelease, model.ActKeyDestroy} {
		s.Policies[act] = model.Policy{Act: act, Needs: 1, Role: model.Auditor}
	}
	fresh, same := testSplit(newest.Generation+1, 2, "frida", "greta"), newest
	same.ID = "split-other"
	for name, c := range map[string]struct {
		cmd  commands.Command
		want []string
	}{
		"another shared code": {&commands.PutSplit{Slot: "payments", Base: newest.ID, Split: fresh}, []string{model.ActSlotSetMode}},
		"other custodians":    {&commands.PutSplit{Slot: "payments", Base: newest.ID, Split: same}, nil},
		"keys that go by themselves": {&commands.SetSync{Slot: "payments", Sync: model.SyncPolicy{Mode: model.Automatic}},
			[]string{model.ActSyncRelease, model.ActSyncBuild}},
		"keys that wait": {&commands.SetSync{Slot: "payments", Sync: model.SyncPolicy{Mode: model.OnApproval}}, nil},
		"deletions that follow": {&commands.SetSync{Slot: "payments", Sync: model.SyncPolicy{Mode: model.OnApproval, Deletions: 60}},
			[]string{model.ActKeyDestroy}},
		"deletions confirmed":        {&commands.ConfirmDeletions{Slot: "payments", Keys: []string{"key-1"}}, []string{model.ActKeyDestroy}},
		"a deleted key that is kept": {&commands.KeepKeys{Slot: "payments", Keys: []string{"key-1"}}, nil},
		"keys by hand":               {&commands.SetSync{Slot: "payments", Sync: model.SyncPolicy{Mode: model.ByHand}}, nil},
		"a release": {&commands.ReleaseKeys{Slot: "payments", Keys: []string{"key-1"}, Nodes: []string{"node2"}},
			[]string{model.ActSyncRelease, model.ActSyncBuild}},
		"a key that comes back": {&commands.RestoreKeys{Slot: "payments", Node: "node2", Keys: []string{"key-1"}},
			[]string{model.ActSyncRelease, model.ActSyncBuild}},
		"a copy removed": {&commands.BeginAct{ID: "a", Act: model.ActKeyRemoveHere, Object: "slot/payments", Permission: model.MayManageKeys},
			[]string{model.ActKeyDestroy}},
		"an invitation":             {&commands.AddInvite{Hash: testInvite(11)}, []string{"trust.set"}},
		"an application unchanged":  {app(func(*model.App) {}), nil},
		"only its order":            {app(func(a *model.App) { a.After = nil }), nil},
		"a new application":         {app(func(a *model.App) { a.Name = "spy" }), []string{model.ActSlotSetMode}},
		"codes for another user":    {app(func(a *model.App) { a.Delivery.Owner = "mallory" }), []string{model.ActSlotSetMode}},
		"codes on all nodes":        {app(func(a *model.App) { a.Nodes = nil }), []string{model.ActSlotSetMode}},
		"codes for another program": {app(func(a *model.App) { a.Restart.Target = "spy.service" }), []string{model.ActSlotSetMode}},
		"people's codes no more":    {app(func(a *model.App) { a.Delivery.Manual = false }), nil},
	} {
		var got []string
		for _, p := range policiesOn(s, c.cmd, model.Meta{Actor: anna, Node: "node1"}) {
			got = append(got, p.Act)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %v", name, got)
		}
	}
}

// Who gets a code is decided by a security officer; a crypto officer has the rest of an application.
func TestWhoHandsOutCodes(t *testing.T) {
	s := ruled(t, step{"node1", console, &commands.PutAccount{Name: "cora", Hash: testHash, Roles: []model.RoleGrant{{Role: model.CryptoOfficer}}, New: true}})
	s.Policies = nil
	cora := as("cora")
	give := func(name string, d model.Delivery) commands.Command {
		return &commands.PutApp{App: model.App{Name: name, Slots: []string{"payments"},
			Restart: model.Restart{Kind: model.RestartCommand, Target: "it"}, Delivery: d}}
	}
	wantCode(t, errOf(try(t, s, step{"node1", cora, give("spy", model.Delivery{Kind: model.DeliverFile, Owner: "1000", Manual: true})})), model.Denied)
	wantCode(t, errOf(try(t, s, step{"node1", cora, give("spy", model.Delivery{Kind: model.DeliverFile})})), model.Denied)
	wantCode(t, errOf(try(t, s, step{"node1", cora, give("spy", model.Delivery{Kind: model.DeliverStdin})})), model.Denied)
	s = play(t, s, step{"node1", cora, give("web", model.Delivery{})})
	wantCode(t, errOf(try(t, s, step{"node1", cora, give("web", model.Delivery{Kind: model.DeliverFile})})), model.Denied)
	s = play(t, s, step{"node1", anna, give("web", model.Delivery{Kind: model.DeliverFile})},
		step{"node1", cora, give("web", model.Delivery{Kind: model.DeliverFile})})
	play(t, s, step{"node1", cora, give("web", model.Delivery{})})
	kept := s.Apps["ejbca"] // the order is a crypto officer's
	kept.After, kept.Runs = nil, nil
	play(t, s, step{"node1", cora, &commands.PutApp{App: kept}})
}

func errOf(_ *state.State, err error) error { return err }

// An approval is of all of an act, also of what the audit trail has no room for.
func TestApprovalOfALongAct(t *testing.T) {
	act := func(id, digit string) *commands.BeginAct {
		a := destroyKey(id, "ca-2026")
		a.Digest = strings.Repeat(digit, 64)
		return a
	}
	s := play(t, new(state.State), append(history(), asks("b", "node1", anna, act("act-7", "a")), approves("vera", "b", "node1", anna, act("act-7", "a")))...)
	_, err := try(t, s, step{"node1", anna, act("act-8", "b")})
	wantCode(t, err, model.NeedsApproval)
	play(t, s, step{"node1", anna, act("act-8", "a")})
	bad := act("act-9", "a")
	bad.Digest = "short"
	wantCode(t, bad.Validate(), model.Invalid)
}

// What somebody may not do, they cannot have approved either.
func TestRequestsTakeTheRight(t *testing.T) {
	s := ruled(t)
	s.Policies = cow.With(s.Policies, "app.put", model.Policy{Act: "app.put", Needs: 1, Role: model.Auditor})
	s = unruled(t, s, person("cora", model.RoleGrant{Role: model.CryptoOfficer}))
	for name, st := range map[string]step{
		"another's certificate": asks("b", "node1", as("zoe"), &commands.AddCertificate{Name: "vera", Certificate: testCertificate(7)}),
		"codes": asks("b", "node1", as("cora"),
			&commands.PutApp{App: model.App{Name: "spy", Restart: model.Restart{Kind: model.RestartNone}, Delivery: model.Delivery{Kind: model.DeliverFile}}}),
	} {
		if _, err := try(t, s, st); !isCode(err, model.Denied) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// Whoever asks does not approve, so who could ask counts as one less.
func TestCouldApprove(t *testing.T) {
	s := ruled(t) // vera and heidi are auditors and away is a disabled one; anna and sofie are security officers
	for role, want := range map[string]int{model.Auditor: 2, model.SecurityOfficer: 1} {
		if n := s.CouldApprove(model.Policy{Needs: 1, Role: role}); n != want {
			t.Errorf("%s: %d could approve, want %d", role, n, want)
		}
	}
	s = play(t, s, step{"node1", console, &commands.PutAccount{Name: "heidi", Roles: []model.RoleGrant{{Role: model.Auditor}, {Role: model.CryptoOfficer}}}})
	if n := s.CouldApprove(model.Policy{Needs: 1, Role: model.Auditor}); n != 1 {
		t.Errorf("where one of two auditors also asks, %d could approve", n)
	}
}
