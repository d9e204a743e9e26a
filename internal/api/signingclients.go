package api

import (
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/signing"
)

// ListSigningClients returns the programs that may request signatures over HTTPS, ordered by name.
var ListSigningClients = declare[[]cluster.SigningClient](Spec{
	Name: "ListSigningClients", Summary: "List signing clients",
	Method: get, Path: "/signing-clients", May: cluster.MayView, Reach: Network,
}, Page{})

// AddSigningClient lets a program request signatures with keys of a slot. Without a certificate, the program
// gets an access token, which is shown only in this response. If a policy applies, the token works once
// the request is approved. An API token cannot do this, because the new credential would outlast it.
var AddSigningClient = declare[AddSigningClientResponse](Spec{
	Name: "AddSigningClient", Summary: "Add a signing client",
	Method: post, Path: "/signing-clients", May: cluster.MayManageKeys,
}, signing.NewClient{Name: "build-server", Slot: "payments", Keys: []string{"release-2026"}, Uses: []string{cluster.UseOther}, Days: 90, PerMinute: 600})

// AddSigningClientResponse is the response of AddSigningClient.
type AddSigningClientResponse struct {
	signing.Added
	Pending
	Warnings []string `json:"warnings,omitempty"` // Why the client cannot use keys that it names.
}

// ChangeSigningClient changes the slot, keys or limits of a signing client, and keeps its token or certificate.
// It needs a role for the current slot and for the new one. A change that allows more needs the same approvals
// as adding a client. An API token cannot do this.
var ChangeSigningClient = declare[ChangeSigningClientResponse](Spec{
	Name: "ChangeSigningClient", Summary: "Change a signing client",
	Method: put, Path: "/signing-clients/:name", May: cluster.MayManageKeys,
}, ChangeSigningClientRequest{SigningClientRef: exampleSigningClient, ClientChange: signing.ClientChange{Keys: &[]string{"release-2027"}, Days: 90}})

// ChangeSigningClientRequest is the request of ChangeSigningClient.
type ChangeSigningClientRequest struct {
	SigningClientRef
	signing.ClientChange
}

// ChangeSigningClientResponse is the response of ChangeSigningClient.
type ChangeSigningClientResponse struct {
	cluster.SigningClient
	Warnings []string `json:"warnings,omitempty"` // Why the client cannot use keys that it names.
}

// ResumeSigningClient lets a client that a restore has suspended sign again, with the same token or certificate.
// It needs the same approvals as adding a client.
var ResumeSigningClient = declare[None](Spec{
	Name: "ResumeSigningClient", Summary: "Resume a signing client",
	Method: post, Path: "/signing-clients/:name/resume", May: cluster.MayManageKeys, Lenient: true,
}, exampleSigningClient)

// RevokeSigningClient revokes a signing client on all nodes.
var RevokeSigningClient = declare[None](Spec{
	Name: "RevokeSigningClient", Summary: "Revoke a signing client",
	Method: del, Path: "/signing-clients/:name", May: cluster.MayManageKeys, Reach: Network,
}, exampleSigningClient)

// SigningClientRef names a signing client.
type SigningClientRef struct {
	Name string `path:"name" json:"-"` // The name of the signing client.
}

var exampleSigningClient = SigningClientRef{Name: "build-server"}
