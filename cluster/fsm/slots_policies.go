package fsm

import (
	"slices"
	"strings"
)

// A slot can have policies of its own, which apply in addition to those of the cluster. Only the slot's own officers approve under them:
// the crypto officers whose role names the slot.

// slotActs are the acts that a slot can have a policy on.
var slotActs = []string{slotCreate, seatAdmit, seatLevel, slotPartition, syncBuild, slotSync, syncRelease, keysRestore, backupRestore,
	escrowRecover, certificateIssue, certificateRevoke, signingAdd, keyRemoveHere, keyDestroy, slotSetMode, slotChangeCode, slotRotate, "slot.rotation",
	seatRemove, custodyPut, "custody.request", custodyRemove, exportOpen}

// SlotPolicyActs lists the kinds of acts that a slot can have a policy on.
func SlotPolicyActs() []PolicyAct {
	return slices.DeleteFunc(PolicyActs(), func(p PolicyAct) bool { return !slices.Contains(slotActs, p.Act) })
}

func checkSlotPolicy(label, act, role string) error {
	switch {
	case label == "":
		return nil
	case !slices.Contains(slotActs, act):
		return Errorf(Invalid, "only the cluster can have a policy on the action %q, not a slot", clip(act))
	case role != CryptoOfficer:
		return Errorf(Invalid, "the policy of a slot is approved by its own officers, so its role is %s", CryptoOfficer)
	}
	return checkLabel(label)
}

// Policy returns the policy of a slot on an act, or that of the cluster if the label is empty.
func (s *State) Policy(label, act string) (Policy, bool) {
	policies := s.Policies
	if label != "" {
		policies = s.Slots[label].Policies
	}
	p, set := policies[act]
	return p, set
}

// Covers is CoveredAct for an act in a slot, which may have its own policy.
func (s *State) Covers(label, act string) bool { return s.coversIn(s.Labeled(label), act) }

func (s *State) coversIn(slot Slot, act string) bool {
	return s.CoveredAct(act) || slices.ContainsFunc(s.bindingPolicies(slot), func(p Policy) bool { return p.Act == act })
}

// AllPolicies returns the policies of the cluster, and then those of the slots, each ordered by act.
func (s *State) AllPolicies() (list []Policy) {
	for _, act := range sorted(s.Policies) {
		list = append(list, s.Policies[act])
	}
	for _, label := range sorted(s.Slots) {
		list = append(list, s.Slots[label].ownPolicies()...)
	}
	return list
}

func (s Slot) ownPolicies() (list []Policy) {
	for _, act := range sorted(s.Policies) {
		list = append(list, s.Policies[act])
	}
	return list
}

// hasOwnRules reports whether a slot is isolated or has policies.
func (s Slot) hasOwnRules() bool { return s.Isolated || len(s.Policies) > 0 }

// hasOwnRules reports whether any current or removed slot is isolated or has policies.
func (s *State) hasOwnRules() bool {
	for _, slots := range []map[string]Slot{s.Slots, s.Removed} {
		for _, slot := range slots {
			if slot.hasOwnRules() {
				return true
			}
		}
	}
	return false
}

// isOfficerOf reports whether roles make their holder one of a slot's own officers.
func isOfficerOf(roles []RoleGrant, label string) bool {
	return slices.ContainsFunc(roles, func(r RoleGrant) bool { return r.Role == CryptoOfficer && slices.Contains(r.Slots, label) })
}

// officersOf returns the own officers of a slot who can approve now, in order.
func (s *State) officersOf(label string) []string {
	return slices.DeleteFunc(sorted(s.Accounts), func(name string) bool {
		a := s.Accounts[name]
		return a.Disabled || a.MustChange || !isOfficerOf(a.Roles, label)
	})
}

// eligibleUnder reports whether somebody may decide about an approval under a policy.
func (s *State) eligibleUnder(account Account, a Approval, p Policy) bool {
	if p.Slot == "" {
		return s.eligible(account, a, p.Role)
	}
	return account.independentOf(a) && isOfficerOf(account.Roles, p.Slot)
}

// putSlotPolicy stores a policy of a slot, unless its officers could not approve a change to it.
func (s *State) putSlotPolicy(p Policy, m Meta) error {
	slot, err := s.slot(p.Slot)
	if err != nil {
		return err
	}
	if !s.changeable(p) {
		if p.Signed {
			return refuse("too-few-officers-signed", p.Slot, p.Needs)
		}
		return refuse("too-few-officers", p.Slot, p.Needs)
	}
	s.givePolicy(&slot, p, m)
	s.Slots = with(s.Slots, p.Slot, slot)
	return nil
}

