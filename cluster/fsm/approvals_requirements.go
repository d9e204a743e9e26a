package fsm

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// This file describes required approvals for display. Nothing here is used for authorization.

// Requirements returns everything that a request has to satisfy now.
func Requirements(s *state.State, a model.Approval) (list []model.Requirement) {
	for _, p := range policiesOfRequest(s, a) {
		needs := a.Needs(p)
		officer := p.Slot == "" && p != s.Policies[p.Act] && p.Act != model.ActTokenRequest
		list = append(list, model.Requirement{Act: p.Act, Officer: officer, Role: p.Role, Slot: p.Slot,
			Signed: p.Signed, Has: needs - s.MissingVotes(a, []model.Policy{p}), Needs: needs})
	}
	return list
}

// NeedsApproval reports whether others would have to approve a command of an actor at a node. Unlike CoveredAct, it includes what
// the command amounts to.
func NeedsApproval(s *state.State, cmd commands.Command, actor model.Actor, node string, now time.Time) bool {
	return actor.Kind != model.ByNode && len(policiesOn(s, cmd, model.Meta{Time: now, Node: node, Actor: actor})) > 0
}

// BarredChanges returns the accounts that a request would give a role for a slot, but that the slot does not admit. AccessChanges leaves
// these accounts out, although they can be the reason why the request needs approval.
func BarredChanges(s *state.State, a model.Approval) []access.Change {
	cmd := commands.Requested(a)
	if cmd == nil {
		return nil
	}
	return slices.DeleteFunc(addedAccess(s, cmd, s.MetaOfRequest(a)), func(c access.Change) bool { return !c.Barred })
}
