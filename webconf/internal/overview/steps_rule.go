package overview

import "github.com/keyferry/keyferry/cluster/fsm"

// offeringTwoPersonRule adds the offer to switch on that set of policies to a step. The rule is no step of its own, because a cluster
// may well do without it.
func (s *survey) offeringTwoPersonRule(step Step) Step {
	set, err := fsm.PolicySetNamed(fsm.TwoPerson)
	if err != nil {
		return step
	}

	if len(set.Lacks(s.State, "")) == 0 {
		step.Detail += " The two-person rule is in force."
		return step
	}

	step.Detail += " One person can still give away or destroy a key."
	step.Action = "Require two people"
	step.Path = "/policies/adopt?set=" + set.Name
	step.Posts = true
	return step
}
