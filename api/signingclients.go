package api

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/clients/onnodes"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/pkcs11/failover"
)

// ListSigningClients returns the programs that may use keys over HTTPS or with the PKCS#11 module, ordered by name.
var ListSigningClients = declare[[]signing.ClientStatus](Spec{
	Name: "ListSigningClients", Summary: "List clients",
	Method: get, Path: "/signing-clients", May: model.MayView, Reach: Network,
}, Page{})

// GetSigningClient returns one client, with any reasons why it cannot use its keys or rights.
var GetSigningClient = declare[GetSigningClientResponse](Spec{
	Name: "GetSigningClient", Summary: "Show a client",
	Method: get, Path: "/signing-clients/:name", May: model.MayView, Reach: Network, ForJobs: true,
}, exampleSigningClient)

// GetSigningClientResponse is the response of GetSigningClient.
type GetSigningClientResponse struct {
	signing.ClientStatus
	Warnings []string `json:"warnings,omitempty"`      // Why the client cannot use keys that it names, or rights that it has.
	Unusable []string `json:"unusable_keys,omitempty"` // The keys that it names, and cannot use.

	Setup    *onnodes.Setup     `json:"setup,omitempty"`    // What a program on this node needs, for a client on the nodes.
	Failures []failover.Failure `json:"failures,omitempty"` // The latest failed requests of its programs on this node.

	OtherNodes []string `json:"other_nodes,omitempty"` // The URLs of the other nodes, for a job that must outlast this one.
}

// AddSigningClient lets a program request signatures with keys of a slot. Without a certificate, the program
// gets a client secret, a PKCS#11 client gets an enrollment code, and a client on the nodes a PIN. These are shown only in this response.
// If a policy applies, they work once the request is approved. With an API token, this always needs approval, and the
// response has no credential: the owner of the token collects it in WebConf.
var AddSigningClient = declare[AddSigningClientResponse](Spec{
	Name: "AddSigningClient", Summary: "Add a client",
	Method: post, Path: "/signing-clients", May: model.MayManageKeys, Reach: Network,
	Risky: []string{"clients create"},
}, signing.NewClient{Name: "build-server", Slot: "payments", Keys: []string{"release-2026"}, Uses: []string{model.UseOther}, Days: 90, PerMinute: 600})

// AddSigningClientResponse is the response of AddSigningClient and CreateEnrollmentCode.
type AddSigningClientResponse struct {
	signing.Added
	Pending
	Warnings []string `json:"warnings,omitempty"`      // Why the client cannot use keys that it names, or rights that it has.
	Unusable []string `json:"unusable_keys,omitempty"` // The keys that it names, and cannot use.

	Setup *onnodes.Setup `json:"setup,omitempty"` // What a program on this node needs, for a client on the nodes.
}

// CreateEnrollmentCode gives a PKCS#11 client a new enrollment code, which is shown only in this response. The machine
// that enrolls with it replaces the client's current one. After a restore or a forced recovery, the code ends the old machine's
// access, and opens a client that was open without an end before. Any other closed client stays closed.
// For a client for replicas, the code creates or replaces the credential that they share.
// A client on the nodes gets a new PIN instead, which ends the old one at once. An HTTPS client that an API token has created gets its
// first client secret. It needs the same approvals as adding a client. An API token cannot do this.
var CreateEnrollmentCode = declare[AddSigningClientResponse](Spec{
	Name: "CreateEnrollmentCode", Summary: "Create a new enrollment code for a PKCS#11 client",
	Method: post, Path: "/signing-clients/:name/code", May: model.MayManageKeys,
	Risky: []string{"clients new-code"},
}, SigningClientRef{Name: "ejbca"})

// ChangeSigningClient changes the slot, keys, rights or limits of a client, and keeps its secret or certificate.
// It needs a role for the current slot and for the new one. A change that allows more needs the same approvals
// as adding a client. With an API token, each change needs approval.
var ChangeSigningClient = declare[ChangeSigningClientResponse](Spec{
	Name: "ChangeSigningClient", Summary: "Change a client",
	Method: put, Path: "/signing-clients/:name", May: model.MayManageKeys, Reach: Network,
	Risky: []string{"clients change"},
}, ChangeSigningClientRequest{SigningClientRef: exampleSigningClient, ClientChange: signing.ClientChange{Keys: &[]string{"release-2027"}, Days: 90}})

