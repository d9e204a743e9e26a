package api

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage/explain"
	"github.com/keyferry/keyferry/node/hsms/modules"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/slots"
)

// ListSlots returns the slots of the cluster, and the state of their tokens on this node.
var ListSlots = declare[ListSlotsResponse](Spec{
	Name: "ListSlots", Summary: "List slots",
	Method: get, Path: "/slots", May: model.MayView, Reach: Network,
}, None{})

// ListSlotsResponse is the response of ListSlots.
type ListSlotsResponse struct {
	Node    string          `json:"node"`    // The name of this node.
	Here    []slots.View    `json:"here"`    // The slots that have a token on this node.
	Slots   []model.Slot    `json:"slots"`   // All slots of the cluster, ordered by label.
	Removed []slots.Removed `json:"removed"` // The removed slots and tokens whose security settings the cluster remembers.

	// The nodes that do not answer this node. Their tokens have the state "unknown".
	Offline []string `json:"offline_nodes,omitempty"`
	// What these nodes reported last of their tokens.
	LastStates []LastState `json:"last_states,omitempty"`
}

// PreviewSlot returns the nodes and settings that CreateSlot would choose, and what would come back: a token
// that was removed, with its mode and the synchronization of its slot. It changes nothing.
var PreviewSlot = declare[slots.Return](Spec{
	Name: "PreviewSlot", Summary: "Preview the creation of a slot",
	Method: get, Path: "/new-slot", May: model.MayManageSlots, Reach: Network,
}, PreviewSlotRequest{Label: "payments"})

// PreviewSlotRequest is the request of PreviewSlot.
type PreviewSlotRequest struct {
	Label  string `query:"label" json:"-"`  // The label of the slot.
	Module string `query:"module" json:"-"` // The name of the PKCS#11 module.
	Serial string `query:"serial" json:"-"` // The serial number of an existing token.
	For    string `query:"for" json:"-"`    // What the slot is for, to get a proposal: root-ca (or offline-root), online-ca, servers or escrow.
}

// InspectToken counts the keys of an existing token that Keyferry can copy, before CreateSlot takes the
// token over. It tries the code once, records that in the audit log, and changes nothing on the token.
// The caller's next dry run of CreateSlot also names the keys that cannot be copied.
var InspectToken = declare[slots.Inspection](Spec{
	Name: "InspectToken", Summary: "Count the keys of an existing token that can be copied",
	Method: post, Path: "/new-slot/inspect", May: model.MayManageSlots, Reach: Network,
}, slots.ExistingToken{Label: "LegacyCA", Serial: "453cf2bfe294c9ec", Code: []byte("example-code")})

// CreateSlot creates a slot on all nodes, or on those in nodes. On a node that lacks an existing slot, it
// adds that node. The token of this node is a new one, or the existing one that serial names.
//
// The response describes the token of this node. If another node is offline or fails, the error names it,
// and the other tokens stay. A call that another node has passed on creates only one token. For several nodes, the work is a
// job of the kind "nodes", which continues if the caller gives up.
//
// The mode is "generated", "manual" or "kept". All but a new token in generated mode need the code,
// in base64. If the request must be confirmed, the error lists the fields to set.
//
// While the call runs, a job of the kind "create" shows its progress, except on a software token.
var CreateSlot = declare[CreateSlotResponse](Spec{
	Name: "CreateSlot", Summary: "Create a slot",
	Method: post, Path: "/slots", May: model.MayManageSlots, Reach: Network,
	Risky: []string{"slots create"},
}, slots.Request{NewSlot: slots.NewSlot{Label: "payments"}, For: "servers"})

// CreateSlotResponse is the response of CreateSlot.
type CreateSlotResponse struct {
	slots.View
	Resumed string `json:"resumed,omitempty"` // A human-readable description of the settings that were restored with a removed token.
	Domain  string `json:"domain,omitempty"`  // A human-readable description of whether the token is in the key domain of the slot.
}

// GetSlotLosses returns what is lost if some nodes remove a slot, one after the other.
var GetSlotLosses = declare[[]slots.RemovalPreview](Spec{
	Name: "GetSlotLosses", Summary: "Get what is lost if nodes remove a slot",
	Method: get, Path: "/slots/:slot/losses", May: model.MayManageSlots, Reach: Network,
}, SlotLossesRequest{SlotRef: exampleSlot, Nodes: "node1,node2"})

// SlotLossesRequest is the request of GetSlotLosses.
type SlotLossesRequest struct {
	SlotRef
	Nodes string `query:"nodes" json:"-"` // Their names, separated by commas. Those that do not have the slot are left out.
}

// RemoveSlot removes a slot from this node. Its token stays in the HSM with its keys.
var RemoveSlot = declare[slots.RemovalPreview](Spec{
	Name: "RemoveSlot", Summary: "Remove a slot from this node",
	Method: post, Path: "/slots/:slot/remove", May: model.MayManageSlots, Reach: Network,
	Risky: []string{"slots remove"},
}, RemoveSlotRequest{SlotRef: exampleSlot, Confirm: true})

