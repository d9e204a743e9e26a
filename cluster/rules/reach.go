package rules

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// MakesApprover tells whether a command gives a role to an account, or lets its actor log in to one that has it.
// One person could then approve what they asked for, as somebody else.
func MakesApprover(s *state.State, r Rules, actor model.Actor, role string) bool {
	if c := r.Account; c != nil {
		old := s.Accounts[c.Name]
		return (model.Account{Roles: c.Roles}).Has(role) && (c.New || (old.Disabled && !c.Disabled) || gainsRole(old, c.Roles, role))
	}
	return r.opens != nil && s.Accounts[r.opens(actor)].Has(role)
}

// makesOfficer is MakesApprover for the own officers of a slot.
func makesOfficer(s *state.State, r Rules, actor model.Actor, label string) bool {
	if c := r.Account; c != nil {
		old := s.Accounts[c.Name]
		returns := (old.Disabled && !c.Disabled) || liftsGroup(old, c.Roles, model.CryptoOfficer)
		return state.IsOfficerOf(c.Roles, label) && (returns || !state.IsOfficerOf(old.Roles, label))
	}
	return r.opens != nil && state.IsOfficerOf(s.Accounts[r.opens(actor)].Roles, label)
}

// JoinsApprovers reports whether a change of an account makes its owner an approver.
func JoinsApprovers(s *state.State, c *commands.PutAccount, actor model.Actor) bool {
	for _, p := range s.AllPolicies() {
		if (p.Slot == "" && MakesApprover(s, putAccountRules(c), actor, p.Role)) || (p.Slot != "" && makesOfficer(s, putAccountRules(c), actor, p.Slot)) {
			return true
		}
	}
	return false
}

// MakesRequester reports whether a command lets somebody who approves under p act as another officer. They could then ask in that name, and
// approve in their own. Enabling an account gives nobody its password.
func MakesRequester(s *state.State, r Rules, actor model.Actor, p model.Policy) bool {
	if s.Replays(earlier.ApproversMayCreateRequesters) {
		return false
	}
	if actor.Kind != model.ByAccount || !s.Accounts[actor.Name].Has(p.Role) {
		return false
	}
	return slices.ContainsFunc(model.OfficerRoles, func(role string) bool {
		if c := r.Account; c != nil {
			return (model.Account{Roles: c.Roles}).Has(role) && WidensRole(s.Accounts[c.Name], c.Roles, role)
		}
		return MakesApprover(s, r, actor, role)
	})
}

// WidensRole tells whether an account would have a role where it has not had it.
func WidensRole(old model.Account, roles []model.RoleGrant, role string) bool {
	reach := func(list []model.RoleGrant) (all bool, slots []string) {
		for _, r := range list {
			if r.Role == role {
				return len(r.Slots) == 0, r.Slots
			}
		}
		return false, nil
	}
	hadAll, had := reach(old.Roles)
	all, slots := reach(roles)
	return !hadAll && (all || slices.ContainsFunc(slots, func(l string) bool { return !slices.Contains(had, l) }))
}

// Evades reports whether a command could get around the policy p of a slot. That is so if the command:
//   - brings keys of the slot into another slot,
//   - removes the slot's last token, or forgets the removed slot,
//   - changes the policy itself,
//   - adds a passkey to an officer of the slot, while approvals must be signed,
//   - makes somebody an officer of the slot, or lets its actor log in as one, or
//   - lets an officer of the slot ask in another name, and then approve in their own.
func Evades(s *state.State, cmd commands.Command, r Rules, m model.Meta, p model.Policy) bool {
	slot := s.Labeled(p.Slot)
	if act, begins := cmd.(*commands.BeginAct); begins && act.Slot != p.Slot {
		return slices.Contains(state.OriginsOfAct(act, s), slot.ID())
	}
	ends := len(slot.Seats) == 1 && r.Removes.Removal(s, p.Slot, m) != nil // the slot loses its last token, so its officers can then be removed
	if commands.ActName(cmd) == commands.ActSlotForget && !s.IsCurrent(slot) {
		ends = slices.Contains(r.Slots, p.Slot)
	}
	officer := func(account string) bool { return state.IsOfficerOf(s.Accounts[account].Roles, p.Slot) }
	return ends || (r.Slot == p.Slot && slices.Contains(r.OwnPolicies, p.Act)) || (p.Signed && officer(r.Passkey)) ||
		makesOfficer(s, r, m.Actor, p.Slot) || (officer(m.Actor.Name) && MakesRequester(s, r, m.Actor, p))
}
