package approvals

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// stateFor returns the state from which a request is described to an actor, and false if the actor may not see the request. s is the actor's
// view of the state. An approver sees the whole request, even if it names a hidden slot: nobody can approve what they cannot read. A person
// who has approved a request that belongs to no slot can also see it afterwards.
func stateFor(s *state.State, a model.Approval, actor model.Actor, now time.Time) (*state.State, bool) {
	if _, shown := s.Approvals[a.ID]; shown {
		return s, true
	}
	voted := slices.ContainsFunc(a.Votes, func(v model.Vote) bool { return v.Account == actor.Name })
	return s.Whole(), (a.Slot == "" && voted && actor.Token == "") || (a.StateAt(now) == model.ApprovalWaiting && fsm.MayDecide(s.Whole(), a, actor) == nil)
}

// requirements returns what a request has to satisfy, without the labels of the slots that the view s hides.
func requirements(s *state.State, a model.Approval) []model.Requirement {
	list := fsm.Requirements(s.Whole(), a)
	for i, r := range list {
		if s.Hidden().Slot(r.Slot) {
			list[i].Slot = access.Concealed
		}
	}
	return list
}

// Conceal is for access.Filter. A View is made for one caller, and has only what they may see.
func (v View) Conceal(access.Hidden) (View, bool) { return v, true }
