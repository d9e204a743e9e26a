package model

import (
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/internal/cow"
)

// MaxConfirmedKeys limits the keys in one ConfirmLoss, so that it fits a request for approval.
const MaxConfirmedKeys = 500

// A Vanished is a key whose last copy is gone although nobody has decided that.
type Vanished struct {
	Slot   string    `json:"slot"`
	Key    Held      `json:"key"`             // the key as it was
	Time   time.Time `json:"time"`            // when the cluster learned of it
	Node   string    `json:"node"`            // the node that had the last copy
	Cause  string    `json:"cause"`           // VanishedDeleted, VanishedWithNode or VanishedWithToken
	Backup StoredAt  `json:"backup,omitzero"` // its newest backup at that time
}

// Causes of a Vanished.
const (
	VanishedDeleted   = "deleted"        // it is no longer on its token
	VanishedWithNode  = "node-removed"   // its node is no longer a member
	VanishedWithToken = "token-replaced" // its node has another token in the slot
)

// Words completes a sentence whose subject is the key.
func (v Vanished) Words() string {
	switch v.Cause {
	case VanishedWithNode:
		return "was only on " + v.Node + ", which was removed from the cluster"
	case VanishedWithToken:
		return "was only on the token that " + v.Node + " no longer has"
	}
	return "has disappeared from its last token, on " + v.Node
}

// ForgetLost removes keys from i.Lost. It returns the audit entries of the losses that then have no key left, in order.
func (i *Inventory) ForgetLost(keys map[string]bool) []uint64 {
	ended := map[uint64]bool{}
	for fp := range keys {
		if seq, logged := i.Lost[fp]; logged {
			ended[seq] = true
		}
	}

	i.Lost = OrNil(cow.WithoutAll(i.Lost, keys))
	for _, seq := range i.Lost {
		delete(ended, seq)
	}
	return slices.Sorted(maps.Keys(ended))
}

// LossEntries returns the audit entries of the losses that have not ended, in order.
func (i Inventory) LossEntries() []uint64 { return slices.Compact(slices.Sorted(maps.Values(i.Lost))) }
