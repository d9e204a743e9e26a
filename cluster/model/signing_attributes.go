package model

import (
	"maps"

	"github.com/keyferry/keyferry/internal/cow"
)

const (
	// ProtocolAttributes is the first protocol in which clients can change other attributes of a key than its names.
	ProtocolAttributes = 8

	// MaxAttribute bounds the value of an attribute in an order, in bytes.
	MaxAttribute = 4 << 10

	// KeptAttributeRecords is the size of State.AttributeRecords above which a new record drops those of the keys that their slots no longer know.
	KeptAttributeRecords = 10_000

	// attributeOrderBytes is more than a PendingChange takes in an inventory.
	attributeOrderBytes = 160

	// ActKeyDescribe changes the subject or the dates of a key. ActKeyRestrict takes usages from it.
	ActKeyDescribe = "key.describe"
	ActKeyRestrict = "key.restrict"
)

// An AttributeOrder says which attributes of a key to change.
type AttributeOrder struct {
	Key    map[string][]byte `json:"key,omitempty"`    // new values for the private or secret key, by the names of the attributes
	Public map[string][]byte `json:"public,omitempty"` // likewise for its public key object
	Revoke uint16            `json:"revoke,omitempty"` // the usages that the key loses, as bits of hsm.Usage
}

// Then returns the one order that has the effect of o and of a later order.
func (o AttributeOrder) Then(later AttributeOrder) AttributeOrder {
	for name, value := range later.Key {
		o.Key = cow.With(o.Key, name, value)
	}
	for name, value := range later.Public {
		o.Public = cow.With(o.Public, name, value)
	}
	o.Revoke |= later.Revoke
	return o
}

// An AttributeRecord is the sum of what clients have changed about a key in a slot. It lasts until the key is destroyed on all nodes.
type AttributeRecord struct {
	Slot    string         `json:"slot"`
	Key     string         `json:"key"` // fingerprint
	Order   AttributeOrder `json:"order"`
	Sources []string       `json:"sources"` // the nodes that have ordered a part of it, sorted
}

// A PendingChange tells a node to make the changes in the AttributeRecord of a key.
type PendingChange struct {
	Index uint64 `json:"index"` // of the command that has caused it
}

// MayBeUndone reports whether two reports of a key differ in what the order sets, or in the number of its objects.
func (o AttributeOrder) MayBeUndone(was, now Held) bool {
	return now.Traits != was.Traits || now.Extra > was.Extra || (len(o.Public) > 0 && now.Stored != was.Stored)
}

// WithoutAttributeOrders returns the inventory without the orders to change attributes whose indexes done has, by fingerprint.
func (i Inventory) WithoutAttributeOrders(done map[string]uint64) Inventory {
	i.Attributes = maps.Clone(i.Attributes)
	maps.DeleteFunc(i.Attributes, func(fingerprint string, o PendingChange) bool { return done[fingerprint] == o.Index })
	i.Attributes = OrNil(i.Attributes)
	return i
}
