package rules

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func setPolicyRules(c *commands.SetPolicy) Rules {
	return scriptable(ofSlot(c.Slot), policyChange(c.Slot, c.Act)).aboutApprovers()
}

func removePolicyRules(c *commands.RemovePolicy) Rules {
	return scriptable(ofSlot(c.Slot), policyChange(c.Slot, c.Act))
}

// policyChange returns the effects of changing policies. That of a slot leaves the cluster's policy on the same act as it is.
func policyChange(label string, acts ...string) effects {
	if label != "" {
		return effects{Is: []string{model.ActPolicySet}, OwnPolicies: acts}
	}
	return effects{Is: append([]string{model.ActPolicySet}, acts...)}
}

func adoptPolicySetRules(c *commands.AdoptPolicySet) Rules {
	if c.Signed { // it changes the policies that exist
		return scriptable(ofSlot(c.Slot), policyChange(c.Slot, c.Acts...)).aboutApprovers()
	}
	return scriptable(ofSlot(c.Slot), effects{Is: []string{model.ActPolicySet}}).aboutApprovers()
}

func adoptPolicySetAllowed(c *commands.AdoptPolicySet, s *state.State) error {
	if c.Slot != "" {
		if _, err := s.FindSlot(c.Slot); err != nil {
			return err
		}
	}
	return state.CheckPolicySet(s, c.Slot)
}

func leavePolicySetRules(c *commands.LeavePolicySet) Rules {
	return scriptable(ofSlot(c.Slot), policyChange(c.Slot, c.Acts...))
}

// leavePolicySetAllowed refuses the command if one of its policies was changed or removed while it waited. A stricter one must not end
// unnoticed. Nor must one that has become necessary in that time.
func leavePolicySetAllowed(c *commands.LeavePolicySet, s *state.State) error {
	for _, act := range c.Acts {
		if p, _ := s.Policy(c.Slot, act); !model.AsInSets(p, c.Signed) {
			return model.Refuse("set-changed", act)
		}
		if s.OutlastsSet(c.Slot, act) {
			return model.Refuse("set-policy-needed", act)
		}
	}
	return nil
}