// givePolicy sets a policy in slot. With the slot's first policy its officers become approvers, so they lose the login certificates that
// others have added to their accounts.
func (s *State) givePolicy(slot *Slot, p Policy, m Meta) {
	for _, name := range sorted(s.Accounts) {
		if a := s.Accounts[name]; len(slot.Policies) == 0 && isOfficerOf(a.Roles, p.Slot) {
			s.Accounts = with(s.Accounts, name, s.withoutForeignCertificates(a, m))
		}
	}
	slot.Policies = with(slot.Policies, p.Act, p)
}

// slotRules returns what the own policies and the isolation of slots require of a command.
func (s *State) slotRules(cmd Command, m Meta) (rules []Policy) {
	if !s.hasOwnRules() {
		return nil
	}

	acts := s.actsBySlot(cmd, m)
	r := cmd.rules()
	for _, label := range labels(slices.DeleteFunc(s.allSlots(), func(slot Slot) bool { return len(slot.Policies) == 0 })) {
		for _, p := range s.bindingPolicies(s.Labeled(label)) {
			// A policy applies to its own act, and to a command that would get around it (evades). The latter does not hold for a policy
			// that lacks approvers, or it could never be met again. That happens only after a restore or the removal of the slot: see
			// keepsApprovers. Officers whom a person has disabled still count as approvers here (guardsItself), except for the command that
			// enables one of them again.
			if slices.Contains(acts[label], p.Act) || (s.evades(cmd, r, m, p) && (s.changeable(p) || (s.guardsItself(p) && !s.enablesNeeded(r.account)))) {
				rules = append(rules, p)
			}
		}
	}

	for _, act := range sorted(s.Policies) {
		if p := s.Policies[act]; s.namesIsolated(r.account, p.Role) { // as for any new approver: see makesApprover
			rules = append(rules, p)
		}
	}

	// Taking keys out of the slot's rules is like changing who may use the slot. It needs the approvals for that, and a security officer.
	if s.takesKeysOut(cmd) {
		if p, set := s.Policies[slotPartition]; set {
			rules = append(rules, p)
		}
		if Authorize(s, m.Actor, m.Node, MayManageCodes, "") != nil {
			rules = append(rules, Policy{Act: slotPartition, Needs: 1, Role: SecurityOfficer})
		}
	}

	return rules
}

// The last officers of a slot can be disabled, because nobody may keep a login by refusing to approve a successor. They still count for
// the slot's policies, which then block their actions until the officers are enabled again. So disabling the officers is no way around
// the policies.

// guardsItself reports whether enough approvers for a change of a policy would exist if the disabled officers that a slot needs
// (Account.Needed) were enabled again.
func (s *State) guardsItself(p Policy) bool {
	then := *s
	for name, a := range s.Accounts {
		if a.Needed && p.Slot != "" {
			a.Disabled = false
			then.Accounts = with(then.Accounts, name, a)
		}
	}
	return then.changeable(p)
}

// slotNeeds reports whether the policy of a slot could not be changed without an account.
func (s *State) slotNeeds(account string) bool {
	then := *s
	then.Accounts = without(s.Accounts, account)
	if s.replays(slotApproversRemovable) {
		return false
	}
	return slices.ContainsFunc(s.AllPolicies(), func(p Policy) bool {
		return p.Slot != "" && s.guardsItself(p) && !then.guardsItself(p)
	})
}

// enablesNeeded reports whether a command does no more than enable an account that was needed when it was disabled.
func (s *State) enablesNeeded(c *PutAccount) bool {
	return c != nil && s.Accounts[c.Name].Needed && slices.EqualFunc(c.Roles, s.Accounts[c.Name].Roles, sameGrant)
}

