package model

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/internal/cow"
)

// Causes of a SealOrder.
const (
	SealForSlot    = "slot"    // the slot's synchronization settings ask for it
	SealForClient  = "client"  // the client that has created the key has asked for it, and nothing else protects the key
	SealForImport  = "import"  // the key was non-extractable before its file was imported, and nothing else protects it
	SealForRestore = "restore" // the key was sealed, or about to be, before it was restored
)

// A SealOrder is the order to make a key non-extractable on all its tokens, once each participating node has it. It stays after it has
// run, because the key may be restored from a backup.
type SealOrder struct {
	Slot  string    `json:"slot"`
	Key   string    `json:"key"`           // fingerprint
	Cause string    `json:"cause"`         // "slot" for its settings, "client" for the client that has created the key, "import" or "restore"
	By    string    `json:"by"`            // who has changed the settings, or imported or restored the key, or the client
	Time  time.Time `json:"time,omitzero"` // when it was stored

	Tokens int  `json:"tokens"`           // the least number of tokens that must have the key
	Backup bool `json:"backup,omitempty"` // a backup on another machine must have the key

	Begun bool `json:"begun,omitempty"` // a copy is or was non-extractable, so a change of settings does not withdraw the order
}

// CannotSeal reports whether the keys on a token stay extractable despite an order. Devices that copy keys under their owner's wrapping
// key do not allow the change, and other modules do not enforce it.
func (s Seat) CannotSeal() bool { return s.NoSeal || s.Family != "" }

// UnableToSeal returns the participating nodes whose tokens cannot seal keys, in order. It includes tokens that wait for admission.
func (s Slot) UnableToSeal() []string {
	return slices.DeleteFunc(cow.SortedKeys(s.Seats), func(node string) bool { return !s.Seats[node].CannotSeal() || !s.Sync.Takes(node) })
}

// Requested reports whether an order is for a key that its program has created as non-extractable.
func (o SealOrder) Requested() bool { return o.Cause == SealForClient || o.Cause == SealForImport }

// SealsIn reports whether the client's requests to seal keys in a slot become orders.
func (c Client) SealsIn(slot string) bool {
	return c.Slot == slot && !c.InDoubt() && c.May(RightSeal)
}
