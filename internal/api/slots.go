package api

import (
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/slots"
)

// ListSlots returns the slots of the cluster, and the state of their tokens on this node.
var ListSlots = declare[ListSlotsResponse](Spec{
	Name: "ListSlots", Summary: "List slots",
	Method: get, Path: "/slots", May: cluster.MayView, Reach: Network,
}, None{})

// ListSlotsResponse is the response of ListSlots.
type ListSlotsResponse struct {
	Node    string          `json:"node"`    // The name of this node.
	Here    []slots.View    `json:"here"`    // The slots that have a token on this node.
	Slots   []cluster.Slot  `json:"slots"`   // All slots of the cluster, ordered by label.
	Removed []slots.Removed `json:"removed"` // Removed slots and tokens whose guards the cluster remembers.
}

// SetLevel sets the security level of a node's token. A key is never copied to a token of a lower level.
var SetLevel = declare[cluster.Seat](Spec{
	Name: "SetLevel", Summary: "Set the security level of a token",
	Method: post, Path: "/slots/:label/level", May: cluster.MayManageCodes, Reach: Network,
}, SetLevelRequest{SlotRef: exampleSlot, Node: "node2", Level: 3})

// SetLevelRequest is the request of SetLevel.
type SetLevelRequest struct {
	SlotRef
	Node  string `json:"node,omitzero"`  // The node with the token. The default is this node.
	Level int    `json:"level,omitzero"` // From 1 to 3, or 0 for none.
}
