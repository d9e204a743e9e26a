package commands

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
)

// maxNeeds bounds the people that an act waits for: more than that never come together in time.
const maxNeeds = 10

// SetPolicy makes a policy, or changes one. To change one takes what it asks for itself, besides what
// the policy on policies asks for.
type SetPolicy struct {
	Act      string  `json:"act"`
	Needs    int     `json:"needs"`
	Role     string  `json:"role"`
	Replaces *uint64 `json:"replaces,omitempty"` // the version that its author saw
	Signed   bool    `json:"signed,omitempty"`
	Slot     string  `json:"slot,omitempty"` // empty: the policy is the cluster's
}

func (c *SetPolicy) Kind() string { return model.ActPolicySet }

func (c *SetPolicy) Describe() (string, string) {
	how := ""
	if c.Signed {
		how = ", signed with passkeys"
	}
	return describePolicy(c.Slot, c.Act, "needs "+model.Plural(c.Needs, "approval")+" by "+c.Role+how)
}

func (c *SetPolicy) Validate() error {
	return model.Check(
		model.CheckPolicyAct(c.Act),
		model.CheckRange("the number of approvals", c.Needs, 1, maxNeeds),
		model.CheckOneOf("role", c.Role, model.Approvers()...),
		model.CheckSlotPolicy(c.Slot, c.Act, c.Role),
	)
}

// RemovePolicy ends a policy: its acts need no approval any more.
type RemovePolicy struct {
	Act      string  `json:"act"`
	Replaces *uint64 `json:"replaces,omitempty"` // the version that its author saw
	Slot     string  `json:"slot,omitempty"`     // empty: the policy is the cluster's
}

func (c *RemovePolicy) Kind() string               { return "policy.remove" }
func (c *RemovePolicy) Describe() (string, string) { return describePolicy(c.Slot, c.Act, "") }

func (c *RemovePolicy) Validate() error {
	return model.Check(model.CheckPolicyAct(c.Act), model.CheckSlotPolicy(c.Slot, c.Act, model.CryptoOfficer))
}

// describePolicy returns the object and detail of a command about a policy. For a slot's policy, the object is the slot.
func describePolicy(label, act, detail string) (string, string) {
	if label == "" {
		return "policy/" + act, detail
	}
	return "slot/" + label, strings.TrimSpace("its own policy on " + act + " " + detail)
}

const (
	ActPolicyAdoptSet = "policy.adopt-set"
	ActPolicyLeaveSet = "policy.leave-set"
)

// AdoptPolicySet gives each act of a set a policy, unless it has one. If it is Signed, all of them require passkeys from then on. It
// changes nothing else in a policy, so it cannot weaken any.
// For a slot, it also gives the cluster a policy on removing nodes: see state.GuardsNodes.
type AdoptPolicySet struct{ model.PolicySetChange }

func (c *AdoptPolicySet) Kind() string               { return ActPolicyAdoptSet }
func (c *AdoptPolicySet) Describe() (string, string) { return c.DescribeAs("with a policy") }

func (c *AdoptPolicySet) Validate() error {
	if set, err := model.PolicySetNamed(c.Set); err == nil && !slices.Equal(c.Acts, set.Acts(c.Slot)) {
		return model.Errorf(model.Invalid, "these are not the actions of the set %s", c.Set)
	}
	return c.PolicySetChange.Validate()
}

// AdoptSet returns the command that puts the set in force.
func AdoptSet(set model.PolicySet, label string) *AdoptPolicySet {
	return &AdoptPolicySet{model.PolicySetChange{Set: set.Name, Slot: label, Acts: set.Acts(label)}}
}

// LeavePolicySet removes policies of a set. That needs the approvals of each of them.
type LeavePolicySet struct{ model.PolicySetChange }

func (c *LeavePolicySet) Kind() string               { return ActPolicyLeaveSet }
func (c *LeavePolicySet) Describe() (string, string) { return c.DescribeAs("without a policy") }
