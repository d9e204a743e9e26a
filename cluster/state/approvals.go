package state

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// AskedBy tells whether the actor at node acts for whoever asked for an approval. At a console that is the node: names there are
// chosen by whoever is root. A person also acts for their API tokens; a token acts only for itself.
func (s *State) AskedBy(a model.Approval, actor model.Actor, node string) bool {
	if a.Asker.Kind != actor.Kind {
		return false
	}
	if actor.Kind == model.ByConsole {
		return a.Node == node
	}
	return actor.SpeaksFor(a.Asker) && s.Accounts[actor.Name].Created.Equal(a.Since)
}

// WaitingApproval finds the approval of exactly this act that is still good.
func (s *State) WaitingApproval(hash string, m model.Meta) (model.Approval, bool) {
	for _, id := range cow.SortedKeys(s.Approvals) {
		a := s.Approvals[id]
		if a.Hash == hash && a.StateAt(m.Time) == model.ApprovalWaiting && s.AskedBy(a, m.Actor, m.Node) {
			return a, true
		}
	}
	return model.Approval{}, false
}

// ActUsing returns the value of Approval.Running for a command that uses an approval.
func (s *State) ActUsing(cmd commands.Command) string {
	if s.Replays(earlier.RefusedActsSpendApprovals) {
		return ""
	}
	if act, begins := cmd.(*commands.BeginAct); begins {
		return act.ID
	}
	return ""
}

// OriginsOf returns the labels of the current origins of a request's keys. Approval.From has the origins at the time of the request.
func (s *State) OriginsOf(a model.Approval) []string {
	return SlotLabels(s.OriginsOfCommand(commands.Requested(a)))
}

// Inherited returns the slot of a request with the uses and accounts that it would take over from the origin of the keys, if any.
func (s *State) Inherited(a model.Approval) model.Slot {
	return s.WithInheritedGuards(s.Slots[a.Slot], s.OriginsOfCommand(commands.Requested(a)))
}

// ReplacedRequest returns the ID of the outdated request that the request id has replaced. That is the request for the same command which
// was withdrawn at the moment when this one was created.
func ReplacedRequest(s *State, id string) (earlier string, found bool) {
	a := s.Approvals[id]
	for _, other := range s.Approvals {
		if other.Hash == a.Hash && other.State == model.ApprovalWithdrawn && other.Ended.Equal(a.Created) {
			return other.ID, true
		}
	}
	return "", false
}

// FindOpenRequest finds an approval that still waits.
func (s *State) FindOpenRequest(id string, m model.Meta) (model.Approval, error) {
	a, ok := s.Approvals[id]
	if !ok {
		return a, model.Refuse("no-request", model.Clip(id))
	}
	switch state := a.StateAt(m.Time); state {
	case model.ApprovalWaiting:
		return a, nil
	case model.ApprovalExpired:
		return a, model.Refuse("request-expired", id)
	default:
		return a, model.Refuse("request-ended", id, state)
	}
}

// MetaOfRequest is the Meta with which a request would be carried out. Its time is that of the last audit entry: after a vote, that of the
// vote.
func (s *State) MetaOfRequest(a model.Approval) model.Meta {
	m := model.Meta{Time: a.Created, Node: a.Node, Actor: a.Asker}
	if len(s.Audit) > 0 {
		m.Time = s.LastTime()
	}
	return m
}
