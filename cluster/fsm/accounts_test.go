package fsm

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// Nobody changes their own rights, and a security officer is always left.
func TestAccountRules(t *testing.T) {
	officer := []model.RoleGrant{{Role: model.SecurityOfficer}}
	one := play(t, new(state.State), append(history(), person("dora"))...)
	one.Policies = nil // they are another matter: see TestOnePersonIsNotTwo
	two := play(t, one, person("berta", officer...))
	asleep := playApproved(t, two, step{"node1", anna, &commands.PutAccount{Name: "berta", Roles: officer, Disabled: true}})
	for name, c := range map[string]struct {
		base *state.State
		step
		want model.Code // 0: it is done
	}{
		"own role more": {two,
			step{"node1", anna, &commands.PutAccount{Name: "anna", Roles: append(slices.Clone(everyRole), model.RoleGrant{Role: model.Auditor})}}, model.Conflict},
		"own role less": {two, step{"node1", anna, &commands.PutAccount{Name: "anna", Roles: everyRole[:1]}}, model.Conflict},
		"own slots": {two,
			step{"node1", anna, &commands.PutAccount{Name: "anna",
				Roles: []model.RoleGrant{everyRole[0], {Role: model.CryptoOfficer, Slots: []string{"payments"}}}}}, model.Conflict},
		"own account disabled":                    {two, step{"node1", anna, &commands.PutAccount{Name: "anna", Roles: everyRole, Disabled: true}}, model.Conflict},
		"own account removed":                     {two, step{"node1", anna, &commands.RemoveAccount{Name: "anna"}}, model.Conflict},
		"own password reset":                      {two, step{"node1", anna, &commands.ResetPassword{Name: "anna", Hash: testHash}}, model.Conflict},
		"own full name":                           {two, step{"node1", anna, &commands.PutAccount{Name: "anna", FullName: "A. Andersson", Roles: everyRole}}, 0},
		"another's role":                          {two, step{"node1", anna, &commands.PutAccount{Name: "dora", Roles: paymentsOnly}}, 0},
		"another's password":                      {two, step{"node1", anna, &commands.ResetPassword{Name: "dora", Hash: testHash}}, 0},
		"one officer of two removed":              {two, step{"node1", anna, &commands.RemoveAccount{Name: "berta"}}, model.NeedsApproval},
		"one officer of two removed at a console": {two, step{"node1", console, &commands.RemoveAccount{Name: "berta"}}, 0},
		"last officer removed at a console":       {one, step{"node1", console, &commands.RemoveAccount{Name: "anna"}}, model.Conflict},
		"last officer disabled":                   {one, step{"node1", console, &commands.PutAccount{Name: "anna", Roles: everyRole, Disabled: true}}, model.Conflict},
		"last officer's role taken":               {one, step{"node1", console, &commands.PutAccount{Name: "anna", Roles: everyRole[1:]}}, model.Conflict},
		"last enabled officer removed":            {asleep, step{"node1", console, &commands.RemoveAccount{Name: "anna"}}, model.Conflict},
		"disabled officer removed":                {asleep, step{"node1", console, &commands.RemoveAccount{Name: "berta"}}, 0},
		"role for a slot that is not there": {two,
			step{"node1", anna, &commands.PutAccount{Name: "dora", Roles: []model.RoleGrant{{Role: model.CryptoUser, Slots: []string{"payments", "tls"}}}}},
			model.NotFound},
		"password of nobody reset":      {two, step{"node1", anna, &commands.ResetPassword{Name: "zoe", Hash: testHash}}, model.NotFound},
		"password by the console's own": {two, step{"node1", console, &commands.SetPassword{Hash: testHash}}, model.Denied},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := try(t, c.base, c.step)
			if c.want == 0 && err != nil {
				t.Error(err)
			}
			if c.want != 0 {
				wantCode(t, err, c.want)
			}
		})
	}
}

