package api

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/approvals"
)

// GetIsolation says whether a slot is isolated, and which accounts that admits and excludes.
var GetIsolation = declare[model.Audience](Spec{
	Name: "GetIsolation", Summary: "Get the isolation of a slot",
	Method: get, Path: "/slots/:slot/isolation", May: model.MayView, Reach: Network,
}, exampleSlot)

// SetIsolation isolates a slot, or ends that. Only security officers, auditors and accounts whose
// role names the slot see an isolated one. For other callers, no operation returns it or anything in it.
var SetIsolation = declare[model.Audience](Spec{
	Name: "SetIsolation", Summary: "Isolate a slot, or end that",
	Method: put, Path: "/slots/:slot/isolation", May: model.MayManageCodes, Reach: Network,
	Risky: []string{"slots isolation"},
}, SetIsolationRequest{SlotRef: exampleSlot, Isolated: new(true)})

// SetIsolationRequest is the request of SetIsolation.
type SetIsolationRequest struct {
	SlotRef
	Isolated *bool `json:"isolated"` // Whether the slot is to be isolated. Required.
}

// ListSlotPolicies returns a slot's own policies, ordered by action. Those of the cluster apply as well.
var ListSlotPolicies = declare[[]approvals.PolicyView](Spec{
	Name: "ListSlotPolicies", Summary: "List the policies of a slot",
	Method: get, Path: "/slots/:slot/policies", May: model.MayView, Reach: Network,
}, exampleSlot)

// SetSlotPolicy creates or changes a policy of a slot, and returns all of them. The slot's own officers
// approve under it: the crypto officers whose role names the slot. A change needs their approvals.
var SetSlotPolicy = declare[[]approvals.PolicyView](Spec{
	Name: "SetSlotPolicy", Summary: "Set a policy of a slot",
	Method: put, Path: "/slots/:slot/policies/:act", May: model.MayManagePolicies, Reach: Network,
	Risky: []string{"policies set"},
}, SetSlotPolicyRequest{SlotPolicyRef: exampleSlotPolicy, Needs: 1})

// SetSlotPolicyRequest is the request of SetSlotPolicy.
type SetSlotPolicyRequest struct {
	SlotPolicyRef
	Needs int `json:"needs"` // How many of the slot's own officers must approve, in addition to the requester: 1 to 10.
	// The version of the policy that you have read, or 0 if there was none. The call fails if it has
	// changed since. By default any version is replaced.
	Version *uint64 `json:"version,omitzero"`
	// Whether approvals must be signed with passkeys. By default this stays as it is.
	Signed *bool `json:"signed,omitzero"`
}

// RemoveSlotPolicy removes a policy of a slot. That needs the approvals that the policy requires.
var RemoveSlotPolicy = declare[None](Spec{
	Name: "RemoveSlotPolicy", Summary: "Remove a policy of a slot",
	Method: del, Path: "/slots/:slot/policies/:act", May: model.MayManagePolicies, Reach: Network,
	Risky: []string{"policies remove"},
}, exampleSlotPolicy)

// SlotPolicyRef names a policy of a slot.
type SlotPolicyRef struct {
	SlotRef
	Act string `path:"act" json:"-"` // The kind of action, such as key.destroy. "keyferry policies --help" lists them.
}

var exampleSlotPolicy = SlotPolicyRef{SlotRef: exampleSlot, Act: "key.destroy"}
