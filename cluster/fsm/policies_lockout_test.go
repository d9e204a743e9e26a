package fsm

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// sofie, one of two security officers, has lost her password.
var resetSofie = &commands.ResetPassword{Name: "sofie", Hash: testHash}

func TestOneOfTwoOfficersCannotReplaceTheOther(t *testing.T) {
	s := staffed(t, step{"node1", anna, commands.AdoptSet(twoPerson, "")})
	if !s.LastApprover("sofie") {
		t.Error("the set could do without sofie")
	}

	third := &commands.PutAccount{Name: "sven", Hash: testHash, Roles: []model.RoleGrant{{Role: model.SecurityOfficer}}, New: true}
	for _, cmd := range []commands.Command{resetSofie, third, state.LeaveSet(twoPerson, s, "")} {
		for _, who := range []model.Actor{anna, console} {
			if _, err := try(t, s, step{"node1", who, cmd}); !isCode(err, model.NeedsApproval) {
				t.Errorf("%s by %s: %v", cmd.Kind(), who, err)
			}
		}

		voted := play(t, s, asks("root", "node1", console, cmd), approves("anna", "root", "node1", console, cmd))
		if a := voted.Approvals["root"]; a.State != model.ApprovalWaiting {
			t.Errorf("%s by root, approved by anna, is %s", cmd.Kind(), a.State)
		}
	}

	if err := CheckRestorers(s, []string{"anna"}); err == nil || !strings.Contains(err.Error(), "add sofie") {
		t.Errorf("a restore by anna alone: %v", err)
	}
}

// sofie can still approve if she logs in with a passkey or a certificate.
func TestThirdOfficerLetsAPasswordBeReset(t *testing.T) {
	s := staffed(t, step{"node1", anna, commands.AdoptSet(twoPerson, "")})
	third := &commands.PutAccount{Name: "sven", Hash: testHash, Roles: []model.RoleGrant{{Role: model.SecurityOfficer}}, New: true, Temporary: true}
	s = play(t, s, withSofie("third", third)...)
	if !s.LastApprover("sofie") {
		t.Error("sven counts with a temporary password")
	}

	s = play(t, s, step{"node1", as("sven"), &commands.SetPassword{Hash: testHash}})
	if s.LastApprover("sofie") {
		t.Error("sven does not count")
	}

	s = play(t, s, asks("reset", "node1", anna, resetSofie), approves("sven", "reset", "node1", anna, resetSofie))
	a := s.Approvals["reset"]
	if !s.Accounts["sofie"].MustChange {
		t.Errorf("the request is %s: %s", a.State, a.Result)
	}
}
