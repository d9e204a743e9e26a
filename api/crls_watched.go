package api

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/crlwatch"
)

// ListWatchedCRLs returns the CRLs that slots watch: those of issuers that sign them elsewhere,
// such as an offline root.
var ListWatchedCRLs = declare[[]crlwatch.Status](Spec{
	Name: "ListWatchedCRLs", Summary: "List watched revocation lists",
	Method: get, Path: "/watched-crls", May: model.MayView, Reach: Network,
}, ListWatchedCRLsRequest{})

// ListWatchedCRLsRequest is the request of ListWatchedCRLs.
type ListWatchedCRLsRequest struct {
	Slot string `query:"slot" json:"-"` // Only those that the slot with this label watches.
}

// WatchCRL has a slot watch the CRL of an issuer of its certificates, or brings a later CRL. The node
// verifies it with the issuer's certificate in the slot. What it lists counts as revoked from then on.
var WatchCRL = declare[crlwatch.Status](Spec{
	Name: "WatchCRL", Summary: "Watch the revocation list of an issuer",
	Method: post, Path: "/slots/:slot/watched-crls", May: model.MayManageKeys, Reach: Network, MaxBody: MaxCRLFile * 3 / 2,
}, WatchCRLRequest{exampleSlot, crlwatch.Source{Address: "http://pki.example.com/root.crl"}})

// WatchCRLRequest is the request of WatchCRL.
type WatchCRLRequest struct {
	SlotRef
	crlwatch.Source
}

// UnwatchCRL stops watching the CRL of an issuer. What it has revoked stays revoked.
var UnwatchCRL = declare[None](Spec{
	Name: "UnwatchCRL", Summary: "Stop watching a revocation list",
	Method: del, Path: "/slots/:slot/watched-crls/:issuer", May: model.MayManageKeys, Reach: Network,
}, UnwatchCRLRequest{exampleSlot, "9c41d2e07a"})

// UnwatchCRLRequest is the request of UnwatchCRL.
type UnwatchCRLRequest struct {
	SlotRef
	Issuer string `path:"issuer" json:"-"` // The subject of the issuer, or the beginning of the fingerprint of its key.
}