// actsBySlot returns the acts that a command amounts to in each slot.
func (s *State) actsBySlot(cmd Command, m Meta) map[string][]string {
	acts := map[string][]string{}
	r := cmd.rules()
	for label := range s.Slots {
		acts[label] = r.removes.removal(s, label, m)
	}

	object, _ := cmd.describe()
	slots := append(s.slotsOfObject(object), r.slot)
	if r.alsoIn != nil {
		slots = append(slots, r.alsoIn(s)...)
	}

	own := append(ownActs(cmd), s.furtherActs(r, m)...)
	for _, label := range slots {
		acts[label] = slices.Clip(own)
	}

	if act, begins := cmd.(*BeginAct); begins {
		acts[act.Signer] = append(acts[act.Signer], certificateIssue)
	}

	for _, c := range s.addedAccess(cmd, m) {
		acts[c.Slot] = append(acts[c.Slot], actsOf(c)...)
	}
	return acts
}

// evades reports whether a command could get around the policy p of a slot. That is so if the command:
//   - brings keys of the slot into another slot,
//   - removes the slot's last token, or forgets the removed slot,
//   - changes the policy itself,
//   - adds a passkey to an officer of the slot, while approvals must be signed,
//   - makes somebody an officer of the slot, or lets its actor log in as one, or
//   - lets an officer of the slot ask in another name, and then approve in their own.
func (s *State) evades(cmd Command, r rules, m Meta, p Policy) bool {
	slot := s.Labeled(p.Slot)
	if act, begins := cmd.(*BeginAct); begins && act.Slot != p.Slot {
		return slices.Contains(act.origins(s), slot.ID())
	}
	ends := len(slot.Seats) == 1 && r.removes.removal(s, p.Slot, m) != nil // the slot loses its last token, so its officers can then be removed
	if actName(cmd) == slotForget && !s.isCurrent(slot) {
		ends = slices.Contains(r.slots, p.Slot)
	}
	officer := func(account string) bool { return isOfficerOf(s.Accounts[account].Roles, p.Slot) }
	return ends || (r.slot == p.Slot && slices.Contains(r.ownPolicies, p.Act)) || (p.Signed && officer(r.passkey)) ||
		s.makesOfficer(r, m.Actor, p.Slot) || (officer(m.Actor.Name) && s.makesRequester(r, m.Actor, p))
}

// makesOfficer is makesApprover for the own officers of a slot.
func (s *State) makesOfficer(r rules, actor Actor, label string) bool {
	if c := r.account; c != nil {
		old := s.Accounts[c.Name]
		return isOfficerOf(c.Roles, label) && ((old.Disabled && !c.Disabled) || !isOfficerOf(old.Roles, label))
	}
	return r.opens != nil && isOfficerOf(s.Accounts[r.opens(actor)].Roles, label)
}

// namesIsolated reports whether a command gives an account a role for an isolated slot. That adds access even if the account has the role for all slots.
func (s *State) namesIsolated(c *PutAccount, role string) bool {
	return c != nil && slices.ContainsFunc(c.Roles, func(r RoleGrant) bool {
		return r.Role == role && slices.ContainsFunc(r.Slots, func(label string) bool {
			had := func(old RoleGrant) bool { return old.Role == role && old.Reaches(s.Labeled(label)) }
			return s.Labeled(label).Isolated && !slices.ContainsFunc(s.Accounts[c.Name].Roles, had)
		})
	})
}

// takesKeysOut reports whether a command brings keys of a slot with its own rules into another. A security officer decides that.
func (s *State) takesKeysOut(cmd Command) bool {
	act, begins := cmd.(*BeginAct)
	return begins && slices.ContainsFunc(s.withIDs(act.origins(s)), func(origin Slot) bool {
		now, there := s.Slots[act.Slot]
		// Keys do not leave if they return to their own slot, or if the act creates a token under the label of their removed slot.
		returns := origin.Label == act.Slot && ((there && now.ID() == origin.ID()) || (!there && act.Act == slotCreate))
		return origin.hasOwnRules() && !returns
	})
}

// ownRules returns the isolation and policies of the slots that have some, by label, in a form that can be compared.
func (s *State) ownRules() map[string]any {
	rules := map[string]any{}
	for _, slot := range slices.Backward(s.allSlots()) { // a current slot takes the place of a removed one
		delete(rules, slot.Label)
		if slot.hasOwnRules() {
			rules[slot.Label] = []any{slot.Isolated, slot.ownPolicies()}
		}
	}
	return rules
}

// describePolicy returns the object and detail of a command about a policy. For a slot's policy, the object is the slot.
func describePolicy(label, act, detail string) (string, string) {
	if label == "" {
		return "policy/" + act, detail
	}
	return "slot/" + label, strings.TrimSpace("its own policy on " + act + " " + detail)
}
