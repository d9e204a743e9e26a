package api

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/status/readiness"
)

// GetReadiness returns what the cluster needs for production: the steps of its setup, and the
// weaknesses that users can close. Each item is open, accepted or closed.
var GetReadiness = declare[readiness.Report](Spec{
	Name: "GetReadiness", Summary: "Get the readiness for production",
	Method: get, Path: "/readiness", May: model.MayView, Reach: Network,
}, None{})

// AcceptRisk records that an open item stays as it is. That covers only what is true now, so the
// item reopens if it applies to a further node, token or person. It needs the approvals of the
// policy on changing policies.
var AcceptRisk = declare[None](Spec{
	Name: "AcceptRisk", Summary: "Accept the risk of an open item",
	Method: put, Path: "/readiness/:item/acceptance", May: model.MayManagePolicies, Reach: Network,
}, AcceptRiskRequest{RiskRef: exampleRisk, Reason: "The recovery code is in a safe that takes two people."})

// AcceptRiskRequest is the request of AcceptRisk.
type AcceptRiskRequest struct {
	RiskRef
	Reason  string `json:"reason"`            // Why the item stays as it is.
	Version string `json:"version,omitempty"` // The version of the item that you have read. If it has changed, nothing is accepted.
}

// WithdrawRisk ends the acceptance of an item, which is then open again.
var WithdrawRisk = declare[None](Spec{
	Name: "WithdrawRisk", Summary: "Withdraw the acceptance of an item",
	Method: del, Path: "/readiness/:item/acceptance", May: model.MayManagePolicies, Reach: Network,
}, exampleRisk)

// RiskRef names an item of the readiness, or its part for one slot.
type RiskRef struct {
	Item string `path:"item" json:"-"`  // The ID of the item.
	Slot string `query:"slot" json:"-"` // Only for the slot with this label.
}

var exampleRisk = RiskRef{Item: "backup-cards"}