// RemoveSlotRequest is the request of RemoveSlot.
type RemoveSlotRequest struct {
	SlotRef
	Confirm bool `json:"confirm,omitzero"` // Remove it even if something is lost, such as a key that no other node has.
}

// ForgetSlot deletes what the cluster remembers of the removed slots and tokens with a label, and
// returns it. No token and no key is deleted.
var ForgetSlot = declare[[]slots.Removed](Spec{
	Name: "ForgetSlot", Summary: "Forget the protections of removed tokens",
	Method: post, Path: "/slots/:slot/forget", May: model.MayManageCodes, Reach: Network,
	Risky: []string{"slots forget"},
}, ForgetSlotRequest{SlotRef: exampleSlot, Confirm: true})

// ForgetSlotRequest is the request of ForgetSlot.
type ForgetSlotRequest struct {
	SlotRef
	Confirm bool `json:"confirm,omitzero"` // Accept that tokens and keys can come back without their security level, allowed purposes and accounts.
}

// AdmitToken admits a node's token to a slot whose code people have on other nodes. Until then, no
// keys are copied to or from that token.
var AdmitToken = declare[model.Seat](Spec{
	Name: "AdmitToken", Summary: "Admit a token to a slot",
	Method: post, Path: "/slots/:slot/admit", May: model.MayManageCodes, Reach: Network,
	Risky: []string{"slots admit"},
}, AdmitTokenRequest{SlotRef: exampleSlot, Node: "node2"})

// AdmitTokenRequest is the request of AdmitToken.
type AdmitTokenRequest struct {
	SlotRef
	Node string `json:"node"` // The node with the token.
}

// SetLevel sets the security level of a node's token. A key is never copied to a token of a lower level.
var SetLevel = declare[model.Seat](Spec{
	Name: "SetLevel", Summary: "Set the security level of a token",
	Method: post, Path: "/slots/:slot/level", May: model.MayManageCodes, Reach: Network,
	Risky: []string{"slots level"},
}, SetLevelRequest{SlotRef: exampleSlot, Node: "node2", Level: 3})

// SetLevelRequest is the request of SetLevel.
type SetLevelRequest struct {
	SlotRef
	Node  string `json:"node,omitzero"`  // The node with the token. The default is this node.
	Level int    `json:"level,omitzero"` // From 1 to 3, or 0 for none.
}

// TestSlot tests again whether keys can be copied to and from this node's token. The slot must be
// active. The test restarts the token's module and leaves nothing on the token.
//
// The call can take minutes. A job of the kind "test" shows its progress, except on a software token.
var TestSlot = declare[modules.SlotTest](Spec{
	Name: "TestSlot", Summary: "Test what the HSM allows",
	Method: post, Path: "/slots/:slot/test", May: model.MayManageSlots, Reach: Network,
}, exampleSlot)

// GetSlotAccess returns who can use or obtain the keys of a slot, also of a removed one.
var GetSlotAccess = declare[explain.Answer](Spec{
	Name: "GetSlotAccess", Summary: "Show who can use the keys of a slot",
	Method: get, Path: "/slots/:slot/access", May: model.MayView, Reach: Network,
}, exampleSlot)

// GetSlotUses returns what a slot may be used for, and by which accounts.
var GetSlotUses = declare[model.SlotSettings](Spec{
	Name: "GetSlotUses", Summary: "Get the allowed purposes of a slot",
	Method: get, Path: "/slots/:slot/uses", May: model.MayView, Reach: Network,
}, exampleSlot)

// SetSlotUses changes what a slot may be used for, and by which accounts. Fields that are left out
// stay as they are. Programs that use the token through PKCS#11 are not restricted.
var SetSlotUses = declare[model.SlotSettings](Spec{
	Name: "SetSlotUses", Summary: "Change the allowed purposes of a slot",
	Method: put, Path: "/slots/:slot/uses", May: model.MayManageCodes, Reach: Network,
	Risky: []string{"slots purposes"},
}, SetSlotUsesRequest{SlotRef: exampleSlot, Name: new("Payments 2026"), Uses: &[]string{"new-other", "other"}})

// SetSlotUsesRequest is the request of SetSlotUses.
type SetSlotUsesRequest struct {
	SlotRef
	Name     *string   `json:"name,omitzero"`     // The display name.
	Uses     *[]string `json:"uses,omitzero"`     // All allowed purposes, of new-ca, new-ocsp, new-other, ca, ocsp, other and escrow.
	Accounts *string   `json:"accounts,omitzero"` // Which accounts may work with the keys: "all", "selected" or "none".
	Selected *[]string `json:"selected,omitzero"` // The names of the accounts, with "selected".
	Version  *uint64   `json:"version,omitzero"`  // Make the change only if the settings still have this version.

	// If false, CA keys become allowed even if people or applications can take them with the code, because the slot has no key domain.
	// By default, that is refused.
	WithDomain *bool `json:"domain,omitzero"`
}

