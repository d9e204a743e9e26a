package approvals

import (
	"time"

	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// WaitingOnNode returns the requests for an act on a node that can still be approved or run.
func WaitingOnNode(s *state.State, act, node string, now time.Time) []model.Approval {
	return waiting(s, now, func(a model.Approval) bool {
		return a.Act == act && a.Node == node && !fsm.RequestOutdated(s.Whole(), a)
	})
}

// HasApprovals reports whether a waiting request needs no further approval.
func HasApprovals(s *state.State, a model.Approval) bool {
	has, needs := fsm.Votes(s.Whole(), a)
	return has >= needs
}
