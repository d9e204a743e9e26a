package fsm

import (
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// An approval is used when its act begins, so that it cannot start a second one. If the node then refuses the act, as for a wrong
// authentication code, nothing was done, and the approval waits again with its votes and its expiry. After a failure it stays used,
// because the HSM may have done a part of the act.

// settleApproval returns the approval of an act that was refused, and makes the use of any other final.
func settleApproval(s *state.State, end *commands.EndAct, m model.Meta) {
	for _, id := range cow.SortedKeys(s.Approvals) {
		a := s.Approvals[id]
		if a.Running != end.ID {
			continue
		}

		_, askedAgain := s.WaitingApproval(a.Hash, model.Meta{Time: m.Time, Actor: a.Asker, Node: a.Node})
		if end.Result != model.Refused || askedAgain {
			spendApproval(s, a)
			continue
		}

		a.State = model.ApprovalWaiting
		a.Ended = time.Time{}
		a.Result = ""
		a.Running = ""
		s.Approvals = cow.With(s.Approvals, id, a)
	}
}

// spendApproval keeps the approval of a running act from being returned.
func spendApproval(s *state.State, a model.Approval) {
	a.Running = ""
	if len(a.Data) > model.MaxApprovalData {
		a.Data = nil
	}
	s.Approvals = cow.With(s.Approvals, a.ID, a)
}
