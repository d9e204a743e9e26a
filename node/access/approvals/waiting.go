package approvals

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// WaitingOnKey returns the waiting requests that name a key of a slot.
func WaitingOnKey(s *state.State, slot, fingerprint string, now time.Time) []model.Approval {
	return waiting(s, now, func(a model.Approval) bool {
		return slices.Contains(rules.KeysOfRequest(a), fingerprint) && slices.Contains(rules.SlotsOfRequest(s, a), slot)
	})
}

// WaitingOnClient returns the waiting requests about a client.
func WaitingOnClient(s *state.State, name string, now time.Time) []model.Approval {
	return waiting(s, now, func(a model.Approval) bool { return a.Object == "signing-client/"+name })
}

// WaitingOnRemoval returns the waiting requests to remove a node.
func WaitingOnRemoval(s *state.State, node string, now time.Time) []model.Approval {
	return waiting(s, now, func(a model.Approval) bool { return a.Act == "node.remove" && a.Object == "node/"+node })
}

func waiting(s *state.State, now time.Time, which func(model.Approval) bool) (list []model.Approval) {
	for _, id := range cow.SortedKeys(s.Approvals) {
		if a := s.Approvals[id]; a.StateAt(now) == model.ApprovalWaiting && which(a) {
			list = append(list, a)
		}
	}
	return list
}
