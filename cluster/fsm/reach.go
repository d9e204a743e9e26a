package fsm

import "slices"

// Which policies a command answers to, besides the one on its own kind, and who can satisfy them.

// policiesOn are the policies that a command has to satisfy, all of them. One that widens access, has the effect of another, or
// makes one person two answers to those policies too.
func (s *State) policiesOn(cmd Command, m Meta) []Policy {
	acts, r := ownActs(cmd), cmd.rules()
	var officers []Policy
	if s.replays(accessByList) {
		acts = append(acts, s.legacyAccessActs(cmd, m.Node)...)
	} else {
		var widened []string
		widened, officers = s.accessRules(cmd, m)
		acts = append(acts, widened...)
	}
	acts = append(acts, s.furtherActs(r, m)...)
	for _, act := range sorted(s.Policies) {
		p := s.Policies[act]
		// Any node can say that its person adds a passkey, so the signatures of others have to vouch for that.
		if s.makesApprover(r, m.Actor, p.Role) || s.makesRequester(r, m.Actor, p) || p.Signed && s.Accounts[r.passkey].Has(p.Role) {
			acts = append(acts, act)
		}
	}
	var rules []Policy
	for i, act := range acts {
		if p, ok := s.Policies[act]; ok && !slices.Contains(acts[:i], act) {
			rules = append(rules, p)
		}
	}
	rules = append(rules, officers...)
	for _, p := range s.slotRules(cmd, m) {
		if !slices.Contains(rules, p) {
			rules = append(rules, p)
		}
	}
	return rules
}

// makesApprover tells whether a command gives a role to an account, or lets its actor log in to one that has it.
// One person could then approve what they asked for, as somebody else.
func (s *State) makesApprover(r rules, actor Actor, role string) bool {
	if c := r.account; c != nil {
		old := s.Accounts[c.Name]
		return (Account{Roles: c.Roles}).Has(role) && (c.New || old.Disabled && !c.Disabled || widens(old, c.Roles, role))
	}
	return r.opens != nil && s.Accounts[r.opens(actor)].Has(role)
}

// makesRequester reports whether a command lets somebody who approves under p act as another officer. They could then ask in that name, and
// approve in their own. Enabling an account gives nobody its password.
func (s *State) makesRequester(r rules, actor Actor, p Policy) bool {
	if s.replays(approversMayCreateRequesters) {
		return false
	}
	if actor.Kind != ByAccount || !s.Accounts[actor.Name].Has(p.Role) {
		return false
	}
	return slices.ContainsFunc(officers, func(role string) bool {
		if c := r.account; c != nil {
			return (Account{Roles: c.Roles}).Has(role) && widens(s.Accounts[c.Name], c.Roles, role)
		}
		return s.makesApprover(r, actor, role)
	})
}

// approvers are the accounts that could approve under p now.
func (s *State) approvers(p Policy) []string {
	names := s.holders(p.Role)
	if p.Slot != "" {
		names = s.officersOf(p.Slot)
	}
	return slices.DeleteFunc(names, func(name string) bool { return p.Signed && !s.Accounts[name].canSignApprovals() })
}

// widens tells whether an account would have a role where it has not had it.
func widens(old Account, roles []RoleGrant, role string) bool {
	reach := func(list []RoleGrant) (all bool, slots []string) {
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

// holders are the accounts that could use a role now, in order. One that has it for some slots does not
// count: no policy can be changed with it.
func (s *State) holders(role string) []string {
	return slices.DeleteFunc(sorted(s.Accounts), func(name string) bool {
		a := s.Accounts[name]
		return a.Disabled || a.MustChange || !slices.ContainsFunc(a.Roles, func(r RoleGrant) bool { return r.Role == role && len(r.Slots) == 0 })
	})
}

// CouldApprove counts the people who are sure to be there as approvers under p, when somebody with its role asks:
// who asks does not count. With no more than p needs, one who is away stops everything.
func (s *State) CouldApprove(p Policy) int {
	approvers := s.approvers(p)
	for _, name := range approvers {
		if a := s.Accounts[name]; a.Has(SecurityOfficer) || a.Has(CryptoOfficer) { // asks for what policies are about
			return len(approvers) - 1
		}
	}
	return len(approvers)
}

// changeable tells whether enough people are left to change or remove p: a security officer asks, or a
// console, which needs one more, and those who approve are others.
func (s *State) changeable(p Policy) bool {
	approvers := s.approvers(p)
	if len(approvers) != p.Needs {
		return len(approvers) > p.Needs
	}
	return slices.ContainsFunc(s.holders(SecurityOfficer), func(name string) bool { return !slices.Contains(approvers, name) })
}

// keepsApprovers refuses a change of an account, which s has already, after which a policy could never be
// satisfied again: not even to change the policy. before is the state before it.
func (s *State) keepsApprovers(before *State, account string) error {
	for _, p := range s.AllPolicies() {
		switch {
		case !before.guardsItself(p) || s.guardsItself(p):
		case p.Slot != "":
			return refuse("officer-needed", p.Slot, p.Act, account)
		default:
			return refuse("approver-needed", legacyCount(p.Needs, plural(p.Needs, "approval")), p.Act, p.Role, account)
		}
	}
	return nil
}
