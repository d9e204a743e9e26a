package api

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/identity"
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

// CreateIdentityRequest returns a certificate request for this node, or for all, for an owner whose key is not on
// a node. A new node uses the answer with InitCluster or JoinCluster, a member with InstallCertificates.
var CreateIdentityRequest = declare[IdentityCSR](Spec{
	Name: "CreateIdentityRequest", Summary: "Create a certificate request for this node",
	Method: post, Path: "/identity/request", May: model.MayManageNodes, Always: true,
}, IdentityCSROptions{})

// IdentityCSROptions is the request of CreateIdentityRequest. Only a new node accepts admin_token.
type IdentityCSROptions struct {
	NewKey bool `json:"new_key,omitzero"` // On a member: request a certificate for a new identity key.
	// On a member: add the owner's certificate, and the request of each other node. A node that sends none has its certificate instead.
	AllNodes bool `json:"all_nodes,omitzero"`
	AdminLogin
}

// IdentityCSR is the response of CreateIdentityRequest.
type IdentityCSR struct {
	Request string `json:"request"` // The PKCS #10 request and what all_nodes adds, in PEM.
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

// maxCarried fits a file for or from an offline owner key, as JSON.
const maxCarried = 2 * identity.MaxCarried

// InstallCertificates gives all nodes their certificates from the answer of an offline owner key. If that is a new owner, it replaces
// the current one. A node that fails stops no other, so check the result of each. The call can be repeated.
var InstallCertificates = declare[node.Installation](Spec{
	Name: "InstallCertificates", Summary: "Install the answer of an offline owner key",
	Method: post, Path: "/identity/certificates", May: model.MayManageNodes, MaxBody: maxCarried,
}, InstallCertificatesRequest{Certificates: "-----BEGIN CERTIFICATE-----\n..."})

// InstallCertificatesRequest is the request of InstallCertificates.
type InstallCertificatesRequest struct {
	Certificates string `json:"certificates"`           // The certificates of the nodes and of their owner, in PEM.
	ReplaceOwner bool   `json:"replace_owner,omitzero"` // Confirms that a new owner replaces the current one, which cannot be cancelled.
}

// PreviewIdentityRequests returns what SignIdentityRequests would certify, and with which owner key.
var PreviewIdentityRequests = declare[identity.Proposal](Spec{
	Name: "PreviewIdentityRequests", Summary: "Preview the requests of another cluster",
	Method: post, Path: "/identity/signing/preview", May: model.MayManageNodes, MaxBody: maxCarried,
}, exampleSigningOrder)

// SigningOrder names requests, and the owner key for them.
type SigningOrder struct {
	Requests []string `json:"requests"`           // The files from CreateIdentityRequest.
	Cluster  string   `json:"cluster,omitzero"`   // The name of the cluster that new nodes create or join.
	NewOwner bool     `json:"new_owner,omitzero"` // Create another owner key, even if the HSM has one for the cluster.
	Token    string   `json:"token,omitzero"`     // The label of the owner's token; by default "keyferry-owner".
}

var exampleSigningOrder = SigningOrder{Requests: []string{"-----BEGIN CERTIFICATE REQUEST-----\n..."}}

// SignIdentityRequests certifies the nodes of another cluster on an offline machine. The first time, it creates an owner key for that
// cluster, in a token of its own.
var SignIdentityRequests = declare[SignedRequests](Spec{
	Name: "SignIdentityRequests", Summary: "Sign the requests of another cluster",
	Method: post, Path: "/identity/signing", May: model.MayManageNodes, MaxBody: maxCarried,
}, SignIdentityRequestsRequest{SigningOrder: exampleSigningOrder, Code: exampleCode})

// SignIdentityRequestsRequest is the request of SignIdentityRequests.
type SignIdentityRequestsRequest struct {
	SigningOrder
	Code []byte `json:"code"` // The authentication code of the owner's token, or the one that a new token gets.
}

// SignedRequests is the response of SignIdentityRequests.
type SignedRequests struct {
	identity.Proposal
	Certificates string `json:"certificates"` // The answer, in PEM.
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
