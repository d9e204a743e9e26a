package api

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/coverage"
)

// PEMChain is the media type of certificates in PEM (RFC 8555, section 9.1).
const PEMChain = "application/pem-certificate-chain"

// GetIdentities returns the certificates of the owner and of all nodes, and which nodes trust each other.
var GetIdentities = declare[node.Identities](Spec{
	Name: "GetIdentities", Summary: "Get the identities of the nodes",
	Method: get, Path: "/identity", May: model.MayView, Reach: Network,
}, None{})

// DownloadOwnerCertificate returns the certificate of the cluster's owner, which certifies all nodes.
var DownloadOwnerCertificate = declare[File](Spec{
	Name: "DownloadOwnerCertificate", Summary: "Download the owner's certificate",
	Method: get, Path: "/identity/owner.pem", May: model.MayView, Reach: Network, Produces: PEMChain,
}, None{})

// GetBrowserAuthority returns the certificate that browsers import to accept the nodes. It is valid only
// for the hosts of the nodes, so it changes with them, and with the owner.
var GetBrowserAuthority = declare[node.BrowserAuthority](Spec{
	Name: "GetBrowserAuthority", Summary: "Get the authority for browsers",
	Method: get, Path: "/identity/authority", May: model.MayView, Reach: Network,
}, None{})

// DownloadNodeChain returns the identity certificate of a node, followed by that of its owner.
var DownloadNodeChain = declare[File](Spec{
	Name: "DownloadNodeChain", Summary: "Download the certificates of a node",
	Method: get, Path: "/identity/nodes/:node/chain.pem", May: model.MayView, Reach: Network, Produces: PEMChain,
}, exampleNode)

// CreateIdentityRequest returns a certificate request for this node, for an owner whose key is not on
// a node. A new node uses the certificate with InitCluster or JoinCluster, a member with RenewIdentity.
var CreateIdentityRequest = declare[IdentityCSR](Spec{
	Name: "CreateIdentityRequest", Summary: "Create a certificate request for this node",
	Method: post, Path: "/identity/request", May: model.MayManageNodes, Always: true,
}, IdentityCSROptions{})

// IdentityCSROptions is the request of CreateIdentityRequest. Only a new node accepts admin_token.
type IdentityCSROptions struct {
	NewKey bool `json:"new_key,omitzero"` // On a member: request a certificate for a new identity key.
	AdminLogin
}

// IdentityCSR is the response of CreateIdentityRequest.
type IdentityCSR struct {
	Request string `json:"request"` // The PKCS #10 request, in PEM.
}

// RenewIdentity renews the identity certificate of this node. Packages, receipts and trust stay valid.
// In a job or through another node, it cannot replace the key.
var RenewIdentity = declare[node.Identities](Spec{
	Name: "RenewIdentity", Summary: "Renew the identity of this node",
	Method: post, Path: "/identity/renew", May: model.MayManageNodes, Reach: Network,
}, RenewIdentityRequest{})

// RenewIdentityRequest is the request of RenewIdentity.
type RenewIdentityRequest struct {
	Identity string `json:"identity,omitzero"` // The new certificate in PEM, if the owner key is not on a node.
	NewKey   bool   `json:"new_key,omitzero"`  // Also replace the identity key, and destroy the current one.
}

// EnterAdminCode gives this node the current code of its admin token, after another program has changed it. The code is tried
// once, and stored if the token accepts it.
var EnterAdminCode = declare[None](Spec{
	Name: "EnterAdminCode", Summary: "Enter the authentication code of the admin token",
	Method: post, Path: "/identity/admin-code", May: model.MayManageNodes,
}, EnterAdminCodeRequest{Code: []byte("example-code")})

// EnterAdminCodeRequest is the request of EnterAdminCode.
type EnterAdminCodeRequest struct {
	Code []byte `json:"code,omitzero"` // The current code. Omit it to try the stored one again, after the token was unlocked.
}

// ReplaceOwner begins to replace the owner key of the cluster. Both owners are valid until the new
// one has certified all nodes, and no node can join until then. This cannot be cancelled.
var ReplaceOwner = declare[node.Identities](Spec{
	Name: "ReplaceOwner", Summary: "Replace the owner of the cluster",
	Method: post, Path: "/identity/owner", May: model.MayManageNodes,
}, ReplaceOwnerRequest{})

// ReplaceOwnerRequest is the request of ReplaceOwner.
type ReplaceOwnerRequest struct {
	// The certificate of the new owner in PEM, if its key is not on a node. By default this node
	// creates the key, and all nodes are certified automatically.
	Owner string `json:"owner,omitzero"`
}

// GetTrust returns what depends on the trust of one node in another, and would stop without it.
var GetTrust = declare[coverage.Severed](Spec{
	Name: "GetTrust", Summary: "Get what depends on a trust",
	Method: get, Path: "/identity/trust/:trusting/:trusted", May: model.MayView, Reach: Network,
}, exampleTrust)

// AddTrust lets a node accept packages that another node creates from now on. Trust goes one way.
var AddTrust = declare[None](Spec{
	Name: "AddTrust", Summary: "Let a node trust another",
	Method: put, Path: "/identity/trust/:trusting/:trusted", May: model.MayManageTrust, Reach: Network,
}, exampleTrust)

// RemoveTrust stops a node from accepting packages from another node, including pending ones. Keys that
// were copied earlier stay.
var RemoveTrust = declare[None](Spec{
	Name: "RemoveTrust", Summary: "Remove the trust of a node in another",
	Method: del, Path: "/identity/trust/:trusting/:trusted", May: model.MayManageTrust, Reach: Network,
}, exampleTrust)

// TrustRef names the trust of one node in another.
type TrustRef struct {
	Trusting string `path:"trusting" json:"-"` // The name of the node that accepts packages.
	Trusted  string `path:"trusted" json:"-"`  // The name of the node that sends them.
}

var exampleTrust = TrustRef{Trusting: "node2", Trusted: "node1"}
