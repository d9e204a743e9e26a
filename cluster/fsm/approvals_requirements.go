package fsm

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
)

// This file describes required approvals for display. Nothing here is used for authorization.

// A Requirement is one reason why a request needs approval, and how far it is met.
type Requirement struct {
	Act     string `json:"act"`               // the kind of action that the policy is about
	Officer bool   `json:"officer,omitempty"` // no policy asks for it: only security officers may widen access in this way
	Role    string `json:"role"`              // the role that approvers must have
	Signed  bool   `json:"signed,omitempty"`  // whether approvals must be signed with passkeys
	Has     int    `json:"has"`               // the number of approvals that count
	Needs   int    `json:"needs"`             // the number of approvals required

	Slot string `json:"slot,omitempty"` // the slot whose own policy it is; only its own officers approve
}

// Requirements returns everything that a request has to satisfy now.
func (s *State) Requirements(a Approval) (list []Requirement) {
	for _, p := range s.rules(a) {
		needs := a.needs(p)
		list = append(list, Requirement{Act: p.Act, Officer: p.Slot == "" && p != s.Policies[p.Act], Role: p.Role, Slot: p.Slot,
			Signed: p.Signed, Has: needs - s.missing(a, []Policy{p}), Needs: needs})
	}
	return list
}

// NeedsApproval reports whether others would have to approve a command of an actor at a node. Unlike CoveredAct, it includes what
// the command amounts to.
func (s *State) NeedsApproval(cmd Command, actor Actor, node string, now time.Time) bool {
	return actor.Kind != ByNode && len(s.policiesOn(cmd, Meta{Time: now, Node: node, Actor: actor})) > 0
}

// BarredChanges returns the accounts that a request would give a role for a slot, but that the slot does not admit. AccessChanges leaves
// these accounts out, although they can be the reason why the request needs approval.
func (s *State) BarredChanges(a Approval) []access.Change {
	cmd := a.Asks()
	if cmd == nil {
		return nil
	}
	return slices.DeleteFunc(s.addedAccess(cmd, s.asking(a)), func(c access.Change) bool { return !c.Barred })
}

// OriginsOf returns the labels of the current origins of a request's keys. Approval.From has the origins at the time of the request.
func (s *State) OriginsOf(a Approval) []string { return labels(s.originsOf(a.Asks())) }

// Inherited returns the slot of a request with the uses and accounts that it would take over from the origin of the keys, if any.
func (s *State) Inherited(a Approval) Slot {
	return s.withInheritedGuards(s.Slots[a.Slot], s.originsOf(a.Asks()))
}

// NowIn returns the label of the slot that now has t, a removed token of the slot left, or "". Serial numbers are not unique, so a token
// on another node or module counts only if it has brought keys of left.
func (s *State) NowIn(left Slot, t FormerToken) string {
	for _, label := range sorted(s.Slots) {
		for node, seat := range s.Slots[label].Seats {
			if t.Serial != "" && seat.Serial == t.Serial && ((node == t.Node && seat.Module == t.Module) || slices.Contains(seat.From.Items(), left.ID())) {
				return label
			}
		}
	}
	return ""
}
