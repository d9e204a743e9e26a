package api

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/issuing"
)

// CRLType is the media type of a revocation list in DER (RFC 2585).
const CRLType = "application/pkix-crl"

// MaxCRLFile limits a file with revocation lists, in bytes. The longest CRL fits, also in PEM and UTF-16.
const MaxCRLFile = issuing.MaxCRLFile

// GetCRL returns the settings and the state of a CA key's revocation list, with the certificates
// that the key has signed or revoked. It works on every node, also while the slot is closed.
var GetCRL = declare[issuing.CRLStatus](Spec{
	Name: "GetCRL", Summary: "Get the revocation list of a key",
	Method: get, Path: "/slots/:slot/key/:key/crl", May: model.MayView, Reach: Network,
}, exampleKey)

// SetCRL switches the revocation lists of a CA key on or off, or changes their settings. Switching
// them on needs the key on this node, in an active slot.
var SetCRL = declare[issuing.CRLStatus](Spec{
	Name: "SetCRL", Summary: "Change the settings of a revocation list",
	Method: put, Path: "/slots/:slot/key/:key/crl", May: model.MayManageKeys, Reach: Network,
	Risky: []string{"keys crl enable", "keys crl disable"},
}, SetCRLRequest{exampleKey, issuing.CRLChange{On: new(true), Public: new(true)}})

// SetCRLRequest is the request of SetCRL.
type SetCRLRequest struct {
	KeyRef
	issuing.CRLChange
}

// RevokeCertificate revokes a certificate that the CA key in the path has signed. This cannot be
// undone. It also signs a new CRL, unless sign is false. If no CRL can be signed, as while the slot is
// closed, the call fails. The revocation is then still recorded, provided that CRLs are switched on.
// Repeating the call signs the CRL.
var RevokeCertificate = declare[CRLResult](Spec{
	Name: "RevokeCertificate", Summary: "Revoke a certificate",
	Method: post, Path: "/slots/:slot/key/:key/crl/revoke", May: model.MayManageKeys, Reach: Network,
	Risky: []string{"keys crl revoke"},
}, exampleRevoking)

// PreviewRevocation returns what RevokeCertificate would do, and changes nothing.
var PreviewRevocation = declare[issuing.Review](Spec{
	Name: "PreviewRevocation", Summary: "Preview a revocation",
	Method: post, Path: "/slots/:slot/key/:key/crl/revoke/preview", May: model.MayManageKeys, Reach: Network,
}, exampleRevoking)

// RevokeCertificateRequest is the request of RevokeCertificate and PreviewRevocation.
type RevokeCertificateRequest struct {
	KeyRef
	issuing.Revoking
}

var exampleRevoking = RevokeCertificateRequest{KeyRef: exampleKey, Revoking: issuing.Revoking{Serial: "5f3a9c01", Reason: "superseded", Unrecorded: true}}

// A CRLResult describes an action on a revocation list, and the CRL afterwards.
type CRLResult struct {
	issuing.Review
	Number string            `json:"number,omitempty"` // The number of the CRL that was signed. Another node may have signed a later one since.
	CRL    issuing.CRLStatus `json:"crl"`
}

// SignCRL signs a CRL with all revocations of a key, and makes it the current one. It needs the
// key on this node, in an active slot.
var SignCRL = declare[CRLResult](Spec{
	Name: "SignCRL", Summary: "Sign a revocation list",
	Method: post, Path: "/slots/:slot/key/:key/crl/sign", May: model.MayManageKeys, Reach: Network,
}, SignCRLRequest{KeyRef: exampleKey})

// SignCRLRequest is the request of SignCRL.
type SignCRLRequest struct {
	KeyRef
	Planned string `json:"planned,omitempty"` // The digest from PreviewCRL, so that nothing else is signed.
}

// PreviewCRL returns what SignCRL would sign, and signs nothing.
var PreviewCRL = declare[issuing.CRLPlan](Spec{
	Name: "PreviewCRL", Summary: "Preview a revocation list",
	Method: get, Path: "/slots/:slot/key/:key/crl/preview", May: model.MayManageKeys, Reach: Network,
}, exampleKey)

// ImportCRL continues the CRLs that the key has signed earlier: later CRLs have their entries, and
// higher numbers. It removes only holds that a later CRL has released. The warnings name the CRLs of other keys, which it leaves out.
var ImportCRL = declare[CRLResult](Spec{
	Name: "ImportCRL", Summary: "Import revocation lists",
	Method: post, Path: "/slots/:slot/key/:key/crl/import", May: model.MayManageKeys, Reach: Network, MaxBody: MaxCRLFile * 3 / 2,
}, exampleImporting)

// PreviewCRLImport returns what ImportCRL would do, and changes nothing.
var PreviewCRLImport = declare[issuing.Review](Spec{
	Name: "PreviewCRLImport", Summary: "Preview an import of revocation lists",
	Method: post, Path: "/slots/:slot/key/:key/crl/import/preview", May: model.MayManageKeys, Reach: Network, MaxBody: MaxCRLFile * 3 / 2,
}, exampleImporting)

// ImportCRLRequest is the request of ImportCRL and PreviewCRLImport.
type ImportCRLRequest struct {
	KeyRef
	issuing.Importing
}

var exampleImporting = ImportCRLRequest{exampleKey, issuing.Importing{File: []byte("-----BEGIN X509 CRL-----\n...")}}

// ConfirmCRL states that a key has signed no later CRL than the one that the cluster knows. It is
// for an unconfirmed CRL whose last published file cannot be imported.
var ConfirmCRL = declare[issuing.CRLStatus](Spec{
	Name: "ConfirmCRL", Summary: "Confirm that no later revocation list exists",
	Method: post, Path: "/slots/:slot/key/:key/crl/confirm", May: model.MayManageKeys, Reach: Network,
}, exampleKey)

// DownloadCRL returns the current CRL of a key. It refuses while the CRL is unconfirmed, lacks a
// revocation or has expired.
var DownloadCRL = declare[File](Spec{
	Name: "DownloadCRL", Summary: "Download a revocation list",
	Method: get, Path: "/slots/:slot/key/:key/crl/file", May: model.MayView, Reach: Network, Produces: CRLType,
}, DownloadCRLRequest{KeyRef: exampleKey})

// DownloadCRLRequest is the request of DownloadCRL.
type DownloadCRLRequest struct {
	KeyRef
	Outdated bool `query:"outdated" json:"-"` // Return the last CRL even if it lacks a revocation or has expired. Do not publish that.
}
