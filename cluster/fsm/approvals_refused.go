package fsm

import "time"

// An approval is used when its act begins, so that it cannot start a second one. If the node then refuses the act, as for a wrong
// authentication code, nothing was done, and the approval waits again with its votes and its expiry. After a failure it stays used,
// because the HSM may have done a part of the act.

// actUsing returns the value of Approval.Running for a command that uses an approval.
func (s *State) actUsing(cmd Command) string {
	if s.replays(refusedActsSpendApprovals) {
		return ""
	}
	if act, begins := cmd.(*BeginAct); begins {
		return act.ID
	}
	return ""
}

// settleApproval returns the approval of an act that was refused, and makes the use of any other final.
func (s *State) settleApproval(end *EndAct, m Meta) {
	for _, id := range sorted(s.Approvals) {
		a := s.Approvals[id]
		if a.Running != end.ID {
			continue
		}

		_, askedAgain := s.waiting(a.Hash, Meta{Time: m.Time, Actor: a.Asker, Node: a.Node})
		if end.Result != Refused || askedAgain {
			s.spendApproval(a)
			continue
		}

		a.State = ApprovalWaiting
		a.Ended = time.Time{}
		a.Result = ""
		a.Running = ""
		s.Approvals = with(s.Approvals, id, a)
	}
}

// spendApproval keeps the approval of a running act from being returned.
func (s *State) spendApproval(a Approval) {
	a.Running = ""
	if len(a.Data) > maxApprovalData {
		a.Data = nil
	}
	s.Approvals = with(s.Approvals, a.ID, a)
}
