package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// A slot can have policies of its own, which apply in addition to those of the cluster. Only the slot's own officers approve under them:
// the crypto officers whose role names the slot.

// Policy returns the policy of a slot on an act, or that of the cluster if the label is empty.
func (s *State) Policy(label, act string) (model.Policy, bool) {
	policies := s.Policies
	if label != "" {
		policies = s.Slots[label].Policies
	}
	p, set := policies[act]
	return p, set
}

// Covers is CoveredAct for an act in a slot, which may have its own policy.
func (s *State) Covers(label, act string) bool { return s.coversIn(s.Labeled(label), act) }

func (s *State) coversIn(slot model.Slot, act string) bool {
	return s.CoveredAct(act) || slices.ContainsFunc(s.BindingPolicies(slot), func(p model.Policy) bool { return p.Act == act })
}

// AllPolicies returns the policies of the cluster, and then those of the slots, each ordered by act.
func (s *State) AllPolicies() (list []model.Policy) {
	for _, act := range cow.SortedKeys(s.Policies) {
		list = append(list, s.Policies[act])
	}
	for _, label := range cow.SortedKeys(s.Slots) {
		list = append(list, s.Slots[label].OwnPolicies()...)
	}
	return list
}

// HasOwnRules reports whether any current or removed slot is isolated or has policies.
func (s *State) HasOwnRules() bool {
	for _, slots := range []map[string]model.Slot{s.Slots, s.Removed} {
		for _, slot := range slots {
			if slot.HasOwnRules() {
				return true
			}
		}
	}
	return false
}

// IsOfficerOf reports whether roles make their holder one of a slot's own officers.
func IsOfficerOf(roles []model.RoleGrant, label string) bool {
	return slices.ContainsFunc(roles, func(r model.RoleGrant) bool { return r.Role == model.CryptoOfficer && slices.Contains(r.Slots, label) })
}

// OfficersOf returns the own officers of a slot who can approve now, in order.
func (s *State) OfficersOf(label string) []string {
	return slices.DeleteFunc(cow.SortedKeys(s.Accounts), func(name string) bool {
		a := s.Accounts[name]
		return a.Disabled || a.MustChange || !IsOfficerOf(a.Roles, label)
	})
}

// EligibleUnder reports whether somebody may decide about an approval under a policy.
func (s *State) EligibleUnder(account model.Account, a model.Approval, p model.Policy) bool {
	if p.Act == model.ActTokenRequest { // anybody who could do it alone, even the token's owner
		return s.AccountMay(account.Name, commands.Kinds[a.Kind].May, a.Slot)
	}
	if p.Slot == "" {
		return s.Eligible(account, a, p.Role)
	}
	return account.IndependentOf(a) && IsOfficerOf(account.InEffect().Roles, p.Slot)
}

// GuardsItself reports whether enough approvers for a change of a policy would exist if the disabled officers that a slot needs
// (Account.Needed) were enabled again.
//
// The last officers of a slot can be disabled, because nobody may keep a login by refusing to approve a successor. They still count for
// the slot's policies, which then block their actions until the officers are enabled again. So disabling the officers is no way around
// the policies.
func (s *State) GuardsItself(p model.Policy) bool {
	then := *s
	for name, a := range s.Accounts {
		if a.Needed && p.Slot != "" {
			a.Disabled = false
			then.Accounts = cow.With(then.Accounts, name, a)
		}
	}
	return then.Changeable(p)
}

// SlotNeeds reports whether the policy of a slot could not be changed without an account.
func (s *State) SlotNeeds(account string) bool {
	then := *s
	then.Accounts = cow.Without(s.Accounts, account)
	if s.Replays(earlier.SlotApproversRemovable) {
		return false
	}
	return slices.ContainsFunc(s.AllPolicies(), func(p model.Policy) bool {
		return p.Slot != "" && s.GuardsItself(p) && !then.GuardsItself(p)
	})
}

// EnablesNeeded reports whether a command does no more than enable an account that was needed when it was disabled.
func (s *State) EnablesNeeded(c *commands.PutAccount) bool {
	return c != nil && s.Accounts[c.Name].Needed && slices.EqualFunc(c.Roles, s.Accounts[c.Name].Roles, SameGrant)
}

// NamesIsolated reports whether a command gives an account a role for an isolated slot. That adds access even if the account has the role
// for all slots.
func (s *State) NamesIsolated(c *commands.PutAccount, role string) bool {
	return c != nil && slices.ContainsFunc(c.Roles, func(r model.RoleGrant) bool {
		return r.Role == role && slices.ContainsFunc(r.Slots, func(label string) bool {
			had := func(old model.RoleGrant) bool { return old.Role == role && old.Reaches(s.Labeled(label)) }
			return s.Labeled(label).Isolated && !slices.ContainsFunc(s.Accounts[c.Name].Roles, had)
		})
	})
}

// TakesKeysOut reports whether a command brings keys of a slot with its own rules into another. A security officer decides that.
func (s *State) TakesKeysOut(cmd commands.Command) bool {
	act, begins := cmd.(*commands.BeginAct)
	return begins && slices.ContainsFunc(s.SlotsWithIDs(OriginsOfAct(act, s)), func(origin model.Slot) bool {
		now, there := s.Slots[act.Slot]
		// Keys do not leave if they return to their own slot, or if the act creates a token under the label of their removed slot.
		returns := origin.Label == act.Slot && ((there && now.ID() == origin.ID()) || (!there && act.Act == model.ActSlotCreate))
		return origin.HasOwnRules() && !returns
	})
}

// OwnRules returns the isolation and policies of the slots that have some, by label, in a form that can be compared.
func (s *State) OwnRules() map[string]any {
	rules := map[string]any{}
	for _, slot := range slices.Backward(s.AllSlots()) { // a current slot takes the place of a removed one
		delete(rules, slot.Label)
		if slot.HasOwnRules() {
			rules[slot.Label] = []any{slot.Isolated, slot.OwnPolicies()}
		}
	}
	return rules
}
