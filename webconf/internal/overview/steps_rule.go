package overview

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// offeringTwoPersonRule adds the offer to switch on that set of policies to a step. The rule is no step of its own, because a cluster
// may well do without it.
func (s *survey) offeringTwoPersonRule(step Step) Step {
	set, err := model.PolicySetNamed(model.TwoPerson)
	if err != nil {
		return step
	}

	if len(state.MissingPolicies(set, s.State, "")) == 0 {
		step.Detail += " The two-person rule is in force."
		return step
	}

	step.Detail += " One person can still give away or destroy a key."
	step.Action = "Require two people"
	step.Path = "/policies/adopt?set=" + set.Name
	step.Posts = true
	return step
}
