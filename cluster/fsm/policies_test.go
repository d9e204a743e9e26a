package fsm

import "testing"

func TestImpossiblePolicyIsRefusedInTheLog(t *testing.T) {
	guarded := func() *State {
		return staffed(t, step{"node1", anna, &SetPolicy{Act: policySet, Needs: 1, Role: SecurityOfficer}})
	}
	impossible := &SetPolicy{Act: keyDestroy, Needs: 5, Role: SecurityOfficer}

	s, err := try(t, guarded(), step{"node1", anna, impossible})
	wantCode(t, err, Conflict)
	if e := s.Audit[len(s.Audit)-1]; e.Act != policySet || e.Actor != anna || e.Result != Refused || e.Reason != "too-few-approvers" {
		t.Errorf("the last entry is %+v", e)
	}
	_, err = try(t, s, asks("p", "node1", anna, impossible))
	wantCode(t, err, Conflict)

	// Older programs refuse it after the last approval, and all nodes must write the same log.
	s, err = try(t, speaking(guarded(), 6), step{"node1", anna, impossible})
	wantCode(t, err, NeedsApproval)
	s = play(t, s, withSofie("p", impossible)...)
	if a := s.Approvals["p"]; a.State != ApprovalFailed || a.Reason != "too-few-approvers" {
		t.Errorf("with an older node, the request is %+v", a)
	}
}
