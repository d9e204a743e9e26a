package fsm

import (
	"maps"
	"slices"
)

// A PKCS#11 client can change the subject and the dates of a key, and take usages from it. Synchronization passes on no attributes of a key
// that a node has already, so this file orders the nodes to repeat the change on their tokens.

const (
	// ProtocolAttributes is the first protocol in which clients can change other attributes of a key than its names.
	ProtocolAttributes = 8

	// MaxAttribute bounds the value of an attribute in an order, in bytes.
	MaxAttribute = 4 << 10

	// keyDescribe changes the subject or the dates of a key. keyRestrict takes usages from it.
	keyDescribe = "key.describe"
	keyRestrict = "key.restrict"
)

// describingAttributes are the attributes that an order can give a value.
var describingAttributes = []string{"CKA_SUBJECT", "CKA_START_DATE", "CKA_END_DATE"}

// An AttributeOrder tells a node to change attributes of a key.
type AttributeOrder struct {
	Key    map[string][]byte `json:"key,omitempty"`    // new values for the private or secret key, by the names of the attributes
	Public map[string][]byte `json:"public,omitempty"` // likewise for its public key object
	Revoke uint16            `json:"revoke,omitempty"` // the usages that the key loses, as bits of hsm.Usage
	Index  uint64            `json:"index,omitempty"`  // set by apply
}

// then returns the one order that has the effect of o and of a later order.
func (o AttributeOrder) then(later AttributeOrder) AttributeOrder {
	for name, value := range later.Key {
		o.Key = with(o.Key, name, value)
	}
	for name, value := range later.Public {
		o.Public = with(o.Public, name, value)
	}
	o.Revoke |= later.Revoke
	return o
}

// size returns an upper limit for the bytes that the order takes.
func (o AttributeOrder) size() int {
	size := orderOverhead
	for _, values := range []map[string][]byte{o.Key, o.Public} {
		for _, value := range values {
			size += len(value)
		}
	}
	return size
}

// OrderAttributes has nodes change attributes of a key. It adds to an order that still waits for the same key.
type OrderAttributes struct {
	Act   string         `json:"act"` // its ID
	Slot  string         `json:"slot"`
	Nodes []string       `json:"nodes"`
	Key   string         `json:"key"` // fingerprint
	Order AttributeOrder `json:"order"`
}

func (c *OrderAttributes) Kind() string               { return "key.order-change" }
func (c *OrderAttributes) rules() rules               { return report(naming(c.Slot, c.Key).on(c.Nodes...)) }
func (c *OrderAttributes) describe() (string, string) { return "slot/" + c.Slot, "key " + c.Key }

func (c *OrderAttributes) validate() error {
	return check(checkToken("act id", c.Act), checkLabel(c.Slot), checkNames("the order", c.Nodes, maxNodes), checkToken("key fingerprint", c.Key),
		checkAttributes(c.Order.Key), checkAttributes(c.Order.Public))
}

func checkAttributes(values map[string][]byte) error {
	for _, name := range sorted(values) {
		if !slices.Contains(describingAttributes, name) {
			return Errorf(Invalid, "an order cannot set the attribute %q", clip(name))
		}
		if err := checkRange("size of "+name, len(values[name]), 0, MaxAttribute); err != nil {
			return err
		}
	}
	return nil
}

func (c *OrderAttributes) apply(s *State, m Meta) error {
	within := keyDescribe
	if c.Order.Revoke != 0 {
		within = keyRestrict
	}
	if _, err := s.runningAct(c.Act, c.Slot, m, within); err != nil {
		return err
	}

	for _, node := range c.Nodes {
		inv, err := s.inventoryToOrder(c.Slot, node, m)
		if err != nil {
			return err
		}

		order := inv.Attributes[c.Key].then(c.Order)
		order.Index = s.Index
		inv.Attributes = with(inv.Attributes, c.Key, order)
		if inv.orderBytes() > maxOrderBytes {
			return refuse("orders-full", node, c.Slot)
		}
		s.Keys = with(s.Keys, c.Slot, with(s.Keys[c.Slot], node, inv))
	}

	return nil
}

// withoutAttributeOrders returns the inventory without the orders to change attributes that have these indexes.
func (i Inventory) withoutAttributeOrders(done []uint64) Inventory {
	i.Attributes = maps.Clone(i.Attributes)
	maps.DeleteFunc(i.Attributes, func(_ string, o AttributeOrder) bool { return slices.Contains(done, o.Index) })
	i.Attributes = orNil(i.Attributes)
	return i
}
