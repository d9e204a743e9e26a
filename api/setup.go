package api

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node"
)

// InitCluster creates a cluster with this new node as its first. The response has a setup code
// for creating the first administrator in WebConf. After an interruption, repeat the call.
var InitCluster = declare[node.Founded](Spec{
	Name: "InitCluster", Summary: "Create a cluster",
	Method: post, Path: "/cluster/init", May: model.MayCreateCluster, Always: true,
}, InitClusterRequest{Name: "production"})

// InitClusterRequest is the request of InitCluster.
type InitClusterRequest struct {
	Name string `json:"name"` // The name of the cluster.
	// Declare the cluster an offline machine: one node without clients, which is switched off between ceremonies.
	Offline bool `json:"offline,omitzero"`
	NewIdentity
}

// NewIdentity says how a new node gets its identity. By default it creates a token for its keys,
// and an owner key on a node certifies them.
type NewIdentity struct {
	// The owner's certificate in PEM, if identity does not include it.
	Owner string `json:"owner,omitzero"`
	// If the owner key is not on a node: its answer in PEM to the request from CreateIdentityRequest.
	Identity string `json:"identity,omitzero"`
	AdminLogin
}

// AdminLogin names an existing token for the identity of a new node. It is needed if only the
// HSM's own tools can create tokens.
type AdminLogin struct {
	AdminToken string `json:"admin_token,omitzero"` // The label or serial number of the token.
	AdminCode  []byte `json:"admin_code,omitzero"`  // Its authentication code.
}

// JoinCluster makes this new node a member of a cluster, with an invitation from InviteNode. If the other nodes protect their
// stored codes with a TPM, this one does too.
var JoinCluster = declare[Membership](Spec{
	Name: "JoinCluster", Summary: "Join a cluster",
	Method: post, Path: "/cluster/join", May: model.MayManageNodes, Always: true,
}, JoinClusterRequest{
	Address:     "node1.example.com:7443",
	Fingerprint: "5f0c1d7be2a94c3386e1f47a90bd52c8e6731a0f4d98b2c5a7e03f61d4c8b927",
	Code:        "example-code",
})

// JoinClusterRequest is the request of JoinCluster.
type JoinClusterRequest struct {
	Address     string `json:"address"`     // The host and port from the invitation.
	Fingerprint string `json:"fingerprint"` // The fingerprint from the invitation.
	Code        string `json:"code"`        // The invitation code.
	// Must be true if the cluster is a rehearsal, and only then.
	Rehearsal bool `json:"rehearsal,omitzero"`
	NewIdentity
}

// Membership is the response of JoinCluster.
type Membership struct {
	Cluster     string `json:"cluster"`     // The name of the cluster.
	Node        string `json:"node"`        // The name of this node.
	WebConf     string `json:"webconf"`     // The URL of its WebConf.
	Fingerprint string `json:"fingerprint"` // The SHA-256 fingerprint of its own TLS certificate.

	Protection node.Followed `json:"protection,omitzero"` // Whether the node protects its stored codes as the other nodes do.
}

// CreateFirstCode creates a setup code for setting up this node in a browser. On a new node, the
// code allows creating or joining a cluster. In a cluster without accounts, it allows creating the
// first administrator. It is valid for 24 hours and replaces the previous one.
var CreateFirstCode = declare[FirstCode](Spec{
	Name: "CreateFirstCode", Summary: "Create a setup code for the setup in a browser",
	Method: post, Path: "/first-code", May: model.MayManageAccounts, Always: true,
}, None{})

// FirstCode is the response of CreateFirstCode.
type FirstCode struct {
	Code        string `json:"code"`            // The setup code.
	Fingerprint string `json:"fingerprint"`     // The SHA-256 fingerprint of the certificate that the browser should show.
	WebConf     string `json:"webconf"`         // The URL of WebConf.
	For         string `json:"for"`             // The object that the code sets up: node or administrator.
	Proxy       bool   `json:"proxy,omitempty"` // Whether the browser may show the certificate of a reverse proxy instead.
}
