package plan

import (
	"cmp"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/describecmd/description"
)

// In this file, slot is the label of the slot that has the policies, or empty for the cluster.

// policies are those of the cluster or of one slot, by action.
type policies = map[string]model.Policy

func (c Cluster) clusterPolicies() policies {
	list := policies{}
	for _, p := range c.Policies {
		if p.Slot == "" {
			list[p.Act] = p.Policy
		}
	}
	return list
}

// stateOfSet reports whether each action of a set has a policy, and whether all of those require passkeys.
func stateOfSet(set model.PolicySet, slot string, have policies) (inForce, signed bool) {
	acts := set.Acts(slot)
	inForce = !slices.ContainsFunc(acts, func(act string) bool { return have[act].Act == "" })
	signed = !slices.ContainsFunc(acts, func(act string) bool { return !have[act].Signed })
	return inForce, signed
}

// describePolicies names the largest set that is in force, and each policy that this set would not give.
func describePolicies(slot string, have policies) map[string]description.Policy {
	d := map[string]description.Policy{}
	further := maps.Clone(have)
	for _, set := range slices.Backward(model.PolicySets()) {
		inForce, signed := stateOfSet(set, slot, have)
		if !inForce {
			continue
		}

		d[set.Name] = description.Policy{Signed: &signed}
		maps.DeleteFunc(further, func(act string, p model.Policy) bool {
			return slices.Contains(set.Acts(slot), act) && model.AsInSets(p, signed)
		})
		break
	}

	for act, p := range further {
		d[act] = describePolicy(p)
	}
	return d
}

func describePolicy(p model.Policy) description.Policy {
	d := description.Policy{Needs: &p.Needs, Signed: &p.Signed}
	if p.Slot == "" {
		d.Role = &p.Role
	}
	return d
}

// policyStep returns a step about a policy or a set. One that guards policies comes after the others.
func policyStep(action, slot, name string) Step {
	s := Step{Stage: stagePolicies, Action: action, Object: named("policy", name)}
	guardsPolicies := name == model.ActPolicySet || description.IsPolicySet(name)
	if guardsPolicies {
		s.Stage = stageLocks
	}
	if slot == "" {
		return s
	}

	s.Object += " of " + named("slot", slot)
	if guardsPolicies {
		s.Stage = stageSlotLocks
	}
	return s
}

// policyRequest returns the Request for a command about one policy or set, whose object can be the whole slot.
func policyRequest(example commands.Command, slot, name string) Request {
	r := requestFor(example)
	switch {
	case slot == "":
		return r
	case description.IsPolicySet(name):
		return r.mentioning(" " + name + ":")
	default:
		return r.mentioning(" " + name + " ")
	}
}

func (p *planner) planPolicies(slot string, have policies, want map[string]description.Policy) {
	kept := map[string]bool{}
	for name, policy := range inOrder(want) {
		if !description.IsPolicySet(name) {
			p.planPolicy(slot, name, have[name], policy)
			kept[name] = true
		}
	}

	for _, set := range model.PolicySets() {
		policy, described := want[set.Name]
		if !described {
			continue
		}

		p.planSet(slot, set, have, policy)
		for _, act := range set.Acts(slot) {
			kept[act] = true
		}
	}

	noun := "policies"
	if slot != "" {
		noun += " of slot " + slot
	}

	surplus := slices.DeleteFunc(slices.Sorted(maps.Keys(have)), func(act string) bool { return kept[act] })
	for _, name := range p.toRemove(noun, asSets(slot, have, surplus), want != nil) {
		p.add(removedPolicy(slot, name))
	}
}