// ChangeSigningClientRequest is the request of ChangeSigningClient.
type ChangeSigningClientRequest struct {
	SigningClientRef
	signing.ClientChange
}

// ChangeSigningClientResponse is the response of ChangeSigningClient.
type ChangeSigningClientResponse struct {
	model.Client
	Warnings []string `json:"warnings,omitempty"`      // Why the client cannot use keys that it names, or rights that it has.
	Unusable []string `json:"unusable_keys,omitempty"` // The keys that it names, and cannot use.

	// If the request takes something from the client, or switches the record on: the nodes that have not confirmed it. They may serve the
	// client as before until they reach the others.
	Unconfirmed []string `json:"unconfirmed,omitempty"`
}

// CloseSigningClient stops a client from using keys until it is opened, including its requests that are waiting. It needs no
// approval, and withdraws the requests to open the client. It needs a majority of the nodes, and waits a few seconds for the others.
var CloseSigningClient = declare[CloseSigningClientResponse](Spec{
	Name: "CloseSigningClient", Summary: "Close a client",
	Method: post, Path: "/signing-clients/:name/close", May: model.MayManageKeys, Reach: Network, ForJobs: true,
}, CloseSigningClientRequest{SigningClientRef: exampleSigningClient, Reason: "The build server is compromised"})

// CloseSigningClientRequest is the request of CloseSigningClient.
type CloseSigningClientRequest struct {
	SigningClientRef
	Reason string `json:"reason,omitempty"` // For the audit log; up to 300 bytes.
	// For a job that ends its own period: the "index" of the client's "switched". The requests to open the client then stay. If that period is
	// over, the call fails with the code expired.
	Period uint64 `json:"period,omitempty"`
}

// CloseSigningClientResponse is the response of CloseSigningClient.
type CloseSigningClientResponse struct {
	model.Client
	Unconfirmed []string `json:"unconfirmed"` // The nodes that have not confirmed it. They may serve the client until they reach the others.
}

// OpenSigningClient lets a client use its keys, for a period or until it is closed. It needs the same approvals as adding a client,
// unless it shortens the time for which the client is open. A period begins with the last approval. With an API token, this always needs
// approval, and the client must be closed.
var OpenSigningClient = declare[model.Client](Spec{
	Name: "OpenSigningClient", Summary: "Open a client",
	Method: post, Path: "/signing-clients/:name/open", May: model.MayManageKeys, Reach: Network, ForJobs: true,
	Risky: []string{"clients open", "clients run"},
}, OpenSigningClientRequest{SigningClientRef: exampleSigningClient, Seconds: 1800, Reason: "Release 2.4"})

// OpenSigningClientRequest is the request of OpenSigningClient.
type OpenSigningClientRequest struct {
	SigningClientRef
	Seconds int    `json:"seconds,omitempty"` // How long it is open, up to 30 days. By default, until it is closed.
	Reason  string `json:"reason,omitempty"`  // For the approvers, the audit log and the records of uses in the period; up to 300 bytes.
}

// ResumeSigningClient is another name for opening a client without a period. It needs the same approvals as adding a client.
var ResumeSigningClient = declare[None](Spec{
	Name: "ResumeSigningClient", Summary: "Open a client without a period",
	Method: post, Path: "/signing-clients/:name/resume", May: model.MayManageKeys, Lenient: true,
	Risky: []string{"clients open"},
}, exampleSigningClient)

// RevokeSigningClient revokes a client. It needs a majority of the nodes, and waits a few seconds for the others.
var RevokeSigningClient = declare[RevokeSigningClientResponse](Spec{
	Name: "RevokeSigningClient", Summary: "Revoke a client",
	Method: del, Path: "/signing-clients/:name", May: model.MayManageKeys, Reach: Network,
	Risky: []string{"clients remove"},
}, exampleSigningClient)

// RevokeSigningClientResponse is the response of RevokeSigningClient.
type RevokeSigningClientResponse struct {
	Unconfirmed []string `json:"unconfirmed"` // The nodes that have not confirmed it. They may serve the client until they reach the others.
}

// SigningClientRef names a client.
type SigningClientRef struct {
	Name string `path:"name" json:"-"` // The name of the client.
}

var exampleSigningClient = SigningClientRef{Name: "build-server"}
