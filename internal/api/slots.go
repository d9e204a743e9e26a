package api

import "github.com/keyferry/keyferry/cluster"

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
