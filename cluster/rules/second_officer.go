package rules

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// Where there are two security officers, one of them cannot take keys alone, even if nobody has set a policy.

// WithSecondOfficer returns the policies on a command, and adds the approval of a security officer if the command needs that and no
// policy asks for it. A policy for another role is not enough, because one officer could have appointed its approvers.
func WithSecondOfficer(policies []model.Policy, s *state.State, r Rules, actor model.Actor) []model.Policy {
	act := actForTwo(s, r, actor)
	if act == "" || !s.HasSecondOfficer() {
		return policies
	}
	if slices.ContainsFunc(policies, func(p model.Policy) bool { return p.Role == model.SecurityOfficer && p.Slot == "" }) {
		return policies
	}
	return append(policies, model.Policy{Act: act, Needs: 1, Role: model.SecurityOfficer})
}

// actForTwo returns the act as which a command needs two security officers, or "".
func actForTwo(s *state.State, r Rules, actor model.Actor) string {
	// Root on a node may change officers, so that one who has left or lost a password cannot block the other.
	if actor.Kind == model.ByAccount && (appointsOfficer(s, r, actor) || leavesOneOfficer(s, r, actor)) {
		return model.ActAccountPut
	}
	return r.forTwo
}

// appointsOfficer reports whether a command makes an account a security officer, or lets its actor log in as another one.
func appointsOfficer(s *state.State, r Rules, actor model.Actor) bool {
	if c := r.Account; c != nil {
		return gainsRole(s.Accounts[c.Name], c.Roles, model.SecurityOfficer)
	}
	if r.opens == nil {
		return false
	}

	name := r.opens(actor)
	return name != actor.Name && s.Accounts[name].Has(model.SecurityOfficer)
}

// leavesOneOfficer reports whether a command ends the office of one of the last two security officers, other than its actor.
func leavesOneOfficer(s *state.State, r Rules, actor model.Actor) bool {
	name := r.removes
	forAllSlots := func(g model.RoleGrant) bool { return g.Role == model.SecurityOfficer && len(g.Slots) == 0 }
	if c := r.Account; c != nil && (c.Disabled || !slices.ContainsFunc(c.Roles, forAllSlots)) {
		name = c.Name
	}
	if name == "" || name == actor.Name {
		return false
	}

	officers := s.Holders(model.SecurityOfficer)
	return len(officers) == 2 && slices.Contains(officers, name)
}