// GetSyncPolicy returns how the keys of a slot are synchronized, and how many are missing on nodes.
var GetSyncPolicy = declare[keysync.SlotSync](Spec{
	Name: "GetSyncPolicy", Summary: "Get the synchronization settings of a slot",
	Method: get, Path: "/slots/:slot/sync", May: model.MayView, Reach: Network,
}, exampleSlot)

// SetSyncPolicy changes how the keys of a slot are synchronized, and returns the same as GetSyncPolicy.
// Fields that are left out stay as they are. A dry run returns what would happen to the keys instead.
var SetSyncPolicy = declare[SetSyncPolicyResponse](Spec{
	Name: "SetSyncPolicy", Summary: "Change the synchronization settings of a slot",
	Method: put, Path: "/slots/:slot/sync", May: model.MayManageSlots, Reach: Network,
	Risky: []string{"slots sync"},
}, SetSyncPolicyRequest{SlotRef: exampleSlot, Mode: new(model.Automatic), Most: new(50)})

// SetSyncPolicyRequest is the request of SetSyncPolicy.
type SetSyncPolicyRequest struct {
	SlotRef
	Mode         *string   `json:"mode,omitzero"`         // How keys are copied: "automatic", "approval", "manual" or "device".
	Nodes        *[]string `json:"nodes,omitzero"`        // The participating nodes. An empty list means all that have a token in the slot.
	Types        *[]string `json:"types,omitzero"`        // The types of keys that are copied automatically, such as "RSA". An empty list means all.
	Most         *int      `json:"most,omitzero"`         // If a node lacks more keys than this, they wait for release. With 0 there is no limit.
	Seal         *bool     `json:"seal,omitzero"`         // Make a key non-extractable once all participating nodes have it. That cannot be undone.
	BackupFirst  *bool     `json:"backup_first,omitzero"` // Make a key non-extractable only once a backup on another machine restores it. At first, this is true.
	Ready        *int      `json:"ready,omitzero"`        // How many nodes must have a key before it counts as ready. With 0, all participating nodes must.
	Data         *bool     `json:"data,omitzero"`         // Also copy public data objects, in automatic mode.
	Certificates *bool     `json:"certificates,omitzero"` // Also copy certificates that belong to no key, in automatic mode.
	// Withdraw the orders to make these keys non-extractable. Each is named by its label, ID or fingerprint.
	KeepExtractable *[]string `json:"keep_extractable,omitzero"`
	// Seconds after which the other nodes delete a key that a program has deleted on one. With 0 they keep it.
	DeletionsAfter *int    `json:"deletions_after,omitzero"`
	Version        *uint64 `json:"version,omitzero"` // Make the change only if the settings still have this version.
	DryRun         bool    `json:"dry_run,omitzero"` // Change nothing, and return what would happen.
}

// SetSyncPolicyResponse is the new settings, or the result of a dry run.
type SetSyncPolicyResponse = Either[keysync.SlotSync, keysync.Foresight]

// GetWrappingKey returns the wrapping key of a slot, the tokens that have it, and those that this node's token offers.
var GetWrappingKey = declare[slots.WrappingView](Spec{
	Name: "GetWrappingKey", Summary: "Get the wrapping key of a slot",
	Method: get, Path: "/slots/:slot/wrapping-key", May: model.MayView, Reach: Network,
}, exampleSlot)

// SetWrappingKey lets the tokens of a slot copy and back up keys under a key that their owner has put on each
// device. This node's token must have it. The holders of its shares can open all that it wraps.
var SetWrappingKey = declare[slots.WrappingView](Spec{
	Name: "SetWrappingKey", Summary: "Choose the wrapping key of a slot",
	Method: put, Path: "/slots/:slot/wrapping-key", May: model.MayManageCodes,
	Risky: []string{"slots wrapping-key"},
}, SetWrappingKeyRequest{SlotRef: exampleSlot, Name: "yubihsm:0010", Holders: "2 of Ann, Bob and Eve"})

// SetWrappingKeyRequest is the request of SetWrappingKey.
type SetWrappingKeyRequest struct {
	SlotRef
	Name    string `json:"name"`    // The name of a key that GetWrappingKey has found.
	Holders string `json:"holders"` // Who has its shares. This appears on the recovery sheet.
}

// EndWrappingKey stops using the wrapping key of a slot. It stays on the devices, but backups that need it no longer count.
var EndWrappingKey = declare[slots.WrappingView](Spec{
	Name: "EndWrappingKey", Summary: "Stop using the wrapping key of a slot",
	Method: del, Path: "/slots/:slot/wrapping-key", May: model.MayManageCodes,
	Risky: []string{"slots wrapping-key"},
}, exampleSlot)