func (p *planner) planPolicy(slot, act string, have model.Policy, want description.Policy) {
	s := policyStep(Create, slot, act)
	needs := *cmp.Or(want.Needs, &have.Needs)
	role := cmp.Or(value(want.Role), have.Role, model.SecurityOfficer)
	if slot != "" {
		role = model.CryptoOfficer
	}

	example := &commands.SetPolicy{Slot: slot, Act: act, Needs: needs, Role: role}
	s.Invalid = example.Validate()
	s.Request = policyRequest(example, slot, act).judging(func(c *commands.SetPolicy) fit {
		asked := description.Policy{Needs: &c.Needs, Role: &c.Role, Signed: &c.Signed}
		return fitOf(asked, want, description.Policy{Needs: &needs, Role: &role, Signed: &have.Signed})
	})

	switch {
	case slot == "":
		s.Call = calling(api.SetPolicy, api.SetPolicyRequest{PolicyRef: api.PolicyRef{Act: act}, Needs: needs, Role: value(want.Role),
			Signed: want.Signed, Version: &have.Version})
	default:
		ref := api.SlotPolicyRef{SlotRef: api.SlotRef{Slot: slot}, Act: act}
		s.Call = calling(api.SetSlotPolicy, api.SetSlotPolicyRequest{SlotPolicyRef: ref, Needs: needs, Signed: want.Signed, Version: &have.Version})
	}

	if have.Act == "" {
		s.Differences = description.Given(want)
		p.add(s)
		return
	}

	s.Differences = description.Compare(describePolicy(have), want)
	p.addChange(s)
}

func (p *planner) planSet(slot string, set model.PolicySet, have policies, want description.Policy) {
	s := policyStep(Create, slot, set.Name)
	s.Request = policyRequest(&commands.AdoptPolicySet{PolicySetChange: model.PolicySetChange{Set: set.Name, Slot: slot}}, slot, set.Name)
	s.Request = s.Request.judging(func(c *commands.AdoptPolicySet) fit {
		return fitOf(description.Policy{Signed: &c.Signed}, want, description.Policy{})
	})

	q := api.AdoptPolicySetRequest{PolicySetRef: api.PolicySetRef{Set: set.Name}, Signed: value(want.Signed)}
	s.Call = calling(api.AdoptPolicySet, q)
	if slot != "" {
		s.Call = calling(api.AdoptSlotPolicySet, api.AdoptSlotPolicySetRequest{SlotRef: api.SlotRef{Slot: slot}, AdoptPolicySetRequest: q})
	}

	inForce, signed := stateOfSet(set, slot, have)
	if !inForce {
		s.Differences = description.Given(want)
		p.add(s)
		return
	}

	s.Differences = description.Compare(description.Policy{Signed: &signed}, want)
	if signed {
		s.Call = nil
		s.Obstacle = "A set keeps requiring passkeys. Describe each action that is to do without them."
	}
	p.addChange(s)
}

// asSets replaces the actions that are to lose their policies by the sets that they make up, because a set goes with one request.
// Switching off a set leaves the smaller ones.
func asSets(slot string, have policies, surplus []string) []string {
	sets := model.PolicySets()
	for i, set := range slices.Backward(sets) {
		own := set.Acts(slot)
		if i > 0 {
			own = slices.DeleteFunc(own, func(act string) bool { return slices.Contains(sets[i-1].AllActs, act) })
		}
		if inForce, _ := stateOfSet(set, slot, have); !inForce || len(own) == 0 {
			continue
		}

		others := slices.DeleteFunc(slices.Clone(surplus), func(act string) bool { return slices.Contains(own, act) })
		if len(others)+len(own) != len(surplus) { // some of its policies stay
			break
		}
		surplus = append(others, set.Name)
	}
	return surplus
}

func removedPolicy(slot, name string) Step {
	s := policyStep(Remove, slot, name)
	ref := api.SlotRef{Slot: slot}
	if !description.IsPolicySet(name) {
		s.Request = policyRequest(&commands.RemovePolicy{Slot: slot, Act: name}, slot, name)
		s.Call = calling(api.RemovePolicy, api.PolicyRef{Act: name})
		if slot != "" {
			s.Call = calling(api.RemoveSlotPolicy, api.SlotPolicyRef{SlotRef: ref, Act: name})
		}
		return s
	}

	set := api.PolicySetRef{Set: name}
	s.Request = policyRequest(&commands.LeavePolicySet{PolicySetChange: model.PolicySetChange{Set: name, Slot: slot}}, slot, name)
	s.Call = calling(api.LeavePolicySet, set)
	if slot != "" {
		s.Call = calling(api.LeaveSlotPolicySet, api.SlotPolicySetRef{SlotRef: ref, PolicySetRef: set})
	}
	return s
}
