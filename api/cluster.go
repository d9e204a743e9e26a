package api

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/recovery"
)

// InviteNode creates an invitation code with which one new node can join the cluster.
var InviteNode = declare[Invitation](Spec{
	Name: "InviteNode", Summary: "Invite a new node",
	Method: post, Path: "/cluster/invitations", May: model.MayManageNodes,
}, InviteNodeRequest{Node: "node3", Hours: 1})

// InviteNodeRequest is the request of InviteNode.
type InviteNodeRequest struct {
	Node  string  `json:"node,omitzero"` // The name that the new node must have. By default any name is accepted.
	Hours float64 `json:"hours"`         // How long the invitation is valid: from one second to 24 hours.
}

// An Invitation holds the data that a new node needs to join. Its code is shown only once.
type Invitation struct {
	node.Invitation
	Whole string `json:"invitation,omitzero"` // The address, fingerprint and code in one value, for "keyferry join" and WebConf.
	Pending
}

// SetVote allows or denies a node a vote. A node without one keeps its keys and serves requests,
// but the cluster does not wait for it.
var SetVote = declare[None](Spec{
	Name: "SetVote", Summary: "Allow or deny a node a vote",
	Method: put, Path: "/cluster/nodes/:node/vote", May: model.MayManageNodes, Reach: Network,
}, SetVoteRequest{NodeRef: exampleNode, May: new(false)})

// SetVoteRequest is the request of SetVote.
type SetVoteRequest struct {
	NodeRef
	May *bool `json:"may"` // Whether the node may have a vote.
}

// CompareNodes checks that all nodes have the same data. Each node computes a hash of it at the
// same log entry. Nodes that are offline are listed with an error, and are not compared.
var CompareNodes = declare[node.Agreement](Spec{
	Name: "CompareNodes", Summary: "Compare the data of all nodes",
	Method: get, Path: "/cluster/agreement", May: model.MayView, Reach: Network,
}, None{})

// RejoinCluster gives up this node's data of the cluster, if CompareNodes reports a split. The node saves
// its audit log in a signed file, and takes the data of the other side at its next start. Its tokens stay.
var RejoinCluster = declare[node.Rejoined](Spec{
	Name: "RejoinCluster", Summary: "Replace this node's data with that of the others",
	Method: post, Path: "/cluster/rejoin", May: model.MayManageNodes,
	Risky: []string{"cluster rejoin"},
}, None{})

// LocateNode tells this node the new address of another, which must prove its identity there. It needs
// no majority. Use it if all nodes have moved: a single one that moves is found automatically.
var LocateNode = declare[None](Spec{
	Name: "LocateNode", Summary: "Tell this node the new address of another",
	Method: put, Path: "/cluster/nodes/:node/address", May: model.MayManageNodes,
}, LocateNodeRequest{NodeRef: exampleNode, Address: "192.0.2.12:7443"})

// LocateNodeRequest is the request of LocateNode.
type LocateNodeRequest struct {
	NodeRef
	Address string `json:"address"` // The node's peer address, as host:port.
}

// GetNodeLosses returns what is lost if a node is removed or its HSM is destroyed, according to the
// node's last report. For an unknown name, member is false.
var GetNodeLosses = declare[NodeLosses](Spec{
	Name: "GetNodeLosses", Summary: "Get what is lost with a node",
	Method: get, Path: "/cluster/nodes/:node/losses", May: model.MayView, Reach: Network,
}, exampleNode)

// NodeLosses is the response of GetNodeLosses.
type NodeLosses struct {
	coverage.Losses
	BackedUp []catalog.Fallback `json:"backed_up,omitempty"` // The keys that only this node has, and what can restore each.
}

// RemoveNode removes another node from the cluster. Its HSM is not changed. Keys that only it has are
// then missing in the cluster: see GetNodeLosses. If one of them is in no backup, the call is refused
// without the ID of that loss. A stolen node needs none, and may be one that a forced recovery has left behind.
var RemoveNode = declare[None](Spec{
	Name: "RemoveNode", Summary: "Remove a node, or declare it stolen",
	Method: del, Path: "/cluster/nodes/:node", May: model.MayManageNodes, Reach: Network,
	Risky: []string{"nodes remove"},
}, RemoveNodeRequest{NodeRef: exampleNode})

// RemoveNodeRequest is the request of RemoveNode.
type RemoveNodeRequest struct {
	NodeRef
	// The node is compromised. Its identity keys and tokens can never join again, and its packages
	// and all open invitations are withdrawn. This cannot be undone.
	Stolen bool `query:"stolen" json:"-"`
}

