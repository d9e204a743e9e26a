package model

import (
	"slices"
	"time"
)

// Items of the checklist.
const (
	ItemModules  = "modules"
	ItemSlots    = "slots"
	ItemKeys     = "keys"
	ItemAccounts = "accounts"
	ItemClients  = "clients"
	ItemNodes    = "nodes"
	ItemOwner    = "owner"
	ItemBackup   = "backup"

	ItemProtection   = "protection"
	ItemDestinations = "destinations"
	ItemRecipients   = "recipients"
	ItemCRLs         = "crls"
	ItemProvider     = "provider"

	ItemAccess = "access"
	ItemClosed = "closed"
)

// A Dismissal is a person's decision that an item of the checklist, or some of its keys, needs nothing more.
type Dismissal struct {
	Item   string    `json:"item"`
	Slot   string    `json:"slot,omitempty"` // the slot of the keys
	Keys   int       `json:"keys,omitempty"` // the number of keys; see LostKey.Dismissed
	Time   time.Time `json:"time"`
	By     string    `json:"by"`
	Reason string    `json:"reason"`
}

// ItemDismissed reports whether an item of the checklist is dismissed as a whole. ItemKeys and ItemAccess never are: a dismissal
// covers only some keys, or the access at its time.
func (r *Restored) ItemDismissed(item string) bool {
	return item != ItemKeys && item != ItemAccess && slices.ContainsFunc(r.Dismissed, func(d Dismissal) bool { return d.Item == item })
}

// A FoundKey says which backup has a key of the lost cluster.
type FoundKey struct {
	Slot, Fingerprint, Label string

	Uploaded bool   // the key is in the backup that is restored
	Stored   string // or in this other backup: "destination/file"

	Latest LatestCopy
}

// A LostSetup is what the machines of a lost cluster had, and no backup brings back.
type LostSetup struct {
	Protectors   map[string]string       `json:"protectors,omitempty"`   // by node: what protected its node key, unless that was a plain file
	Destinations map[string]LostOutbound `json:"destinations,omitempty"` // by name
	Recipients   map[string]LostOutbound `json:"recipients,omitempty"`   // by name
}

// A LostOutbound is a destination or recipient that has to work again.
type LostOutbound struct {
	Address string `json:"address,omitempty"`   // empty if the cluster did not know it
	Node    string `json:"node,omitempty"`      // a node whose configuration file had it; empty if it was added for the cluster
	Secret  string `json:"secret_id,omitempty"` // identifies the lost secrets of an added one
}