// What an account may do hangs on its state: disabled nothing, with a temporary password only to choose
// another, and with a role for one slot nothing on others.
func TestAuthorizeByState(t *testing.T) {
	s := play(t, new(state.State), append(history(),
		person("co", model.RoleGrant{Role: model.CryptoOfficer, Slots: []string{"payments"}}),
		person("nobody"),
		step{"node1", anna, &commands.PutAccount{Name: "new", Hash: testHash, Roles: everyRole, New: true, Temporary: true}},
		person("gone", everyRole...),
		step{"node1", console, &commands.PutAccount{Name: "gone", Roles: everyRole, Disabled: true}})...)
	for _, c := range []struct {
		who  string
		p    model.Permission
		slot string
		want bool
	}{
		{"co", model.MayActivate, "payments", true},
		{"co", model.MayActivate, "tls", false},
		{"co", model.MayActivate, "", false},
		{"co", model.MayActivate, model.AnySlot, true},
		{"co", model.MayManageApps, "payments", false}, // an application is not about one slot
		{"co", model.MayManageApps, model.AnySlot, false},
		{"co", model.MayView, "", true},
		{"co", model.MayView, "tls", true},
		{"nobody", model.MayView, "", false},
		{"nobody", model.MayKeepAccount, "", true},
		{"new", model.MayView, "", false},
		{"new", model.MayActivate, "payments", false},
		{"new", model.MayKeepAccount, "", true},
		{"gone", model.MayView, "", false},
		{"gone", model.MayKeepAccount, "", false},
	} {
		if err := state.Authorize(s, as(c.who), "node1", c.p, c.slot); (err == nil) != c.want {
			t.Errorf("%s %s for slot %q: %v", c.who, c.p, c.slot, err)
		}
	}
	s = play(t, s, step{"node1", as("new"), &commands.SetPassword{Hash: testHash}})
	if err := state.Authorize(s, as("new"), "node1", model.MayView, ""); err != nil {
		t.Errorf("with a password of their own: %v", err)
	}
	s = play(t, s, step{"node1", console, &commands.ResetPassword{Name: "new", Hash: testHash}})
	wantCode(t, state.Authorize(s, as("new"), "node1", model.MayView, ""), model.Denied)
}

// What people can have a permission for is told to them.
func TestRights(t *testing.T) {
	told := map[model.Permission]bool{}
	for _, r := range model.Rights() {
		told[r.Permission] = true
	}
	for p, g := range model.Permissions {
		if hidden := p == model.MayTellSeat || p == model.MayEndAct; told[p] == hidden && (len(g.Roles) > 0 || g.Everyone) {
			t.Errorf("the list of rights tells of %s: %v", p, told[p])
		}
	}
}

// The slot of a command is decided where it is applied.
func TestCommandsOfOneSlot(t *testing.T) {
	s := play(t, new(state.State), append(history(), person("co", model.RoleGrant{Role: model.CryptoOfficer, Slots: []string{"payments"}}))...)
	s.Policies = nil
	act := func(slot string) commands.Command {
		return &commands.BeginAct{ID: "act-9", Act: "slot.activate", Object: "slot/" + slot, Slot: slot, Permission: model.MayActivate}
	}
	for _, c := range []struct {
		cmd  commands.Command
		want bool
	}{
		{act("payments"), true},
		{act("tls"), false},
		{&commands.BeginAct{ID: "act-9", Act: "module.reload", Object: "module/x", Permission: model.MayManageSlots}, false},
		{&commands.PutSeat{Slot: "payments", Seat: testSeat("100")}, true},
		{&commands.PutSeat{Slot: "tls", Seat: testSeat("101")}, false},
		{&commands.RemoveSeat{Slot: "payments", Node: "node1", GiveUp: true}, true},
		{&commands.RecordPackage{Package: testPackage("pkg-2", "node2")}, true},
	} {
		if _, err := try(t, s, step{"node1", as("co"), c.cmd}); (err == nil || model.LossID(err) != "") != c.want {
			t.Errorf("%s %+v: %v", c.cmd.Kind(), c.cmd, err)
		}
	}
}

// A role for a slot ends with the slot: it must not become one for every slot, nor for a later slot of
// the same label.
func TestRolesEndWithTheSlot(t *testing.T) {
	s := play(t, new(state.State), history()...)
	s = unruled(t, s, step{"node1", anna, &commands.PutSeat{Slot: "tls", Seat: testSeat("101")}},
		person("both", model.RoleGrant{Role: model.CryptoUser, Slots: []string{"payments", "tls"}}),
		step{"node1", anna, &commands.RemoveSeat{Slot: "payments", Node: "node1", GiveUp: true}},
		step{"node1", anna, &commands.RemoveNode{Node: "node2", GiveUp: true}})
	if _, ok := s.Slots["payments"]; ok {
		t.Fatal("the slot is left")
	}
	if !state.IsOfficerOf(s.Accounts["otto"].Roles, "payments") {
		t.Error("the role has ended before the slot is forgotten")
	}
	s = unruled(t, s, step{"node1", anna, &commands.ForgetSlot{Slot: "payments"}})
	if got := s.Accounts["otto"].Roles; len(got) != 1 || got[0].Role != model.Auditor {
		t.Errorf("otto has %v", got)
	}
	if got := s.Accounts["both"].Roles; len(got) != 1 || !slices.Equal(got[0].Slots, []string{"tls"}) {
		t.Errorf("both has %v", got)
	}
}
