package model

import (
	"maps"
	"slices"
	"strings"
	"time"
)

const (
	ActCertificateChange = "certificate.change"
	ActOrderRefused      = "certificate.refuse"

	// MaxOrdered bounds a certificate in an order. A node's orders are in one record of a snapshot, so their sum is bounded too.
	MaxOrdered    = 16 << 10
	MaxOrderBytes = MaxCommand
	OrderOverhead = 1 << 10 // more than the rest of an order

	MaxClaims = 16

	// ClaimLife limits how long an act keeps its claims, unless State.keepsNames applies. The act of a node that has crashed ends only
	// when that node is back.
	ClaimLife = 2 * time.Minute

	// AbandonWithin limits how long after its start an act can abandon the key that it has created.
	AbandonWithin = 15 * time.Minute
)

const (
	// FreezeWithin limits freezing to new keys. A frozen key cannot be made non-extractable, so a client must not freeze the keys of others.
	FreezeWithin = 15 * time.Minute

	ActKeyFreeze = "key.freeze"
	freezeBytes  = 160 // more than an order takes
)

// A CertificateOrder tells a node to have a certificate under exactly one ID and label, or not at all.
type CertificateOrder struct {
	DER   []byte `json:"der,omitempty"` // empty: it is removed
	ID    []byte `json:"id,omitempty"`
	Label []byte `json:"label,omitempty"`
	Key   string `json:"key,omitempty"`   // fingerprint of the key that it belongs to; a node that lacks the key gets both together
	Index uint64 `json:"index,omitempty"` // set by apply

	ByClient bool `json:"by_client,omitempty"` // a client stores it; set by apply

	Client string `json:"client,omitempty"` // whose order it is, so that each node can judge it; set by apply
	Node   string `json:"node,omitempty"`   // that has judged it for its own token; set by apply
	Adds   bool   `json:"adds,omitempty"`   // no node had the certificate before
}

// A RefusedOrder is one that would have changed the certificates of a key which its client may not use.
type RefusedOrder struct {
	Index uint64 `json:"index"`
	Key   string `json:"key"` // fingerprint
}

// Loses returns the short digests of the certificates that the node has yet to remove from a key by order.
func (i Inventory) Loses(fingerprint string) (digests []string) {
	for sha256, o := range i.Orders {
		if o.Key == fingerprint && len(o.DER) == 0 {
			digests = append(digests, sha256[:CertDigestLength])
		}
	}
	return digests
}

// OrderBytes returns the size of the orders that wait for a node.
func (i Inventory) OrderBytes() (size int) {
	for _, o := range i.Orders {
		size += OrderOverhead + len(o.DER)
	}
	return size + attributeOrderBytes*len(i.Attributes) + freezeBytes*len(i.Freezing)
}

// Removes reports whether the node has yet to remove a certificate by order. digest is its SHA-256, or the beginning of that.
func (i Inventory) Removes(digest string) bool {
	for sha256, o := range i.Orders {
		if len(o.DER) == 0 && strings.HasPrefix(sha256, digest) {
			return true
		}
	}
	return false
}

// WithoutFreezing returns the inventory without the orders to freeze that have these indexes.
func (i Inventory) WithoutFreezing(done []uint64) Inventory {
	i.Freezing = maps.Clone(i.Freezing)
	maps.DeleteFunc(i.Freezing, func(_ string, index uint64) bool { return slices.Contains(done, index) })
	i.Freezing = OrNil(i.Freezing)
	return i
}
