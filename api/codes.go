package api

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/slots"
)

var exampleCode = []byte("example-code")

// ActivateSlot activates a slot on this node with its authentication code, which is tried once. It also works while the
// cluster has no majority.
var ActivateSlot = declare[slots.View](Spec{
	Name: "ActivateSlot", Summary: "Activate a slot on this node",
	Method: post, Path: "/slots/:slot/activate", May: model.MayActivate, Reach: Network,
}, CodeRequest{SlotRef: exampleSlot, Code: exampleCode})

// A CodeRequest has the authentication code of a slot.
type CodeRequest struct {
	SlotRef
	Code []byte `json:"code"` // The current authentication code of this node's token.
}

// ActivateSlots activates slots on several nodes. The job has a result for each slot and node. Each code is
// sent to the nodes encrypted, and tried on one token after the other. After a token has refused it, or may have, the
// remaining ones have the result "skipped".
//
// The job fails if one of the nodes has the slot in manual mode and is offline. With one code, it also fails if the slot
// does not become active on a node that "nodes" names. A node on which the slot is active already has no result.
//
// Shared slots are activated with a custodian's passphrase, or with the answer of a smart card to
// CreateShareRequest. Only the node's Unix socket accepts these.
var ActivateSlots = declare[StartedJob](Spec{
	Name: "ActivateSlots", Summary: "Activate slots on several nodes",
	Method: post, Path: "/activate", May: model.MayActivate, Reach: Network, MaxBody: MaxKeyList,
}, ActivateSlotsRequest{Codes: []SlotCode{{Slot: "payments", Code: exampleCode}}})

// ActivateSlotsRequest is the request of ActivateSlots.
type ActivateSlotsRequest struct {
	Codes      []SlotCode `json:"codes,omitzero"`      // The codes of manual slots. They cannot be combined with account.
	Nodes      []string   `json:"nodes,omitzero"`      // The nodes on which to activate slots. The default is all.
	Account    string     `json:"account,omitzero"`    // The account of a custodian.
	Passphrase []byte     `json:"passphrase,omitzero"` // The custodian passphrase of that account.
	Answer     string     `json:"answer,omitzero"`     // Instead of the passphrase: the answer of its smart card. Its request decides nodes and requests.
	Requests   []string   `json:"requests,omitzero"`   // The IDs of changes that the custodian agrees to, from ListCustodianNeeds.
	TryAll     bool       `json:"try_all,omitzero"`    // Continue after a token has refused a code. A wrong code then uses up an attempt on each token.
}

// A SlotCode is the authentication code of a slot's tokens.
type SlotCode struct {
	Slot string `json:"slot"`          // The label of the slot.
	Node string `json:"node,omitzero"` // The node with the token. The default is each node where the slot is closed.
	Code []byte `json:"code"`          // The authentication code.
}

// GetUnsavedKeys returns the keys of a slot on this node that have no current backup. They cannot be
// backed up while the slot is closed.
var GetUnsavedKeys = declare[backups.Unsaved](Spec{
	Name: "GetUnsavedKeys", Summary: "List the keys of a slot that need a backup",
	Method: get, Path: "/slots/:slot/unsaved", May: model.MayActivate, Reach: Network,
}, exampleSlot)

// DeactivateSlot closes a manual or shared slot on this node until it is activated again. Sessions that
// applications have opened continue.
//
// It first backs up the keys that have no current backup, for up to a minute. If that fails, the slot is
// closed anyway and the status is still 200: check that not_backed_up has no keys and no problem. In a
// cluster of several nodes, a key whose only token and backups are on this node is such a problem.
var DeactivateSlot = declare[DeactivateSlotResponse](Spec{
	Name: "DeactivateSlot", Summary: "Close a slot on this node",
	Method: post, Path: "/slots/:slot/deactivate", May: model.MayActivate, Reach: Network,
	Risky: []string{"slots deactivate"},
}, DeactivateSlotRequest{SlotRef: exampleSlot})

// DeactivateSlotRequest is the request of DeactivateSlot.
type DeactivateSlotRequest struct {
	SlotRef
	Backup *bool `json:"backup,omitzero"` // First back up keys that have no current backup. The default is true.
}

// DeactivateSlotResponse is the response of DeactivateSlot.
type DeactivateSlotResponse struct {
	slots.View
	Unsaved backups.Unsaved `json:"not_backed_up"` // The keys that are left without a current backup.
}

// ChangeCode changes the code of a manual slot on this node. Open sessions of applications may break.
var ChangeCode = declare[slots.View](Spec{
	Name: "ChangeCode", Summary: "Change the authentication code of a manual slot",
	Method: post, Path: "/slots/:slot/code", May: model.MayManageSlots, Reach: Network,
	Risky: []string{"slots change-code"},
}, ChangeCodeRequest{SlotRef: exampleSlot, Old: exampleCode, New: []byte("new-example-code")})

