package api

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/approvals"
)

// ListApprovals returns the waiting and recent requests for approval, the newest first. Users approve
// and reject them in WebConf; the API cannot.
var ListApprovals = declare[[]approvals.View](Spec{
	Name: "ListApprovals", Summary: "List requests for approval",
	Method: get, Path: "/approvals", May: model.MayView, Reach: Network,
}, Page{})

// GetApproval returns a request for approval: why it is needed, who would gain access, and who has
// approved it. If "repeats" is false, the last approval performs the action, and the state becomes
// "used" or "failed". If it is true, the state stays "waiting": once "approved" is true, repeat the
// original call on the same node, with the same API token.
var GetApproval = declare[approvals.View](Spec{
	Name: "GetApproval", Summary: "Get a request for approval",
	Method: get, Path: "/approvals/:id", May: model.MayView, Reach: Network, ForJobs: true,
}, exampleApproval)

// WithdrawApproval ends a request for approval that the caller has made.
var WithdrawApproval = declare[approvals.View](Spec{
	Name: "WithdrawApproval", Summary: "Withdraw a request for approval",
	Method: post, Path: "/approvals/:id/withdraw", May: model.MayWithdraw, Reach: Network, ForJobs: true,
}, exampleApproval)

// ApprovalRef names a request for approval.
type ApprovalRef struct {
	ID string `path:"id" json:"-"` // The ID of the request.
}

var exampleApproval = ApprovalRef{ID: "k7m2q4xw6b3d5hzat2v7c4nr6e"}

// ListPolicies returns the policies, ordered by action. A policy says how many users must approve a
// kind of action.
var ListPolicies = declare[[]approvals.PolicyView](Spec{
	Name: "ListPolicies", Summary: "List policies",
	Method: get, Path: "/policies", May: model.MayView, Reach: Network,
}, None{})

// SetPolicy creates or changes a policy, and returns all policies. A change needs the approvals that
// the current policy requires.
var SetPolicy = declare[[]approvals.PolicyView](Spec{
	Name: "SetPolicy", Summary: "Set a policy",
	Method: put, Path: "/policies/:act", May: model.MayManagePolicies, Reach: Network,
	Risky: []string{"policies set"},
}, SetPolicyRequest{PolicyRef: examplePolicy, Needs: 1, Role: model.SecurityOfficer})

// SetPolicyRequest is the request of SetPolicy.
type SetPolicyRequest struct {
	PolicyRef
	Needs int    `json:"needs"`         // How many users must approve, in addition to the requester: 1 to 10.
	Role  string `json:"role,omitzero"` // The role that they must have. By default it stays as it is, and is security-officer for a new policy.
	// The version of the policy that you have read, or 0 if there was none. The call fails if it has
	// changed since. By default any version is replaced.
	Version *uint64 `json:"version,omitzero"`
	// Whether approvals must be signed with passkeys. By default this stays as it is.
	Signed *bool `json:"signed,omitzero"`
}

// RemovePolicy removes a policy. That needs the approvals that the policy requires.
var RemovePolicy = declare[None](Spec{
	Name: "RemovePolicy", Summary: "Remove a policy",
	Method: del, Path: "/policies/:act", May: model.MayManagePolicies, Reach: Network,
	Risky: []string{"policies remove"},
}, examplePolicy)

// PolicyRef names a policy.
type PolicyRef struct {
	Act string `path:"act" json:"-"` // The kind of action, such as node.remove. "keyferry policies --help" lists them.
}

var examplePolicy = PolicyRef{Act: "node.remove"}
