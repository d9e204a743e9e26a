package api

import "github.com/keyferry/keyferry/cluster/model"

// DownloadInventoryCSV returns all keys, certificates and HSMs that the caller may see as a table. It has a row for each key on each
// token, with its fingerprint, certificate, backup and programs, and also lists destroyed keys. Tokens in closed slots and on
// nodes that cannot be reached are marked as not checked.
var DownloadInventoryCSV = declare[File](Spec{
	Name: "DownloadInventoryCSV", Summary: "Download the inventory as CSV",
	Method: get, Path: "/inventory/csv", May: model.MayView, Reach: Network, Produces: "text/csv",
}, None{})

// DownloadInventoryCycloneDX returns the same as DownloadInventoryCSV, as a cryptographic bill of materials in CycloneDX 1.6.
var DownloadInventoryCycloneDX = declare[File](Spec{
	Name: "DownloadInventoryCycloneDX", Summary: "Download the inventory as CycloneDX",
	Method: get, Path: "/inventory/cyclonedx", May: model.MayView, Reach: Network, Produces: "application/vnd.cyclonedx+json",
}, None{})
