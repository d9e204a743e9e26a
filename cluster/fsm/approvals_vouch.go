package fsm

import (
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// A node vouches for the users logged in on it, so their votes and requests are only as trustworthy as the node.

// VoteCounts reports whether a vote counts now for an approval, under one of the policies that ask for it.
func VoteCounts(s *state.State, a model.Approval, v model.Vote) bool {
	for _, p := range policiesOfRequest(s, a) {
		if s.VoteCounts(v, a, p) {
			return true
		}
	}
	return false
}

// withdrawNodeRequests ends the requests that were made on a node that is no longer a member.
func withdrawNodeRequests(s *state.State, node string, m model.Meta) {
	if s.Replays(earlier.VotesOutliveNodes) {
		return
	}
	for _, id := range cow.SortedKeys(s.Approvals) {
		if a := s.Approvals[id]; a.Node == node && a.StateAt(m.Time) == model.ApprovalWaiting {
			endApproval(s, a, m, model.ApprovalWithdrawn, "it was asked for on node "+node+", which was removed")
		}
	}
}
