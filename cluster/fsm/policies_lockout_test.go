package fsm

import (
	"strings"
	"testing"
)

// sofie, one of two security officers, has lost her password.
var resetSofie = &ResetPassword{Name: "sofie", Hash: testHash}

func TestOneOfTwoOfficersCannotReplaceTheOther(t *testing.T) {
	s := staffed(t, step{"node1", anna, twoPerson.Adopt("")})
	if !s.LastApprover("sofie") {
		t.Error("the set could do without sofie")
	}

	third := &PutAccount{Name: "sven", Hash: testHash, Roles: []RoleGrant{{Role: SecurityOfficer}}, New: true}
	for _, cmd := range []Command{resetSofie, third, twoPerson.Leave(s, "")} {
		for _, who := range []Actor{anna, console} {
			if _, err := try(t, s, step{"node1", who, cmd}); !isCode(err, NeedsApproval) {
				t.Errorf("%s by %s: %v", cmd.Kind(), who, err)
			}
		}

		voted := play(t, s, asks("root", "node1", console, cmd), approves("anna", "root", "node1", console, cmd))
		if a := voted.Approvals["root"]; a.State != ApprovalWaiting {
			t.Errorf("%s by root, approved by anna, is %s", cmd.Kind(), a.State)
		}
	}

	if err := s.CheckRestorers([]string{"anna"}); err == nil || !strings.Contains(err.Error(), "add sofie") {
		t.Errorf("a restore by anna alone: %v", err)
	}
}

// sofie can still approve if she logs in with a passkey or a certificate.
func TestThirdOfficerLetsAPasswordBeReset(t *testing.T) {
	s := staffed(t, step{"node1", anna, twoPerson.Adopt("")})
	third := &PutAccount{Name: "sven", Hash: testHash, Roles: []RoleGrant{{Role: SecurityOfficer}}, New: true, Temporary: true}
	s = play(t, s, withSofie("third", third)...)
	if !s.LastApprover("sofie") {
		t.Error("sven counts with a temporary password")
	}

	s = play(t, s, step{"node1", as("sven"), &SetPassword{Hash: testHash}})
	if s.LastApprover("sofie") {
		t.Error("sven does not count")
	}

	s = play(t, s, asks("reset", "node1", anna, resetSofie), approves("sven", "reset", "node1", anna, resetSofie))
	a := s.Approvals["reset"]
	if !s.Accounts["sofie"].MustChange {
		t.Errorf("the request is %s: %s", a.State, a.Result)
	}
}
