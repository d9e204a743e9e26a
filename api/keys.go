package api

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/coverage/explain"
	"github.com/keyferry/keyferry/node/keys/inventory"
	"github.com/keyferry/keyferry/node/keys/issuing"
)

// GetKey returns a key with its state on each node, its certificates and its newest backup.
var GetKey = declare[GetKeyResponse](Spec{
	Name: "GetKey", Summary: "Get a key",
	Method: get, Path: "/slots/:slot/key/:key", May: model.MayView, Reach: Network,
}, exampleKey)

// GetKeyResponse is the response of GetKey.
type GetKeyResponse struct {
	coverage.KeyDetails
	BackedUp catalog.Fallback `json:"backed_up"`                 // The source that would restore the key if it were lost.
	Sealing  string           `json:"sealing,omitempty"`         // The condition that the key waits for before it is made non-extractable.
	Clients  []string         `json:"signing_clients,omitempty"` // The clients that may use the key.

	Use string `json:"use"` // The purpose of the key: "ca", "ocsp", "other", or "escrow" for a master escrow key.

	SealOrder model.SealOrder `json:"seal_order,omitzero"` // The order to make the key non-extractable, while a copy is still extractable.

	Unmet model.Unmet `json:"unmet,omitzero"` // The attributes that the key lacks, although the program that created it asked for them.

	Exported []model.Exported `json:"exported,omitempty"` // The recipients that have the key by an export, or may have it.

	Revoked *issuing.Revoked `json:"certificate_revoked,omitempty"` // Set if this cluster or a watched CRL has revoked the key's current certificate.

	Remedies *issuing.Remedies `json:"remedies,omitempty"` // Set if no node can copy the key: the ways to bring it to other nodes.
}

// GetKeyAccess returns who can use or obtain a key, and how. The key may be one that is only in
// escrow or on removed tokens.
var GetKeyAccess = declare[explain.Answer](Spec{
	Name: "GetKeyAccess", Summary: "Show who can use a key",
	Method: get, Path: "/slots/:slot/key/:key/access", May: model.MayView, Reach: Network,
}, exampleKey)

// ListKeyTypes returns the types of keys that this node's token can create. The slot must be
// active on this node.
var ListKeyTypes = declare[[]issuing.KeyType](Spec{
	Name: "ListKeyTypes", Summary: "List the types of keys that a token can create",
	Method: get, Path: "/slots/:slot/keys/types", May: model.MayView, Reach: Network,
}, exampleSlot)

// GetKeyOffer returns the options for a new key on this node's token: the types, whether keys
// must stay on the device, and the PIV slots of a YubiKey. The slot must be active on this node.
var GetKeyOffer = declare[issuing.Offer](Spec{
	Name: "GetKeyOffer", Summary: "Show what can be chosen for a new key",
	Method: get, Path: "/slots/:slot/keys/offer", May: model.MayManageKeys, Reach: Network,
}, exampleSlot)

// CreateKey creates a key pair on this node's token. A slow HSM can take minutes, and continues if
// the caller disconnects. Other nodes get the key as the slot synchronizes keys: use WaitForKeys
// before you rely on it.
var CreateKey = declare[issuing.Created](Spec{
	Name: "CreateKey", Summary: "Create a key",
	Method: post, Path: "/slots/:slot/keys", May: model.MayManageKeys, Reach: Network,
	Risky: []string{"keys create"},
}, CreateKeyRequest{SlotRef: exampleSlot, NewKey: issuing.NewKey{Type: "ec-p384", Label: "root-ca"}})

// CreateKeyRequest is the request of CreateKey.
type CreateKeyRequest struct {
	SlotRef
	issuing.NewKey
	issuing.OnDevice
}

// GetTransportKey returns the public key for which a private key is wrapped before ImportKey. It
// belongs to this node's token, so send both requests to the same node.
var GetTransportKey = declare[GetTransportKeyResponse](Spec{
	Name: "GetTransportKey", Summary: "Get the public key for importing private keys",
	Method: get, Path: "/slots/:slot/keys/receiver", May: model.MayManageKeys, Reach: Network,
}, exampleSlot)

// GetTransportKeyResponse is the response of GetTransportKey.
type GetTransportKeyResponse struct {
	Transport []byte `json:"transport"` // An uncompressed P-521 point; for an HSM without ECDH, an RSA key as SubjectPublicKeyInfo in DER.
}

// ImportKey stores a private key on this node's token. The caller wraps it for the key from
// GetTransportKey, as "keyferry keys import" does, so the node never has it in plaintext. The
// binary values of the example are placeholders.
//
// If the slot has the key but no node can copy it, send it to the node that GetKey names in
// remedies.import_on. It gets the label, ID and purpose that it has in the slot.
var ImportKey = declare[issuing.Created](Spec{
	Name: "ImportKey", Summary: "Import a wrapped private key",
	Method: post, Path: "/slots/:slot/keys/import", May: model.MayManageKeys, Reach: Network,
	Risky: []string{"keys import"},
}, ImportKeyRequest{exampleSlot, issuing.UploadedKey{
	NewKey:  issuing.NewKey{Label: "www"},
	Carried: hsm.Carried{Ephemeral: []byte("example-point"), PackageKey: []byte("example-package-key"), Blob: []byte("example-blob")},
	Public:  []byte("example-public-key"),
}})