// ReplaceNode removes a broken node, which must be offline, and invites a new machine with the same
// name. The invitation is valid for 24 hours. A loss needs its ID, as for RemoveNode.
var ReplaceNode = declare[Invitation](Spec{
	Name: "ReplaceNode", Summary: "Replace a broken node",
	Method: post, Path: "/cluster/nodes/:node/replace", May: model.MayManageNodes,
	Risky: []string{"nodes replace"},
}, ReplaceNodeRequest{NodeRef: exampleNode})

// ReplaceNodeRequest is the request of ReplaceNode.
type ReplaceNodeRequest struct {
	NodeRef
}

// GetTheft returns what would be compromised if a node were stolen. It changes nothing.
var GetTheft = declare[coverage.Theft](Spec{
	Name: "GetTheft", Summary: "Get what a theft of a node would compromise",
	Method: get, Path: "/cluster/nodes/:node/theft", May: model.MayView, Reach: Network,
}, exampleNode)

// ListThefts returns the nodes that were declared stolen, the latest first, with the keys that they held.
var ListThefts = declare[[]coverage.Theft](Spec{
	Name: "ListThefts", Summary: "List stolen nodes and their keys",
	Method: get, Path: "/cluster/stolen", May: model.MayView, Reach: Network,
}, None{})

// SettleTheft records that keys of a stolen node were replaced or revoked, or are no longer needed.
var SettleTheft = declare[None](Spec{
	Name: "SettleTheft", Summary: "Mark keys of a stolen node as resolved",
	Method: post, Path: "/cluster/stolen", May: model.MayManageNodes, Reach: Network,
}, SettleTheftRequest{Record: "k7m2q4xw6b3d5hzat2v7c4nr6e"})

// SettleTheftRequest is the request of SettleTheft.
type SettleTheftRequest struct {
	Record string `json:"record"`       // The record of the theft, from ListThefts.
	Key    string `json:"key,omitzero"` // The name of one key, from ListThefts. The default is all keys.
}

// GetRemains returns what is left of a cluster that has lost its majority: how current the data of
// each node is, which keys are not on this node, and the sentence that ForceRecovery needs.
var GetRemains = declare[recovery.Remains](Spec{
	Name: "GetRemains", Summary: "Get what is left after the loss of the majority",
	Method: get, Path: "/cluster/recover", May: model.MayView, Reach: Network,
}, None{})

// ForceRecovery makes this node continue alone after a permanent loss of the majority. The other
// nodes are left behind and have to join again. Make sure that they are off, or there may be two
// clusters. If a policy applies to removing nodes, approvers must first agree in WebConf on this node.
var ForceRecovery = declare[model.Forced](Spec{
	Name: "ForceRecovery", Summary: "Continue with this node alone",
	Method: post, Path: "/cluster/recover", May: model.MayManageNodes,
}, ForceRecoveryRequest{Sentence: "FORCE NODE1 TO RULE WITHOUT NODE2"})

// ForceRecoveryRequest is the request of ForceRecovery.
type ForceRecoveryRequest struct {
	Sentence string `json:"sentence"`        // The sentence from GetRemains, as a confirmation.
	Behind   bool   `json:"behind,omitzero"` // Continue even if a node that is online has newer data, which may be lost.
}

// LeaveCluster prepares this node, which was removed or left behind, to join again. It forgets the
// cluster at its next start, but keeps its tokens and their codes. If a key is only in escrow, and no node
// confirms that the cluster has that copy, the call is refused without the ID of that loss.
//
// The only node of a cluster without keys can leave it too. That ends the cluster, and the node starts
// as a new one within seconds. All of its slots must be active, so that it can list their tokens.
var LeaveCluster = declare[None](Spec{
	Name: "LeaveCluster", Summary: "Prepare a removed node to join again, or end a cluster without keys",
	Method: post, Path: "/cluster/leave", May: model.MayManageNodes, Always: true, Lenient: true,
	Risky: []string{"cluster leave"},
}, None{})

// StayInCluster lets this node, which was left behind, continue with the others that were. Call it on
// each of them if the wrong node was forced to continue.
var StayInCluster = declare[None](Spec{
	Name: "StayInCluster", Summary: "Continue with the nodes that were left behind",
	Method: post, Path: "/cluster/stay", May: model.MayManageNodes, Always: true, Lenient: true,
}, None{})
