package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// This file says who can satisfy a policy, and keeps enough of those people.

// Approvers are the accounts that could approve under p now.
func (s *State) Approvers(p model.Policy) []string {
	names := s.Holders(p.Role)
	if p.Slot != "" {
		names = s.OfficersOf(p.Slot)
	}
	return slices.DeleteFunc(names, func(name string) bool {
		a := s.Accounts[name]
		return (p.Signed || a.IsCompany()) && !a.CanSignApprovals()
	})
}

// IsApproverRole reports whether some policy requires approval by the role.
func (s *State) IsApproverRole(role string) bool {
	for _, p := range s.Policies {
		if p.Role == role {
			return true
		}
	}
	return false
}

// Holders are the accounts that could use a role now, in order. One that has it for some slots does not
// count: no policy can be changed with it.
func (s *State) Holders(role string) []string {
	return slices.DeleteFunc(cow.SortedKeys(s.Accounts), func(name string) bool {
		a := s.Accounts[name]
		return a.Disabled || a.MustChange || !slices.ContainsFunc(a.Roles, func(r model.RoleGrant) bool { return r.Role == role && len(r.Slots) == 0 })
	})
}

// CouldApprove counts the people who are sure to be there as approvers under p, when somebody with its role asks:
// who asks does not count. With no more than p needs, one who is away stops everything.
func (s *State) CouldApprove(p model.Policy) int {
	approvers := s.Approvers(p)
	for _, name := range approvers {
		if a := s.Accounts[name]; a.Has(model.SecurityOfficer) || a.Has(model.CryptoOfficer) { // asks for what policies are about
			return len(approvers) - 1
		}
	}
	return len(approvers)
}

// Changeable tells whether enough people are left to change or remove p: a security officer asks, or a
// console, which needs one more, and those who approve are others.
func (s *State) Changeable(p model.Policy) bool {
	approvers := s.Approvers(p)
	if len(approvers) != p.Needs {
		return len(approvers) > p.Needs
	}
	return slices.ContainsFunc(s.Holders(model.SecurityOfficer), func(name string) bool { return !slices.Contains(approvers, name) })
}

// KeepsApprovers refuses a change of an account, which s has already, after which a policy could never be
// satisfied again: not even to change the policy. before is the state before it.
func (s *State) KeepsApprovers(before *State, account string) error {
	for _, p := range s.AllPolicies() {
		switch {
		case !before.GuardsItself(p) || s.GuardsItself(p):
		case p.Slot != "":
			return model.Refuse("officer-needed", p.Slot, p.Act, account)
		default:
			return model.Refuse("approver-needed", LegacyCount(p.Needs, model.Plural(p.Needs, "approval")), p.Act, p.Role, account)
		}
	}
	return nil
}
