package api

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups/escrow"
)

// GetEscrow returns the master escrow keys, and the keys in escrow with the state of their copies.
var GetEscrow = declare[escrow.View](Spec{
	Name: "GetEscrow", Summary: "Get the keys in escrow",
	Method: get, Path: "/escrow", May: model.MayView, Reach: Network,
}, None{})

// SetEscrowSlot chooses the slot whose active master escrow key is used for new keys. The slot must
// allow key escrow, and its tokens need the highest security level that other slots have.
var SetEscrowSlot = declare[escrow.View](Spec{
	Name: "SetEscrowSlot", Summary: "Set the default escrow slot",
	Method: put, Path: "/escrow/slot", May: model.MayManageEscrow, Reach: Network,
}, SetEscrowSlotRequest{Slot: "vault"})

// SetEscrowSlotRequest is the request of SetEscrowSlot.
type SetEscrowSlotRequest struct {
	Slot string `json:"slot"` // The label of the slot.
}

// CreateMasterKey creates a master escrow key in the HSM of this node. It is synchronized and
// backed up like any key of its slot.
var CreateMasterKey = declare[escrow.View](Spec{
	Name: "CreateMasterKey", Summary: "Create a master escrow key",
	Method: post, Path: "/escrow/master-keys", May: model.MayManageEscrow, Reach: Network,
}, CreateMasterKeyRequest{Slot: "vault", Label: "escrow-2026"})

// CreateMasterKeyRequest is the request of CreateMasterKey.
type CreateMasterKeyRequest struct {
	Slot   string `json:"slot"`            // The label of a slot that allows key escrow.
	Label  string `json:"label"`           // The label of the new key.
	Active bool   `json:"active,omitzero"` // Use it for new keys. The first master escrow key of a slot is always active.
}

// ActivateMasterKey makes a master escrow key the active one of its slot. Keys that are already in
// escrow keep theirs.
var ActivateMasterKey = declare[escrow.View](Spec{
	Name: "ActivateMasterKey", Summary: "Activate a master escrow key",
	Method: post, Path: "/escrow/master-keys/activate", May: model.MayManageEscrow, Reach: Network,
}, EscrowKeyRef{Key: "escrow-2026"})

// RemoveMasterKey removes a master escrow key that no key in escrow needs. It stays on its tokens
// as an ordinary key.
var RemoveMasterKey = declare[escrow.View](Spec{
	Name: "RemoveMasterKey", Summary: "Remove a master escrow key",
	Method: post, Path: "/escrow/master-keys/remove", May: model.MayManageEscrow, Reach: Network,
	Risky: []string{"escrow remove-master-key"},
}, EscrowKeyRef{Key: "escrow-2025"})

// EscrowKeyRef names a master escrow key or a key in escrow.
type EscrowKeyRef struct {
	Key string `json:"key"` // The fingerprint or label of the key.
}

// EscrowKey puts a key that this node has into escrow. If it is already there, its copy is replaced
// by one with the current certificates, for the active master escrow key. Rely on the copy only
// once the response or GetEscrow shows it as verified.
var EscrowKey = declare[escrow.View](Spec{
	Name: "EscrowKey", Summary: "Put a key into escrow",
	Method: post, Path: "/slots/:slot/key/:key/escrow", May: model.MayManageKeys, Reach: Network, Lenient: true,
	Risky: []string{"escrow add"},
}, exampleKey)

// RecoverEscrowedKey imports a key from escrow into a slot of this node, by default the one where it
// was. Others must approve under the policy "escrow.recover": the first call requests the approval,
// and the same call starts the job once it is approved.
var RecoverEscrowedKey = declare[StartedJob](Spec{
	Name: "RecoverEscrowedKey", Summary: "Recover a key from escrow",
	Method: post, Path: "/escrow/keys/recover", May: model.MayRecover, Reach: Network,
	Risky: []string{"keys restore"},
}, escrow.Recovery{Key: "root-ca"})

// RemoveEscrowedKey deletes the copy of a key in escrow. The key stays on its tokens.
var RemoveEscrowedKey = declare[escrow.View](Spec{
	Name: "RemoveEscrowedKey", Summary: "Remove a key from escrow",
	Method: post, Path: "/escrow/keys/remove", May: model.MayManageEscrow, Reach: Network,
	Risky: []string{"escrow remove"},
}, EscrowKeyRef{Key: "root-ca"})
