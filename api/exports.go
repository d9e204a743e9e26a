package api

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/export"
)

// ListExports returns the exports that are open, and the recipients of all keys that were exported.
var ListExports = declare[export.Overview](Spec{
	Name: "ListExports", Summary: "List open exports and exported keys",
	Method: get, Path: "/exports", May: model.MayView, Reach: Network,
}, None{})

// OpenExport lets the crypto officers of a slot export some of its keys to one recipient, for a period. It needs the approvals of
// each policy on access to keys, and the period begins with the last one. An API token cannot do this.
var OpenExport = declare[model.Export](Spec{
	Name: "OpenExport", Summary: "Open an export of keys",
	Method: post, Path: "/slots/:slot/exports", May: model.MayManageCodes,
	Risky: []string{"keys open-export"},
}, OpenExportRequest{SlotRef: SlotRef{Slot: "payments"}, Keys: []string{"ca-2026"}, Recipient: "cloud-kms",
	PublicKey: []byte("-----BEGIN PUBLIC KEY-----\n...\n-----END PUBLIC KEY-----\n"), Seconds: 3600})

// OpenExportRequest is the request of OpenExport.
type OpenExportRequest struct {
	SlotRef
	Keys      []string `json:"keys"`             // The labels, IDs or fingerprints of up to 100 keys.
	Recipient string   `json:"recipient"`        // A name for the other system; up to 64 bytes.
	PublicKey []byte   `json:"public_key"`       // The file with its RSA public key: PEM, DER, base64, a certificate or a JWK.
	Seconds   int      `json:"seconds"`          // How long the export is open, up to 7 days.
	Reason    string   `json:"reason,omitempty"` // For the approvers and the audit log; up to 300 bytes.
}

// CloseExport closes the exports of a slot, and withdraws the requests to open one. It needs no approval.
var CloseExport = declare[None](Spec{
	Name: "CloseExport", Summary: "Close an export of keys",
	Method: post, Path: "/slots/:slot/exports/close", May: model.MayCloseExports, Reach: Network,
}, CloseExportRequest{SlotRef: SlotRef{Slot: "payments"}, Recipient: "cloud-kms"})

// CloseExportRequest is the request of CloseExport.
type CloseExportRequest struct {
	SlotRef
	Recipient string `json:"recipient,omitempty"` // The name of the recipient. By default, all exports of the slot are closed.
}

// ExportKey wraps a key of this node's token for the recipient of an open export. The recipient is recorded before the key is wrapped,
// and stays recorded if that fails.
var ExportKey = declare[export.Wrapped](Spec{
	Name: "ExportKey", Summary: "Export a key, wrapped for a recipient",
	Method: post, Path: "/slots/:slot/key/:key/export", May: model.MayManageKeys, Reach: Network,
	Risky: []string{"keys export"},
}, ExportKeyRequest{KeyRef: exampleKey, Hash: "sha256"})

// ExportKeyRequest is the request of ExportKey.
type ExportKeyRequest struct {
	KeyRef
	Recipient string `json:"recipient,omitempty"` // The name of the recipient. It is needed only if several exports of the key are open.
	Hash      string `json:"hash,omitempty"`      // The hash of RSA-OAEP and MGF1 that the recipient expects; "sha256" by default.
}
