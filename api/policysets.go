package api

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/approvals"
)

// ListPolicySets returns the sets of policies, each compared with the policies of the cluster. A set is
// in force while each of its actions has a policy. Each set includes those before it.
var ListPolicySets = declare[[]approvals.SetView](Spec{
	Name: "ListPolicySets", Summary: "List the sets of policies",
	Method: get, Path: "/policy-sets", May: model.MayView, Reach: Network,
}, None{})

// AdoptPolicySet switches a set on, and returns all sets. In one step, each of its actions that has no
// policy gets one that needs the approval of one security officer. Existing policies stay as they are,
// unless the set is to require passkeys. It needs two security officers who have replaced their temporary passwords.
var AdoptPolicySet = declare[[]approvals.SetView](Spec{
	Name: "AdoptPolicySet", Summary: "Switch on a set of policies",
	Method: put, Path: "/policy-sets/:set", May: model.MayManagePolicies, Reach: Network,
	Risky: []string{"policies set"},
}, AdoptPolicySetRequest{PolicySetRef: examplePolicySet})

// AdoptPolicySetRequest is the request of AdoptPolicySet.
type AdoptPolicySetRequest struct {
	PolicySetRef
	Signed bool `query:"signed" json:"-"` // Require passkeys for all approvals under the set, also where a policy exists.
}

// LeavePolicySet switches a set off, together with a larger one that is in force. That needs one
// request with the approvals of all policies that it removes. A smaller set stays in force, and so
// do policies that need more or other approvals than those of a set. The policy on recovering keys
// stays while a key is in escrow, and the one on removing nodes while a slot has its own set.
var LeavePolicySet = declare[None](Spec{
	Name: "LeavePolicySet", Summary: "Switch off a set of policies",
	Method: del, Path: "/policy-sets/:set", May: model.MayManagePolicies, Reach: Network,
	Risky: []string{"policies remove"},
}, examplePolicySet)

// PolicySetRef names a set of policies.
type PolicySetRef struct {
	Set string `path:"set" json:"-"` // The name of the set: two-person or two-person-all.
}

var examplePolicySet = PolicySetRef{Set: model.TwoPerson}

// ListSlotPolicySets returns the sets of policies, each compared with a slot's own policies.
var ListSlotPolicySets = declare[[]approvals.SetView](Spec{
	Name: "ListSlotPolicySets", Summary: "List the sets of policies of a slot",
	Method: get, Path: "/slots/:slot/policy-sets", May: model.MayView, Reach: Network,
}, exampleSlot)

// AdoptSlotPolicySet switches a set on for one slot, and returns all sets. The slot's own officers
// approve, so it needs two crypto officers whose role names the slot. Existing policies stay as they are,
// unless the set is to require passkeys.
var AdoptSlotPolicySet = declare[[]approvals.SetView](Spec{
	Name: "AdoptSlotPolicySet", Summary: "Switch on a set of policies for a slot",
	Method: put, Path: "/slots/:slot/policy-sets/:set", May: model.MayManagePolicies, Reach: Network,
	Risky: []string{"policies set"},
}, AdoptSlotPolicySetRequest{exampleSlot, AdoptPolicySetRequest{PolicySetRef: examplePolicySet}})

// AdoptSlotPolicySetRequest is the request of AdoptSlotPolicySet.
type AdoptSlotPolicySetRequest struct {
	SlotRef
	AdoptPolicySetRequest
}

// LeaveSlotPolicySet switches a set off for one slot. That needs the approval of its own officers.
var LeaveSlotPolicySet = declare[None](Spec{
	Name: "LeaveSlotPolicySet", Summary: "Switch off a set of policies for a slot",
	Method: del, Path: "/slots/:slot/policy-sets/:set", May: model.MayManagePolicies, Reach: Network,
	Risky: []string{"policies remove"},
}, exampleSlotPolicySet)

// SlotPolicySetRef names a set of policies of a slot.
type SlotPolicySetRef struct {
	SlotRef
	PolicySetRef
}

var exampleSlotPolicySet = SlotPolicySetRef{exampleSlot, examplePolicySet}
