package cluster

import "slices"

// Which policies a command answers to, besides the one on its own kind, and who can satisfy them.

// policiesOn are the policies that a command has to satisfy, all of them. One that widens access, has the effect of another, or
// makes one person two answers to those policies too.
func (s *State) policiesOn(cmd Command, m Meta) []Policy {
	acts := ownActs(cmd)
	var officers []Policy
	if s.Protocol() < protocolAccess {
		acts = append(acts, s.legacyAccessActs(cmd, m.Node)...)
	} else {
		var widened []string
		widened, officers = s.accessRules(cmd, m)
		acts = append(acts, widened...)
	}
	acts = append(acts, s.effects(cmd, m.Actor, m.Node)...)
	for _, act := range sorted(s.Policies) {
		p := s.Policies[act]
		if s.makesApprover(cmd, m.Actor, p.Role) || s.makesRequester(cmd, m.Actor, p) || p.Signed && s.makesSigner(cmd, p) {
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

// ownActs returns the acts that a command is in any State.
func ownActs(cmd Command) []string {
	switch c := cmd.(type) {
	case *BeginAct:
		if c.Act == keyRemoveHere { // done on each node, it destroys the key
			return []string{c.Act, keyDestroy}
		}
		if c.Act == ActSignCRL || c.Act == ActImportCRL {
			return []string{certificateRevoke, certificateIssue}
		}
	case *RevokeCertificate, *SetCRL, *ConfirmCRL: // they decide what the key signs
		return []string{certificateRevoke, certificateIssue}
	case *SetPolicy:
		return policyChangeActs(c.Slot, c.Act)
	case *RemovePolicy:
		return policyChangeActs(c.Slot, c.Act)
	case *RemoveDestination:
		return []string{destinationSet}
	case *RemoveRecipient:
		return []string{recipientSet}
	case *SetIsolation: // it decides which accounts use the slot
		return []string{slotPartition}
	case *ReleaseKeys: // a node makes the package at once
		return []string{syncRelease, syncBuild}
	case *RestoreKeys:
		return []string{keysRestore, syncRelease, syncBuild}
	case *CreateAPIToken: // one more holder of the account's rights, who needs no password
		return []string{accountPut, factorCertified}
	case *AddInvite: // a new node is trusted by all
		return []string{inviteAdd, trustSet}
	}
	return []string{actName(cmd)}
}

// policyChangeActs returns the acts that changing a policy is. That of a slot leaves the cluster's policy on the same act as it is.
func policyChangeActs(label, act string) []string {
	if label != "" {
		return []string{policySet}
	}
	return []string{policySet, act}
}

// makesApprover tells whether cmd gives a role to an account, or lets its actor log in to one that has it.
// One person could then approve what they asked for, as somebody else.
func (s *State) makesApprover(cmd Command, actor Actor, role string) bool {
	switch c := cmd.(type) {
	case *PutAccount:
		old := s.Accounts[c.Name]
		return (Account{Roles: c.Roles}).Has(role) && (c.New || old.Disabled && !c.Disabled || widens(old, c.Roles, role))
	case *ResetPassword:
		return s.Accounts[c.Name].Has(role)
	case *AddCertificate:
		return actor != Actor{Kind: ByAccount, Name: c.Name} && s.Accounts[c.Name].Has(role)
	}
	return false
}

// makesRequester reports whether cmd lets somebody who approves under p act as another officer. They could then ask in that name, and
// approve in their own. Enabling an account gives nobody its password.
func (s *State) makesRequester(cmd Command, actor Actor, p Policy) bool {
	if s.Protocol() < protocolAccess || actor.Kind != ByAccount || !s.Accounts[actor.Name].Has(p.Role) {
		return false
	}
	return slices.ContainsFunc(officers, func(role string) bool {
		if c, puts := cmd.(*PutAccount); puts {
			return (Account{Roles: c.Roles}).Has(role) && widens(s.Accounts[c.Name], c.Roles, role)
		}
		return s.makesApprover(cmd, actor, role)
	})
}

// makesSigner reports whether cmd gives a passkey to somebody who approves under p. Any node can say that its person asks
// for that, so the signatures of others have to vouch for it.
func (s *State) makesSigner(cmd Command, p Policy) bool {
	c, ok := cmd.(*AddPasskey)
	return ok && s.Accounts[c.Name].Has(p.Role)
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
		case !before.changeable(p) || s.changeable(p):
		case p.Slot != "":
			return refuse("officer-needed", p.Slot, p.Act, account)
		default:
			return refuse("approver-needed", legacyCount(p.Needs, plural(p.Needs, "approval")), p.Act, p.Role, account)
		}
	}
	return nil
}