// ChangeCodeRequest is the request of ChangeCode.
type ChangeCodeRequest struct {
	SlotRef
	Old []byte `json:"old"` // The current code. It is tried once.
	New []byte `json:"new"` // The new code.
}

// SetMode changes who has the code of a slot on this node. For shared slots, see SetCustody and
// LeaveCustody.
var SetMode = declare[slots.View](Spec{
	Name: "SetMode", Summary: "Change who has the authentication code of a slot",
	Method: post, Path: "/slots/:slot/mode", May: model.MayManageCodes, Reach: Network,
	Risky: []string{"slots mode"},
}, SetModeRequest{SlotRef: exampleSlot, Mode: model.Generated, Old: exampleCode})

// SetModeRequest is the request of SetMode.
type SetModeRequest struct {
	SlotRef
	// "generated": only the node has the code. "manual": only people have it. "kept": people have it,
	// and the node stores it, too.
	Mode string `json:"mode"`
	// The current code. It can be left out for manual mode if the token accepts the code that the node has stored.
	Old []byte `json:"old,omitzero"`
	// The new code, for manual mode. Without it, a slot in stored mode keeps its code.
	New []byte `json:"new,omitzero"`
	// If false, a generated slot changes to manual mode even if people can then take CA keys, because it has no key domain.
	// By default, that is refused.
	WithDomain *bool `json:"domain,omitzero"`
}

// RotateCode replaces the generated code of a slot on this node. Applications that get the code from
// Keyferry get the new one.
var RotateCode = declare[slots.View](Spec{
	Name: "RotateCode", Summary: "Replace a generated authentication code",
	Method: post, Path: "/slots/:slot/rotate", May: model.MayTendCodes, Reach: Network,
	Risky: []string{"slots rotate-code"},
}, exampleSlot)

// TryCode logs in to this node's token once with the stored code, as after a restart. It fails if the
// token refuses the code.
var TryCode = declare[slots.View](Spec{
	Name: "TryCode", Summary: "Check a stored authentication code",
	Method: post, Path: "/slots/:slot/try", May: model.MayTendCodes, Reach: Network,
}, TryCodeRequest{SlotRef: exampleSlot})

// TryCodeRequest is the request of TryCode.
type TryCodeRequest struct {
	SlotRef
	// Also try a code that the token has refused, and activate the slot if it is accepted. That can use up an attempt, and needs the
	// permission codes.manage.
	Again bool `json:"again,omitempty"`
}

// SetRotation sets how often all nodes replace their generated codes of a slot.
var SetRotation = declare[SetRotationResponse](Spec{
	Name: "SetRotation", Summary: "Replace generated authentication codes regularly",
	Method: post, Path: "/slots/:slot/rotation", May: model.MayManageCodes, Reach: Network,
}, SetRotationRequest{SlotRef: exampleSlot, Days: 90})

// SetRotationRequest is the request of SetRotation.
type SetRotationRequest struct {
	SlotRef
	Days int `json:"days"` // The maximum age of a code, up to 3650 days. With 0, codes are not replaced automatically.
}

// SetRotationResponse is the response of SetRotation.
type SetRotationResponse struct {
	Slot        string `json:"slot"`         // The label of the slot.
	RotateEvery int    `json:"rotate_every"` // The maximum age of a code in days, or 0 for no limit.
}

// ListForecasts returns what would happen if a node restarted now: which slots would stay closed, and
// which applications would stop. For other nodes, it is based on what they last reported.
var ListForecasts = declare[[]coverage.Forecast](Spec{
	Name: "ListForecasts", Summary: "Show what a restart would do",
	Method: get, Path: "/forecast", May: model.MayView, Reach: Network,
}, ListForecastsRequest{Node: "node2"})

// ListForecastsRequest is the request of ListForecasts.
type ListForecastsRequest struct {
	Node string `query:"node" json:"-"` // Only this node. The default is all.
}

// A CodeCarrier is a request with authentication codes of tokens.
type CodeCarrier interface{ AuthenticationCodes() [][]byte }

func (q CodeRequest) AuthenticationCodes() [][]byte         { return [][]byte{q.Code} }
func (q ChangeCodeRequest) AuthenticationCodes() [][]byte   { return [][]byte{q.Old, q.New} }
func (q SetModeRequest) AuthenticationCodes() [][]byte      { return [][]byte{q.Old, q.New} }
func (q LeaveCustodyRequest) AuthenticationCodes() [][]byte { return [][]byte{q.New} }

func (q ActivateSlotsRequest) AuthenticationCodes() (codes [][]byte) {
	for _, c := range q.Codes {
		codes = append(codes, c.Code)
	}
	return codes
}
