package peoplepages

import (
	"maps"
	"net/url"
	"slices"

	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// A PoliciesView is the page of the cluster's policies, or that of one slot's.
type PoliciesView struct {
	Slot        string
	Sets        []setRow
	Nearest     approvals.SetView // the set with which the policies are compared
	Differences []string
	Waits       bool // enough approvers have an account, but some have not replaced their temporary passwords
	ClusterRule bool // on a slot's page: a set of the cluster is in force, and so applies to the slot

	Single []approvals.PolicyView // those that no set explains
	OfSet  []approvals.PolicyView
	Slots  []approvals.SetView // on the cluster's page, the nearest set of each slot
}

// A setRow is one set, with what can be done with it.
type setRow struct {
	approvals.SetView
	Adds     []string // the actions that the set before it lacks
	MayLeave bool
}

// NewPoliciesView returns the page for a slot, or for the cluster if the label is empty. The latter also has the single policies of slots.
func NewPoliciesView(s *state.State, policies []approvals.PolicyView, label string) PoliciesView {
	sets := approvals.Sets(s, label)
	ready, waiting := state.SetApprovers(s, label)
	v := PoliciesView{Slot: label, Nearest: approvals.Nearest(sets), Waits: len(ready)+len(waiting) >= 2 && len(ready) < 2}
	v.Differences = words.SetDifferences(v.Nearest)
	v.ClusterRule = label != "" && approvals.Nearest(approvals.Sets(s, "")).InForce

	var smaller []string
	for i, set := range sets {
		adds := slices.DeleteFunc(slices.Clone(set.Actions), func(act string) bool { return slices.Contains(smaller, act) })
		v.Sets = append(v.Sets, setRow{set, adds, set.InForce || (i == 0 && set.Partial())})
		smaller = set.Actions
	}

	if label == "" {
		for _, slot := range slices.Sorted(maps.Keys(s.Slots)) {
			v.Slots = append(v.Slots, approvals.Nearest(approvals.CompareSets(policies, slot)))
		}
	}

	for _, p := range policies {
		switch {
		case label != "" && p.Slot != label:
		case v.Nearest.Explains(p):
			v.OfSet = append(v.OfSet, p)
		case !slices.ContainsFunc(v.Slots, func(set approvals.SetView) bool { return set.Explains(p) }):
			v.Single = append(v.Single, p)
		}
	}
	return v
}

// A policyTable is one table of the page, with the id of its heading.
type policyTable struct {
	ID       string
	Policies []approvals.PolicyView
	Editable bool
}

func newPolicyTable(id string, policies []approvals.PolicyView, editable bool) policyTable {
	return policyTable{id, policies, editable}
}

// policiesPath is the address of a slot's policies, or of the cluster's.
func policiesPath(label string) string {
	if label == "" {
		return "/policies"
	}
	return "/policies?slot=" + url.QueryEscape(label)
}

// The forms for sets have their values in the address, so that the items of the readiness can post to it.

func adoptSet(c *base.Call) error {
	label := c.QueryParam("slot")
	signed := c.QueryParam("signed") == "yes"
	if err := c.Member.Approvals.AdoptSet(c.Request().Context(), c.Caller(), label, c.QueryParam("set"), signed); err != nil {
		return c.ShowAgain(c.ReadForm("set"), "", err, showPolicies)
	}
	return c.Done(policiesPath(label), "The set of policies is in force.")
}

func leaveSet(c *base.Call) error {
	label := c.QueryParam("slot")
	if err := c.Member.Approvals.LeaveSet(c.Request().Context(), c.Caller(), label, c.QueryParam("set")); err != nil {
		return c.ShowAgain(c.ReadForm("set"), "", err, showPolicies)
	}
	return c.Done(policiesPath(label), "The set of policies is switched off.")
}
