package api

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/domains"
)

// GetDomain returns the key domain of a slot, which tokens are in it, and what a ceremony on this node needs.
var GetDomain = declare[domains.View](Spec{
	Name: "GetDomain", Summary: "Get the key domain of a slot",
	Method: get, Path: "/slots/:slot/domain", May: model.MayView, Reach: Network,
}, exampleSlot)

// HoldCeremony creates, joins, replaces or relocks the key domain of a slot that is active on this node.
// It also confirms or removes its spare code.
// Codes are in base64. If the response has "cards", give their answers to AnswerBackupCard.
var HoldCeremony = declare[domains.View](Spec{
	Name: "HoldCeremony", Summary: "Hold a ceremony for the key domain of a slot",
	Method: post, Path: "/slots/:slot/domain", May: model.MayManageSlots, Reach: Network,
	Risky: []string{"domains create", "domains join", "domains relock", "domains replace", "domains spare"},
}, CeremonyRequest{SlotRef: exampleSlot, Request: domains.Request{Step: domains.Join}})

// CreateSpareCode returns a new spare code for the key domain of a slot, once. It takes effect only
// if the same caller sends it to HoldCeremony on this node, with the step "spare".
var CreateSpareCode = declare[SpareCode](Spec{
	Name: "CreateSpareCode", Summary: "Create a spare code for a key domain",
	Method: post, Path: "/slots/:slot/domain/spare", May: model.MayManageSlots,
	Risky: []string{"domains spare"},
}, exampleSlot)

// SpareCode is the response of CreateSpareCode.
type SpareCode struct {
	Code string `json:"code"` // to be written on paper
}

// CeremonyRequest is the request of HoldCeremony.
type CeremonyRequest struct {
	SlotRef
	domains.Request
}

// AuthenticationCodes returns the SO PIN, for the checks of the API.
func (r CeremonyRequest) AuthenticationCodes() [][]byte { return [][]byte{r.Officer} }
