package api

import (
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/members/nodekey"
	"github.com/keyferry/keyferry/node/members/webcert"
	"github.com/keyferry/keyferry/node/status/figures"
	"github.com/keyferry/keyferry/node/status/situation"
)

// GetStatus returns the state of this node and its cluster, with the current problems. On the Unix
// socket it also works while the node is new or sealed.
var GetStatus = declare[Status](Spec{
	Name: "GetStatus", Summary: "Get the status",
	Method: get, Path: "/status", May: model.MayView, Reach: Network, Always: true,
}, None{})

// Status is the state of a node and its cluster, as that node sees it.
type Status struct {
	Node    string  `json:"node"`           // The name of this node.
	Version string  `json:"version"`        // The version of its program.
	Uptime  float64 `json:"uptime_seconds"` // Seconds since its daemon started.
	// Whether the node takes part in a cluster. If it is new or sealed, this is false, and all fields
	// about the cluster are empty.
	Member      bool                `json:"member"`
	Cluster     ClusterName         `json:"cluster,omitzero"`
	WebConf     string              `json:"webconf,omitempty"`            // The URL of WebConf on this node.
	Fingerprint string              `json:"fingerprint,omitempty"`        // The SHA-256 fingerprint of the node's own TLS certificate.
	Reloaded    node.Reloaded       `json:"last_reload,omitzero"`         // The result of the last reload of the configuration.
	Console     webcert.Status      `json:"console_certificate,omitzero"` // The certificate of WebConf, if the configuration names one.
	Removed     time.Time           `json:"removed,omitzero"`             // When the node learned that it was removed from the cluster.
	Left        *node.LeftBehind    `json:"left,omitempty"`               // Set if another node was forced to continue without this one.
	Quorum      bool                `json:"quorum"`                       // Whether the cluster has a majority. Without one, nothing can be changed.
	Leader      string              `json:"leader,omitempty"`             // The name of the leader.
	Role        string              `json:"role,omitempty"`               // This node's role in Raft, such as leader or follower.
	Nodes       []NodeStatus        `json:"nodes"`                        // All nodes, including this one.
	Slots       SlotCount           `json:"slots"`
	Keys        coverage.Summary    `json:"keys"`     // The keys of the whole cluster.
	Sealing     nodekey.Sealing     `json:"sealing"`  // The protection of the stored codes, and why the node is sealed if it is.
	Problems    []situation.Problem `json:"problems"` // The problems that need attention, the most severe first.

	// Whether the cluster only rehearses a restore. A sealed node reports that too.
	Rehearsal bool `json:"rehearsal,omitempty"`

	// The next ceremony. Only a cluster that is declared an offline machine has it.
	Ceremony *situation.Ceremony `json:"ceremony,omitempty"`
}

// ClusterName identifies a cluster.
type ClusterName struct {
	ID   string `json:"id"`   // The unique ID of the cluster.
	Name string `json:"name"` // The name that it was created with.
}

// NodeStatus is the state of one node of the cluster.
type NodeStatus struct {
	Name string `json:"name"` // The name of the node.
	// The state of its membership: initializing, connecting or connected. It stays connected while it is offline.
	Status  string     `json:"status"`
	Answers bool       `json:"answers"`                  // Whether it is online.
	Runs    bool       `json:"runs,omitempty"`           // Whether its daemon is known to run. If it is not online, a problem says why.
	WebConf string     `json:"webconf"`                  // The URL of its WebConf.
	Peer    string     `json:"peer,omitempty"`           // The host and port at which other nodes reach it.
	Version string     `json:"version"`                  // The version of its program.
	Older   bool       `json:"older,omitempty"`          // Whether it must be upgraded, because other nodes have a newer program.
	Voter   bool       `json:"voter"`                    // Whether it has a vote.
	Blocked bool       `json:"blocked,omitempty"`        // Whether it is online, but cannot acknowledge changes. A problem says why.
	Uptime  float64    `json:"uptime_seconds,omitempty"` // Missing if the node is offline or runs an older version.
	Clock   *NodeClock `json:"clock,omitempty"`          // Missing until the node has answered.
}

// NodeClock compares the clock of a node with that of the node that answers.
type NodeClock struct {
	Ahead  float64 `json:"ahead"`      // Seconds that it is ahead; negative if it is behind.
	Within float64 `json:"within"`     // The largest possible error of the measurement, in seconds.
	Past   bool    `json:"past_limit"` // Whether the difference exceeds the setting clock_limit.
}

// SlotCount counts the slots of this node.
type SlotCount struct {
	Active int `json:"active"` // The slots that are active.
	Total  int `json:"total"`  // All slots.
}

// GetOverview returns the verdict and the figures that WebConf shows on its overview, as text for people. For numbers, use the status or the metrics.
var GetOverview = declare[figures.Lines](Spec{
	Name: "GetOverview", Summary: "Get the overview of the cluster",
	Method: get, Path: "/overview", May: model.MayView, Reach: Network,
}, None{})

// ListAlerts returns the problems of all nodes that are online, the most urgent first. The status has only those that this node detects.
var ListAlerts = declare[[]situation.Problem](Spec{
	Name: "ListAlerts", Summary: "List the alerts of the cluster",
	Method: get, Path: "/alerts", May: model.MayView, Reach: Network,
}, None{})

// GetLog returns the last lines of the daemon's log, which it keeps in memory.
var GetLog = declare[Log](Spec{
	Name: "GetLog", Summary: "Get the recent log of the daemon",
	Method: get, Path: "/log", May: model.MayManageNodes, Always: true,
}, None{})

// Log is the response of GetLog.
type Log struct {
	Text string `json:"text"` // The lines, oldest first.
}

// Reload makes the daemon read its configuration file again, without closing a slot. The response
// names the settings that need a restart. An invalid file changes nothing.
var Reload = declare[node.Reloaded](Spec{
	Name: "Reload", Summary: "Reload the configuration file",
	Method: post, Path: "/reload", May: model.MayManageNodes, Always: true, Lenient: true,
}, None{})

// SetProtection chooses what protects the key that encrypts the codes that this node stores. It creates
// a new key, and replaces the generated codes of the node's slots. In a job or through another node, it can only
// replace file by tpm.
var SetProtection = declare[SetProtectionResponse](Spec{
	Name: "SetProtection", Summary: "Choose what protects the stored authentication codes",
	Method: post, Path: "/protection", May: model.MayManageCodes,
}, SetProtectionRequest{By: model.ByTPM})

// SetProtectionRequest is the request of SetProtection.
type SetProtectionRequest struct {
	By         string `json:"by"`                  // One of file, passphrase and tpm.
	Passphrase []byte `json:"passphrase,omitzero"` // The new passphrase, if by is passphrase.
}

// SetProtectionResponse is the response of SetProtection.
type SetProtectionResponse struct {
	nodekey.Sealing
	OldCodes []string `json:"old_codes,omitzero"` // The slots whose generated codes could not be replaced yet. The node keeps trying.
}

// Unseal opens the node key after a start. The node then rejoins its cluster and activates its
// generated slots.
var Unseal = declare[nodekey.Sealing](Spec{
	Name: "Unseal", Summary: "Unseal this node",
	Method: post, Path: "/unseal", May: model.MayManageCodes, Always: true,
}, UnsealRequest{Passphrase: []byte("example-passphrase")})

// UnsealRequest is the request of Unseal.
type UnsealRequest struct {
	Passphrase []byte `json:"passphrase,omitzero"` // The passphrase of the node key. Omit it if a TPM protects the key.
}
