package fsm

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestImpossiblePolicyIsRefusedInTheLog(t *testing.T) {
	guarded := func() *state.State {
		return staffed(t, step{"node1", anna, &commands.SetPolicy{Act: model.ActPolicySet, Needs: 1, Role: model.SecurityOfficer}})
	}
	impossible := &commands.SetPolicy{Act: model.ActKeyDestroy, Needs: 5, Role: model.SecurityOfficer}

	s, err := try(t, guarded(), step{"node1", anna, impossible})
	wantCode(t, err, model.Conflict)
	if e := s.Audit[len(s.Audit)-1]; e.Act != model.ActPolicySet || e.Actor != anna || e.Result != model.Refused || e.Reason != "too-few-approvers" {
		t.Errorf("the last entry is %+v", e)
	}
	_, err = try(t, s, asks("p", "node1", anna, impossible))
	wantCode(t, err, model.Conflict)

	// Older programs refuse it after the last approval, and all nodes must write the same log.
	s, err = try(t, speaking(guarded(), 6), step{"node1", anna, impossible})
	wantCode(t, err, model.NeedsApproval)
	s = play(t, s, withSofie("p", impossible)...)
	if a := s.Approvals["p"]; a.State != model.ApprovalFailed || a.Reason != "too-few-approvers" {
		t.Errorf("with an older node, the request is %+v", a)
	}
}
