package api

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/keywrap"
)

// CreateImportKey creates an RSA key on this node's token, for which another system wraps keys.
// Its private half never leaves the token, and is destroyed when it expires. A slow HSM can take minutes.
var CreateImportKey = declare[keywrap.ImportKey](Spec{
	Name: "CreateImportKey", Summary: "Create a public key for importing keys from another system",
	Method: post, Path: "/slots/:slot/import-keys", May: model.MayManageKeys, Reach: Network,
}, CreateImportKeyRequest{SlotRef: exampleSlot, Seconds: 3600})

// CreateImportKeyRequest is the request of CreateImportKey.
type CreateImportKeyRequest struct {
	SlotRef
	Seconds int    `json:"seconds,omitempty"` // How long the key is valid, up to 30 days. By default, 24 hours.
	Hash    string `json:"hash,omitempty"`    // The hash that the other system will use, such as "sha256". The request is refused if the HSM lacks it.
}

// ListImportKeys returns the import keys on this node's token that have neither expired nor ended.
var ListImportKeys = declare[[]keywrap.ImportKey](Spec{
	Name: "ListImportKeys", Summary: "List the import keys of a slot",
	Method: get, Path: "/slots/:slot/import-keys", May: model.MayManageKeys, Reach: Network,
}, exampleSlot)

// DestroyImportKeys destroys all import keys on this node's token. Files that were wrapped for
// them can no longer be imported.
var DestroyImportKeys = declare[None](Spec{
	Name: "DestroyImportKeys", Summary: "Destroy the import keys of a slot",
	Method: del, Path: "/slots/:slot/import-keys", May: model.MayManageKeys, Reach: Network,
}, exampleSlot)

// ImportWrappedKey stores a private key or an AES key that another system has wrapped for a key
// from CreateImportKey. Send both requests to the same node. The key must match its public key or
// check value. A certificate only identifies the key: store it with ImportCertificate. The binary
// values of the example are placeholders.
var ImportWrappedKey = declare[issuing.Created](Spec{
	Name: "ImportWrappedKey", Summary: "Import a key that another system has wrapped",
	Method: post, Path: "/slots/:slot/keys/import-wrapped", May: model.MayManageKeys, Reach: Network,
	Risky: []string{"keys import"},
}, ImportWrappedKeyRequest{
	SlotRef:    exampleSlot,
	NewKey:     issuing.NewKey{Label: "root-ca"},
	WrappedKey: keywrap.WrappedKey{Wrapped: []byte("example-wrapped-key"), Public: []byte("example-public-key")},
})

// ImportWrappedKeyRequest is the request of ImportWrappedKey.
type ImportWrappedKeyRequest struct {
	SlotRef
	issuing.NewKey
	keywrap.WrappedKey
}

// CheckWrappedKey opens a wrapped file as ImportWrappedKey does, but stores no key. Call it if you leave
// out an import because the slot has the key. The cluster then knows that the import key opens this
// key, and the import key is destroyed if the key is in a key domain.
var CheckWrappedKey = declare[keywrap.Checked](Spec{
	Name: "CheckWrappedKey", Summary: "Open a wrapped key without importing it",
	Method: post, Path: "/slots/:slot/keys/check-wrapped", May: model.MayManageKeys, Reach: Network,
}, CheckWrappedKeyRequest{
	SlotRef:    exampleSlot,
	WrappedKey: keywrap.WrappedKey{Wrapped: []byte("example-wrapped-key"), Public: []byte("example-public-key")},
})

// CheckWrappedKeyRequest is the request of CheckWrappedKey.
type CheckWrappedKeyRequest struct {
	SlotRef
	keywrap.WrappedKey
}
