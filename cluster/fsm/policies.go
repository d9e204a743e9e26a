package fsm

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// setPolicyAllowed runs before policies are checked, so that nobody approves a policy that would then be refused. An author who has not seen
// the current policy is told that first.
func setPolicyAllowed(c *commands.SetPolicy, s *state.State, m model.Meta) error {
	if s.Replays(earlier.PoliciesCheckedLate) {
		return nil
	}
	return model.Check(rules.CheckUnchanged(s, c), applySetPolicy(c, s.ScratchCopy(), m))
}

func applySetPolicy(c *commands.SetPolicy, s *state.State, m model.Meta) error {
	p := model.Policy{Act: c.Act, Needs: c.Needs, Role: c.Role, Set: m.Time, By: m.Actor.String(), Version: s.Index, Signed: c.Signed, Slot: c.Slot}
	if s.GuardsAllAccess() {
		endExports(s, m, "it was opened before a policy that covers it", func(e model.Export) bool { return s.NewlyGuards(p, e) })
	}
	if c.Slot != "" {
		return putSlotPolicy(s, p, m)
	}
	others := s.Approvers(p)
	if m.Actor.Kind == model.ByAccount {
		others = slices.DeleteFunc(others, func(name string) bool { return name == m.Actor.Name })
	}
	switch n, able := len(others), s.Changeable(p); {
	case n < c.Needs && c.Signed:
		return model.Refuse("too-few-passkeys", n, c.Role, c.Needs)
	case n < c.Needs:
		return model.Refuse("too-few-approvers", state.LegacyCount(n, model.Plural(n, "account")), c.Role, c.Needs)
	case !able && c.Signed:
		return model.Refuse("policy-for-ever-signed", c.Needs, c.Role)
	case !able:
		return model.Refuse("policy-for-ever", state.LegacyCount(c.Needs, model.Plural(c.Needs, "approval")), c.Role)
	}
	if !s.IsApproverRole(c.Role) {
		dropForeignCertificates(s, c.Role, m)
	}
	s.Policies = cow.With(s.Policies, c.Act, p)
	return nil
}

func applyRemovePolicy(c *commands.RemovePolicy, s *state.State) error {
	if _, ok := s.Policy(c.Slot, c.Act); !ok {
		return model.Refuse("no-such-policy", c.Act)
	}
	if slot, own := s.Slots[c.Slot]; own {
		slot.Policies = model.OrNil(cow.Without(slot.Policies, c.Act))
		s.Slots = cow.With(s.Slots, c.Slot, slot)
		return nil
	}
	s.Policies = cow.Without(s.Policies, c.Act)
	return nil
}

// adoptPolicySetAllowed is setPolicyAllowed for a set. One that requires passkeys also needs enough approvers who have one.
func adoptPolicySetAllowed(c *commands.AdoptPolicySet, s *state.State, m model.Meta) error {
	if err := rules.CheckConditions(c, s, m); err != nil || !c.Signed {
		return err
	}
	return applyAdoptPolicySet(c, s.ScratchCopy(), m)
}

func applyAdoptPolicySet(c *commands.AdoptPolicySet, s *state.State, m model.Meta) error {
	for _, act := range c.Acts {
		if err := ensurePolicy(s, c.Slot, act, c.Signed, m); err != nil {
			return err
		}
	}
	return ensurePolicy(s, "", "node.remove", false, m)
}

// ensurePolicy gives an act the policy of a set, unless it has one. With signed, either then requires passkeys.
func ensurePolicy(s *state.State, label, act string, signed bool, m model.Meta) error {
	p, covered := s.Policy(label, act)
	if covered && (p.Signed || !signed) {
		return nil
	}
	if !covered {
		p = model.PolicyOfSets(label, act)
	}
	return applySetPolicy(&commands.SetPolicy{Act: act, Needs: p.Needs, Role: p.Role, Slot: label, Signed: signed}, s, m)
}

func applyLeavePolicySet(c *commands.LeavePolicySet, s *state.State) error {
	for _, act := range c.Acts {
		if err := applyRemovePolicy(&commands.RemovePolicy{Act: act, Slot: c.Slot}, s); err != nil {
			return err
		}
	}
	return nil
}
