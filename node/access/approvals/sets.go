package approvals

import (
	"context"
	"slices"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// A SetView compares a set of policies with the policies that the cluster, or one slot, has now.
type SetView struct {
	Name    string   `json:"name"`           // two-person or two-person-all
	Title   string   `json:"title"`          // for display
	Slot    string   `json:"slot,omitempty"` // empty for the cluster
	InForce bool     `json:"in_force"`       // whether each of its actions has a policy
	Actions []string `json:"actions"`        // the kinds of actions that it covers

	Signed bool `json:"signed,omitempty"` // whether it is in force, and all its policies require passkeys

	Lacks   []string `json:"lacks,omitempty"`   // its actions that have no policy
	Differs []string `json:"differs,omitempty"` // its actions whose policy needs more approvals, another role, or passkeys
	Further []string `json:"further,omitempty"` // other actions that have a policy

	Approvers []string `json:"approvers,omitempty"` // the accounts that can approve under it
	Problem   string   `json:"problem,omitempty"`   // why it cannot be switched on, or does not keep its promise now
}

// CompareSets compares each set with the policies of a slot, or with those of the cluster if the label is empty. It leaves out what
// depends on the accounts.
func CompareSets(policies []PolicyView, label string) (list []SetView) {
	for _, set := range model.PolicySets() {
		v := SetView{Name: set.Name, Title: set.Title, Slot: label, Actions: set.Acts(label), Lacks: set.Acts(label)}
		v.Signed = allSigned(policies, label, v.Actions)
		for _, p := range policies {
			if p.Slot != label {
				continue
			}

			v.Lacks = slices.DeleteFunc(v.Lacks, func(act string) bool { return act == p.Act })
			if !slices.Contains(v.Actions, p.Act) {
				v.Further = append(v.Further, p.Act)
			} else if !model.AsInSets(p.Policy, v.Signed) {
				v.Differs = append(v.Differs, p.Act)
			}
		}

		v.InForce = len(v.Lacks) == 0
		list = append(list, v)
	}
	return list
}

// allSigned reports whether each of some actions has a policy that requires passkeys.
func allSigned(policies []PolicyView, label string, actions []string) bool {
	for _, act := range actions {
		if !slices.ContainsFunc(policies, func(p PolicyView) bool { return p.Slot == label && p.Act == act && p.Signed }) {
			return false
		}
	}
	return true
}

// Sets is CompareSets for a state, with the approvers.
func Sets(s *state.State, label string) []SetView {
	list := CompareSets(AllPolicies(s), label)
	approvers, _ := state.SetApprovers(s, label)
	problem := state.CheckPolicySet(s, label)
	gap := state.SetGap(s, label)
	for i := range list {
		list[i].Approvers = approvers
		if problem != nil {
			list[i].Problem = model.AsError(problem).Message
		} else if list[i].InForce && gap != nil {
			list[i].Problem = model.AsError(gap).Message
		}
	}
	return list
}

// Nearest returns the largest set that is in force, or else the smallest.
func Nearest(sets []SetView) SetView {
	for _, set := range slices.Backward(sets) {
		if set.InForce {
			return set
		}
	}
	return sets[0]
}

// Explains reports whether the set is in force, and a policy is exactly what it asks for.
func (v SetView) Explains(p PolicyView) bool {
	return v.InForce && p.Slot == v.Slot && slices.Contains(v.Actions, p.Act) && model.AsInSets(p.Policy, v.Signed)
}

// Partial reports whether the set is not in force, although most of its actions have a policy.
func (v SetView) Partial() bool { return !v.InForce && 2*len(v.Lacks) < len(v.Actions) }

// AdoptSet puts a set in force for a slot, or for the cluster if the label is empty. With signed, all its policies require passkeys.
// If that changes nothing, nobody is asked to approve.
func (a *Approvals) AdoptSet(ctx context.Context, caller callers.Caller, label, name string, signed bool) error {
	set, err := model.PolicySetNamed(name)
	if err != nil {
		return err
	}

	s := a.h.StateFor(caller.Actor)
	inForce := len(state.MissingPolicies(set, s, label)) == 0 && state.GuardsNodes(s)
	if inForce && (!signed || state.SetIsSigned(set, s, label)) {
		return nil
	}

	adopt := commands.AdoptSet(set, label)
	adopt.Signed = signed
	return a.h.Apply(ctx, adopt, caller)
}

// LeaveSet removes the policies of a set, as state.LeaveSet describes.
func (a *Approvals) LeaveSet(ctx context.Context, caller callers.Caller, label, name string) error {
	set, err := model.PolicySetNamed(name)
	if err != nil {
		return err
	}

	leave := state.LeaveSet(set, a.h.StateFor(caller.Actor), label)
	if len(leave.Acts) == 0 {
		return model.Errorf(model.NotFound, "there is no policy that switching off the set %s would remove: remove any others one by one", name)
	}
	return a.h.Apply(ctx, leave, caller)
}
