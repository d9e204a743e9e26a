package fsm

import (
	"errors"
	"fmt"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// withOfficers returns a cluster with a recovery code, a card, a key and no policy. Its security officers are anna and the others.
func withOfficers(t *testing.T, others ...string) *state.State {
	steps := append(founding(), admission("node3", 3)...)
	steps = append(steps,
		step{"node1", anna, testRecoveryCode("one", "")},
		step{"node1", anna, &commands.PutBackupCard{Point: testCard(1), Holder: "Anna"}},
		step{"node1", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("100")}},
		step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Put: []model.Held{exportable("key-1")}, Complete: true}},
		person("vera", model.RoleGrant{Role: model.Auditor}))
	for _, name := range others {
		steps = append(steps, person(name, model.RoleGrant{Role: model.SecurityOfficer}))
	}
	return play(t, new(state.State), steps...)
}

// playApproved is play for steps that may need a second security officer. The other officers approve them.
func playApproved(t testing.TB, s *state.State, steps ...step) *state.State {
	t.Helper()
	for _, st := range steps {
		if _, err := try(t, s, st); !errors.Is(err, model.NeedsApproval) {
			s = play(t, s, st)
			continue
		}

		id := fmt.Sprint("second-", s.Index)
		s = play(t, s, asks(id, st.node, st.actor, st.cmd))
		for _, name := range s.Holders(model.SecurityOfficer) {
			if as(name) != st.actor && s.Approvals[id].State == model.ApprovalWaiting {
				s = play(t, s, step{st.node, as(name), &commands.Approve{ID: id, Hash: s.Approvals[id].Hash}})
			}
		}
		if a := s.Approvals[id]; a.State != model.ApprovalUsed {
			t.Fatalf("%s after its approvals: %s %s", st.cmd.Kind(), a.State, a.Result)
		}
	}
	return s
}

func TestOneOfTwoOfficersTakesNoKeysAlone(t *testing.T) {
	officer := []model.RoleGrant{{Role: model.SecurityOfficer}}
	proved := testRecoveryCode("two", "one")
	proved.Proved = true

	for _, c := range []struct {
		name  string
		actor model.Actor
		cmd   commands.Command
		waits bool
	}{
		{"export", anna, testOpening("payments", "key-1"), true},
		{"export by root", console, testOpening("payments", "key-1"), true},
		{"new recovery code", anna, testRecoveryCode("two", "one"), true},
		{"new recovery code by root", console, testRecoveryCode("two", "one"), true},
		{"new recovery code with the current one", anna, proved, false},
		{"the current recovery code again", anna, testRecoveryCode("one", ""), false},
		{"smart cards", anna, &commands.ProtectBackups{Need: 1, Cards: [][]byte{testCard(1)}, Lock: []byte("lock")}, true},
		{"a further officer", anna, &commands.PutAccount{Name: "cleo", Hash: testHash, Roles: officer, New: true}, true},
		{"a promotion", anna, &commands.PutAccount{Name: "vera", Roles: officer}, true},
		{"the other's password", anna, &commands.ResetPassword{Name: "bert", Hash: testHash}, true},
		{"disabling the other", anna, &commands.PutAccount{Name: "bert", Roles: officer, Disabled: true}, true},
		{"demoting the other", anna, &commands.PutAccount{Name: "bert"}, true},
		{"removing the other", anna, &commands.RemoveAccount{Name: "bert"}, true},
		{"root disables the other", console, &commands.PutAccount{Name: "bert", Roles: officer, Disabled: true}, false},
		{"another account", anna, &commands.RemoveAccount{Name: "vera"}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := try(t, withOfficers(t, "bert"), step{"node1", c.actor, c.cmd})
			if errors.Is(err, model.NeedsApproval) != c.waits || (err != nil && !c.waits) {
				t.Errorf("got %v, want a wait for approval: %t", err, c.waits)
			}
		})
	}
}

func TestSecondOfficerApprovesWithoutAPolicy(t *testing.T) {
	replace := testRecoveryCode("two", "one")
	s := play(t, withOfficers(t, "bert"), asks("request-1", "node1", anna, replace), approves("bert", "request-1", "node1", anna, replace))
	if s.Backup.Code.Digest() != digest(replace) {
		t.Error("the approved recovery code has not taken effect")
	}
}

func TestPolicyForAnotherRoleDoesNotReplaceTheSecondOfficer(t *testing.T) {
	open := testOpening("payments", "key-1")
	s := play(t, withOfficers(t, "bert"), step{"node1", anna, &commands.SetPolicy{Act: model.ActExportOpen, Needs: 1, Role: model.Auditor}},
		asks("request-1", "node1", anna, open), approves("vera", "request-1", "node1", anna, open))
	if len(s.Exports) > 0 {
		t.Error("an auditor's approval has opened the export")
	}

	if s = play(t, s, approves("bert", "request-1", "node1", anna, open)); len(s.Exports) != 1 {
		t.Error("both approvals have not opened the export")
	}
}

func TestWhereOneOfficerActsAlone(t *testing.T) {
	replace := step{"node1", anna, testRecoveryCode("two", "one")}
	play(t, withOfficers(t), replace)
	play(t, withOfficers(t, "bert", "cleo"), step{"node1", anna, &commands.RemoveAccount{Name: "cleo"}})

	upgrading := *withOfficers(t, "bert")
	older := upgrading.Nodes["node3"]
	older.Protocol = 7
	upgrading.Nodes = cow.With(upgrading.Nodes, older.Name, older)
	play(t, &upgrading, replace)
}