// ImportKeyRequest is the request of ImportKey.
type ImportKeyRequest struct {
	SlotRef
	issuing.UploadedKey
}

// RenameKey changes the label or ID of a key on this node's token, and of its public key and
// certificates. Other nodes follow if the keys of the slot are copied automatically or after release.
var RenameKey = declare[KeyChange](Spec{
	Name: "RenameKey", Summary: "Rename a key",
	Method: post, Path: "/slots/:slot/key/:key/rename", May: model.MayManageKeys, Reach: Network,
	Risky: []string{"keys rename"},
}, RenameKeyRequest{exampleKey, inventory.NewNames{Label: "root-ca-2026"}})

// RenameKeyRequest is the request of RenameKey.
type RenameKeyRequest struct {
	KeyRef
	inventory.NewNames
}

// A KeyChange says which key was changed, and where.
type KeyChange struct {
	Fingerprint string `json:"fingerprint"`          // The fingerprint of the key.
	Node        string `json:"node"`                 // The node that has changed its token.
	SameToken   string `json:"same_token,omitempty"` // Other nodes that see the same token, separated by spaces.
	Slot        string `json:"slot"`                 // The label of the slot.
}

// RemoveKey removes a key from this node's token, with its public key and certificates. Other nodes
// keep it, and it is not copied back before RestoreRemovedKeys. The last copy needs the ID of its loss.
var RemoveKey = declare[KeyChange](Spec{
	Name: "RemoveKey", Summary: "Remove a key from one node",
	Method: post, Path: "/slots/:slot/key/:key/remove", May: model.MayManageKeys, Reach: Network,
	Risky: []string{"keys remove"},
}, RemoveKeyRequest{KeyRef: exampleKey, Name: "root-ca"})

// RemoveKeyRequest is the request of RemoveKey.
type RemoveKeyRequest struct {
	KeyRef
	Name string `json:"name"` // As a confirmation: the label of the key on this node, or its ID if it has no label.
}

// DestroyKey orders every node to destroy a key. Each does so as soon as its slot is active, and
// ListDestroyedKeys shows the progress. Only a backup or escrow can restore the key.
var DestroyKey = declare[model.Destruction](Spec{
	Name: "DestroyKey", Summary: "Destroy a key on every node",
	Method: post, Path: "/slots/:slot/key/:key/destroy", May: model.MayManageKeys, Reach: Network,
	Risky: []string{"keys destroy"},
}, DestroyKeyRequest{KeyRef: exampleKey, Label: "root-ca", Reason: "The CA has been retired."})

// DestroyKeyRequest is the request of DestroyKey.
type DestroyKeyRequest struct {
	KeyRef
	Label  string `json:"label"`           // As a confirmation: the label of the key, which is empty if it has none.
	Reason string `json:"reason,omitzero"` // Why it is destroyed, for the audit log.
}

// ListDestroyedKeys returns the orders to destroy keys with the progress on each node, the newest
// first. If there are none and no page is requested, the response is null.
var ListDestroyedKeys = declare[[]model.Destruction](Spec{
	Name: "ListDestroyedKeys", Summary: "List destroyed keys",
	Method: get, Path: "/keys/destroyed", May: model.MayView, Reach: Network, NullIfEmpty: true,
}, Page{})

// SetKeyPurpose changes what a key is for, and so which clients may use it. It needs the same
// approvals as adding a client. A key cannot get a less strict purpose than its certificate states.
var SetKeyPurpose = declare[SetKeyPurposeResponse](Spec{
	Name: "SetKeyPurpose", Summary: "Change the purpose of a key",
	Method: post, Path: "/slots/:slot/key/:key/purpose", May: model.MayManageKeys, Reach: Network,
	Risky: []string{"keys purpose"},
}, SetKeyPurposeRequest{exampleKey, model.UseOther})

// SetKeyPurposeRequest is the request of SetKeyPurpose.
type SetKeyPurposeRequest struct {
	KeyRef
	Use string `json:"use"` // The new purpose: "ca", "ocsp" or "other".
}

// SetKeyPurposeResponse is the response of SetKeyPurpose.
type SetKeyPurposeResponse struct {
	Fingerprint string   `json:"fingerprint"`
	Use         string   `json:"use"`                       // The purpose that the key has now.
	Clients     []string `json:"signing_clients,omitempty"` // The clients that may use the key.
	Lost        []string `json:"lost_by,omitempty"`         // The clients that could use it before, and no longer can.
}
