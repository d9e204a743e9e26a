package api

import (
	"io"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/syncpkg"
)

// PlanPackage returns which keys of this node other nodes lack, and which of those nodes can receive a package.
var PlanPackage = declare[coverage.Plan](Spec{
	Name: "PlanPackage", Summary: "Show what a package would contain",
	Method: get, Path: "/sync/plan", May: model.MayView, Reach: Network,
}, PlanPackageRequest{Slot: "payments", To: "node2,node3"})

// PlanPackageRequest is the request of PlanPackage.
type PlanPackageRequest struct {
	Slot         string `query:"slot,required" json:"-"` // The label of the slot.
	To           string `query:"to" json:"-"`            // The receiving nodes, separated by commas. The default is all others.
	Certificates bool   `query:"certificates" json:"-"`  // Plan for names and certificates instead of keys.
}

// ListPackages returns the packages that the cluster has recorded or this node stores, the newest first.
var ListPackages = declare[[]coverage.PackageView](Spec{
	Name: "ListPackages", Summary: "List packages",
	Method: get, Path: "/sync/packages", May: model.MayView, Reach: Network,
}, ListPackagesRequest{Slot: "payments", State: "waiting"})

// ListPackagesRequest is the request of ListPackages.
type ListPackagesRequest struct {
	Slot  string `query:"slot" json:"-"`  // Only packages of the slot with this label.
	State string `query:"state" json:"-"` // Only packages in this state: waiting, imported, failed, refused, expired, gone or withdrawn.
	Page
}

// CreatePackage starts a job that creates a package with keys that other nodes lack. The result of
// the job is the SHA-256 of the file, for DownloadPackage on this node. The job fails if the caller
// may not synchronize this slot.
var CreatePackage = declare[StartedJob](Spec{
	Name: "CreatePackage", Summary: "Create a package",
	Method: post, Path: "/sync/packages", May: model.MaySynchronize, Reach: Network, MaxBody: MaxKeyList,
}, CreatePackageRequest{Slot: "payments", To: []string{"node2"}})

// CreatePackageRequest is the request of CreatePackage.
type CreatePackageRequest struct {
	Slot         string   `json:"slot"`                  // The label of the slot.
	To           []string `json:"to,omitzero"`           // The receiving nodes. The default is all that lack a key and can receive it.
	Keys         []string `json:"keys,omitzero"`         // Labels, IDs or fingerprints. The default is all keys that the receivers lack.
	Certificates bool     `json:"certificates,omitzero"` // Include only names and certificates, for nodes that have the keys.
}

// PackageRef names a package that this node stores.
type PackageRef struct {
	Package string `path:"digest" json:"-"` // The ID of the package, or the SHA-256 of its file.
}

var examplePackage = PackageRef{Package: "0123456789abcdef0123456789abcdef"}

// GetPackage returns the header, size and SHA-256 of a package. A node stores only the newest packages
// that it has created or received.
var GetPackage = declare[coverage.Staged](Spec{
	Name: "GetPackage", Summary: "Get a package",
	Method: get, Path: "/sync/packages/:digest", May: model.MayView, Reach: Network,
}, examplePackage)

// DownloadPackage returns the file of a package, with its SHA-256 in the headers ETag and Repr-Digest.
// It supports range requests. The caller needs the permission for the slot of the package.
var DownloadPackage = declare[File](Spec{
	Name: "DownloadPackage", Summary: "Download a package",
	Method: get, Path: "/sync/packages/:digest/file", May: model.MaySynchronize, Reach: Network, Produces: "application/octet-stream", Resumable: true,
}, examplePackage)

// HeadPackage returns the headers of DownloadPackage without the file.
var HeadPackage = declare[File](Spec{
	Name: "HeadPackage", Summary: "Get the headers of a package's download",
	Method: head, Path: "/sync/packages/:digest/file", May: model.MaySynchronize, Reach: Network, Produces: "application/octet-stream",
}, examplePackage)

// UploadPackage checks a package and stores it on this node, for ImportPackage. It imports
// nothing, so the role for any slot is enough.
var UploadPackage = declare[coverage.Staged](Spec{
	Name: "UploadPackage", Summary: "Upload a package",
	Method: post, Path: "/sync/uploads", May: model.MaySynchronize, Reach: Network, MaxBody: MaxPackage,
}, PackageFile{})

// A PackageFile is a request whose body is a package.
type PackageFile struct {
	File io.Reader `body:"application/octet-stream" json:"-"` // The file of the package.
}

// InspectPackage returns the header of a package, and whether it is intact and can be trusted. It
// stores nothing. Only a file that is no package is an error: check the fields of the response.
var InspectPackage = declare[keysync.Inspection](Spec{
	Name: "InspectPackage", Summary: "Check a package without storing it",
	Method: post, Path: "/sync/inspect", May: model.MayView, Reach: Network, MaxBody: MaxPackage,
}, PackageFile{})

// PreviewImport returns what ImportPackage would do with each key, and changes nothing on the token.
var PreviewImport = declare[keysync.Preview](Spec{
	Name: "PreviewImport", Summary: "Preview the import of a package",
	Method: get, Path: "/sync/packages/:digest/preview", May: model.MayView, Reach: Network,
}, examplePackage)

// ImportPackage starts a job that imports the keys of a package into this node's token. Existing keys
// are skipped, so an import can be repeated. The report of the job has the result for each key. The
// job fails if the caller may not synchronize the slot of the package.
var ImportPackage = declare[StartedJob](Spec{
	Name: "ImportPackage", Summary: "Import a package",
	Method: post, Path: "/sync/packages/:digest/import", May: model.MaySynchronize, Reach: Network,
	Risky: []string{"sync import"},
}, examplePackage)

// DownloadReceipt returns the receipt that a node has signed for a package, as a compact JWS. This
// node verifies it first.
var DownloadReceipt = declare[File](Spec{
	Name: "DownloadReceipt", Summary: "Download a receipt",
	Method: get, Path: "/sync/receipts/:package/:node/jws", May: model.MayView, Reach: Network, Produces: "application/jose",
}, DownloadReceiptRequest{Package: examplePackage.Package, Node: "node2"})

// DownloadReceiptRequest is the request of DownloadReceipt.
type DownloadReceiptRequest struct {
	Package string `path:"package" json:"-"` // The ID of the package, or the SHA-256 of its file.
	Node    string `path:"node" json:"-"`    // The node that has imported it.
}

// UploadReceipt verifies the receipt of a node that is not connected, and records it in the cluster.
// Uploading it again changes nothing.
var UploadReceipt = declare[syncpkg.Receipt](Spec{
	Name: "UploadReceipt", Summary: "Upload a receipt",
	Method: post, Path: "/sync/receipts", May: model.MaySynchronize, Reach: Network, MaxBody: MaxPackage,
}, ReceiptFile{})

// VerifyReceipt returns the contents of a receipt if a node has signed it for a package of this
// cluster, and an error otherwise. It records nothing.
var VerifyReceipt = declare[syncpkg.Receipt](Spec{
	Name: "VerifyReceipt", Summary: "Verify a receipt",
	Method: post, Path: "/sync/receipts/verify", May: model.MayView, Reach: Network, MaxBody: MaxPackage,
}, ReceiptFile{})

// A ReceiptFile is a request whose body is a receipt.
type ReceiptFile struct {
	File io.Reader `body:"application/jose" json:"-"` // The receipt, as a compact JWS.
}
