package fsm

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"time"
)

// A PKCS#11 client changes a slot, not one token. The commands in this file order the other nodes to repeat what the client has done on one
// node. Nodes send them within a running act, which was authorized and recorded under the client's name.
//
// An order waits in the Inventory of a node until that node reports it as done or refused. A node "judges" an order by checking that it
// changes only the certificates of keys that the client may use. A "claim" stands for a key or a name that a running act changes, and keeps
// other acts from changing it at the same time.

const (
	certificateChange = "certificate.change"
	actOrderRefused   = "certificate.refuse"

	// MaxOrdered bounds a certificate in an order. A node's orders are in one record of a snapshot, so their sum is bounded too.
	MaxOrdered    = 16 << 10
	maxOrderBytes = MaxCommand
	orderOverhead = 1 << 10 // more than the rest of an order

	maxClaims = 16
	// claimLife limits how long an act keeps its claims, unless keepsNames applies. The act of a node that has crashed ends only when that node is back.
	claimLife = 2 * time.Minute
	// abandonWithin limits how long after its start an act can abandon the key that it has created.
	abandonWithin = 15 * time.Minute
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

// OrderCertificate has nodes store, rename or remove a certificate. It replaces earlier orders for the same one.
type OrderCertificate struct {
	Act    string           `json:"act"` // its ID
	Slot   string           `json:"slot"`
	Nodes  []string         `json:"nodes"`
	SHA256 string           `json:"sha256"`
	Order  CertificateOrder `json:"order"`

	Keep *RemovedCertificate `json:"keep,omitempty"` // set if the order takes the certificate from Order.Key
}

func (c *OrderCertificate) Kind() string               { return "certificate.order" }
func (c *OrderCertificate) rules() rules               { return report(naming(c.Slot, c.Order.Key).on(c.Nodes...)) }
func (c *OrderCertificate) describe() (string, string) { return "slot/" + c.Slot, c.SHA256 }

func (c *OrderCertificate) validate() error {
	o := c.Order
	if sum := sha256.Sum256(o.DER); len(o.DER) > 0 && hex.EncodeToString(sum[:]) != c.SHA256 {
		return Errorf(Invalid, "the certificate does not have the digest %q", clip(c.SHA256))
	}
	return check(optional(o.Key, checkToken("key fingerprint", o.Key)),
		checkToken("act id", c.Act), checkLabel(c.Slot), checkNames("the order", c.Nodes, maxNodes), checkHash("digest of the certificate", c.SHA256),
		checkRange("size of the certificate", len(o.DER), 0, MaxOrdered), checkRange("size of its ID or label", max(len(o.ID), len(o.Label)), 0, maxKeyLabel),
		c.checkKeep())
}

func (c *OrderCertificate) apply(s *State, m Meta) error {
	act, err := s.runningAct(c.Act, c.Slot, m, certificateImport, certificateChange, keyRename)
	if err != nil {
		return err
	}
	if err := s.keepRemoved(c, act, m); err != nil {
		return err
	}

	order := c.Order
	order.ByClient = len(order.DER) > 0 && act.Actor.Kind == ByClient
	if s.replays(clientCertificatesUnmarked) {
		order.ByClient = false
	}
	order.Index = s.Index
	order.Client = ""
	order.Node = ""
	if !s.replays(ordersOmitClient) {
		if act.Actor.Kind == ByClient {
			order.Client = act.Actor.Name
			order.Node = m.Node
		}
	}

	for _, node := range c.Nodes {
		inv, err := s.inventoryToOrder(c.Slot, node, m)
		if err != nil {
			return err
		}
		inv.Orders = with(inv.Orders, c.SHA256, order)
		if inv.orderBytes() > maxOrderBytes {
			return refuse("orders-full", node, c.Slot)
		}
		s.Keys = with(s.Keys, c.Slot, with(s.Keys[c.Slot], node, inv))
	}

	return nil
}

// inventoryToOrder returns the inventory of a node, or an error if that node takes no orders from the sending node.
func (s *State) inventoryToOrder(label, node string, m Meta) (Inventory, error) {
	slot, _, err := s.seat(label, node)
	switch {
	case err != nil:
	case !slot.Takes(node) || !slot.Takes(m.Node):
		err = refuse("left-out", node, label)
	case node != m.Node && !s.Trusts(node, m.Node):
		err = refuse("no-trust-now", node, m.Node)
	}
	return s.Keys[label][node], err
}

// runningAct returns the sending node's running act in a slot, if its kind is one of names.
func (s *State) runningAct(id, slot string, m Meta, names ...string) (Act, error) {
	act := s.Acts[id]
	if act.Node != m.Node || act.Object != "slot/"+slot || !slices.Contains(names, act.Act) {
		return act, refuse("no-action", id)
	}
	return act, nil
}

// ReportOrders is a node's report that it has carried out some of its orders.
type ReportOrders struct {
	Slot string   `json:"slot"`
	Done []uint64 `json:"done"` // their indexes

	Refused []RefusedOrder `json:"refused,omitempty"`
}

// A RefusedOrder is one that would have changed the certificates of a key which its client may not use.
type RefusedOrder struct {
	Index uint64 `json:"index"`
	Key   string `json:"key"` // fingerprint
}

func (c *ReportOrders) Kind() string               { return "certificate.report" }
func (c *ReportOrders) rules() rules               { return report(naming(c.Slot)) }
func (c *ReportOrders) describe() (string, string) { return "slot/" + c.Slot, "" }

func (c *ReportOrders) validate() error {
	for _, r := range c.Refused {
		if err := checkToken("key fingerprint", r.Key); err != nil {
			return err
		}
	}
	return check(checkLabel(c.Slot), checkRange("number of orders", len(c.Done)+len(c.Refused), 1, maxOrderBytes/orderOverhead))
}

func (c *ReportOrders) apply(s *State, m Meta) error {
	inv := s.Keys[c.Slot][m.Node]
	if len(inv.Orders)+len(inv.Freezing)+len(inv.Attributes) == 0 {
		return nil
	}

	orders := inv.Orders
	inv = inv.withoutFreezing(c.Done)
	inv = inv.withoutAttributeOrders(c.Done)
	inv.Orders = maps.Clone(inv.Orders)
	maps.DeleteFunc(inv.Orders, func(_ string, o CertificateOrder) bool { return slices.Contains(c.Done, o.Index) || c.refusal(o) != "" })
	if len(inv.Orders) == 0 {
		inv.Orders = nil // as a snapshot has it
	}

	s.Keys = with(s.Keys, c.Slot, with(s.Keys[c.Slot], m.Node, inv))
	for _, sha256 := range sorted(orders) {
		if key := c.refusal(orders[sha256]); key != "" {
			s.refuseOrder(c.Slot, sha256, orders[sha256], key, m)
		}
	}
	return nil
}

// refusal returns the key because of which an order was refused, or "".
func (c *ReportOrders) refusal(o CertificateOrder) string {
	if i := slices.IndexFunc(c.Refused, func(r RefusedOrder) bool { return r.Index == o.Index }); i >= 0 {
		return c.Refused[i].Key
	}
	return ""
}

// refuseOrder records that a node has refused an order. A new certificate is then removed from all nodes, or it would be copied to this one.
func (s *State) refuseOrder(slot, sha256 string, o CertificateOrder, key string, m Meta) {
	detail := fmt.Sprintf("the order of client %s for the certificate with SHA-256 %s would change the certificates of the key %s, which it may not use",
		o.Client, sha256, key)
	if o.Adds {
		detail += "; the certificate is removed from all nodes"
		for node, inv := range s.Keys[slot] {
			if s.Slots[slot].Takes(node) {
				inv.Orders = with(inv.Orders, sha256, CertificateOrder{Key: o.Key, Index: s.Index})
				s.Keys = with(s.Keys, slot, with(s.Keys[slot], node, inv))
			}
		}
	}
	s.record(m, Entry{Act: actOrderRefused, Object: "slot/" + slot, Result: Refused, Detail: detail, Alert: AlertDenied, Scope: NewScope(nil, key)})
}

// Loses returns the short digests of the certificates that the node has yet to remove from a key by order.
func (i Inventory) Loses(fingerprint string) (digests []string) {
	for sha256, o := range i.Orders {
		if o.Key == fingerprint && len(o.DER) == 0 {
			digests = append(digests, sha256[:CertDigest])
		}
	}
	return digests
}

// orderBytes returns the size of the orders that wait for a node.
func (i Inventory) orderBytes() (size int) {
	for _, o := range i.Orders {
		size += orderOverhead + len(o.DER)
	}
	return size + attributeOrderBytes*len(i.Attributes) + freezeBytes*len(i.Freezing)
}

// AbandonKey orders every node to destroy a key whose creation has failed, so that a copy on its way does not survive. It needs no
// right to destroy keys: it is only for one that has first appeared on the sending node during the act.
type AbandonKey struct {
	Act  string `json:"act"` // its ID
	Slot string `json:"slot"`
	Key  string `json:"key"` // fingerprint
}

func (c *AbandonKey) Kind() string               { return "key.abandon" }
func (c *AbandonKey) rules() rules               { return report(naming(c.Slot, c.Key)) }
func (c *AbandonKey) describe() (string, string) { return "slot/" + c.Slot, "key " + c.Key }

func (c *AbandonKey) validate() error {
	return check(checkToken("act id", c.Act), checkLabel(c.Slot), checkToken("key fingerprint", c.Key))
}

func (c *AbandonKey) apply(s *State, m Meta) error {
	act, err := s.runningAct(c.Act, c.Slot, m, keyCreate)
	if err != nil {
		return err
	}

	// The key is new if the sending node has first reported it during the act, and no other node had it earlier.
	first, has := s.Keys[c.Slot][m.Node].List().Lookup(c.Key)
	isNew := has && !first.Since.Before(act.Started) && m.Time.Sub(act.Started) < abandonWithin
	d := Destruction{Slot: c.Slot, Key: first, Time: m.Time, By: act.Actor.String(), Reason: abandonedReason, Nodes: map[string]Destroyed{}}
	for node, inv := range s.Keys[c.Slot] {
		if h, has := inv.List().Lookup(c.Key); has {
			d.Nodes[node] = Destroyed{}
			isNew = isNew && !h.Since.Before(first.Since)
		}
	}

	if !isNew {
		return refuse("not-new", clip(c.Key), c.Slot)
	}
	if err := s.checkMasterUnused(c.Key); err != nil {
		return err
	}
	return s.destroy(EndedByFailure, d)
}

// Claimed reports whether a running act in a slot holds any of the claims. See BeginAct.Claims.
func (s *State) Claimed(slot string, claims []string, now time.Time) bool {
	_, held := s.claimant(slot, claims, now)
	return held
}

// claimant returns the first running act in a slot that holds any of the claims.
func (s *State) claimant(slot string, claims []string, now time.Time) (Act, bool) {
	for _, id := range sorted(s.Acts) {
		act := s.Acts[id]
		holds := act.Object == "slot/"+slot && (now.Sub(act.Started) < claimLife || s.keepsNames(act))
		if holds && slices.ContainsFunc(act.Claims.Items(), func(claim string) bool { return slices.Contains(claims, claim) }) {
			return act, true
		}
	}
	return Act{}, false
}

// keepsNames reports whether an act holds its claims until it ends, however long that takes: its token may already have a key with those
// names. A PKCS#11 client must be able to repeat its call on another node, so its claims expire.
func (s *State) keepsNames(act Act) bool {
	byPerson := act.Actor.Kind == ByAccount || act.Actor.Kind == ByConsole
	if s.replays(nameClaimsExpire) {
		return false
	}
	return byPerson && slices.Contains([]string{keyCreate, keyImport, keyRename}, act.Act)
}

// claims returns all claims of the act, whether or not an approval covers them.
func (c *BeginAct) claims() []string { return slices.Concat(c.Claims.Items(), c.Reserves.Items()) }

// claim refuses an act if another one already holds one of its claims.
func (c *BeginAct) claim(s *State, m Meta) error {
	claims := c.claims()
	if len(claims) == 0 {
		return nil
	}

	switch other, held := s.claimant(c.Slot, claims, m.Time); {
	case !held:
		return nil
	case m.Time.Sub(other.Started) >= claimLife:
		return refuse("name-reserved", other.Node, c.Slot)
	}
	return refuse("claimed", c.Slot)
}

func checkClaims(claims []string) error {
	return check(checkEach(claims, func(claim string) error { return checkToken("claim", claim) }),
		checkRange("number of claims", len(claims), 0, maxClaims))
}
