package fsm

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/internal/cow"
)

// A PKCS#11 client can change the subject and the dates of a key, and take usages from it. Synchronization passes on no attributes of a key
// that a node has already, so this file orders the nodes to repeat the change on their tokens. It also remembers the change, because the key
// can come back as it was: with an old copy of a token, with a token that was away, or from an older package or backup.

const (
	// ProtocolAttributes is the first protocol in which clients can change other attributes of a key than its names.
	ProtocolAttributes = 8

	// MaxAttribute bounds the value of an attribute in an order, in bytes.
	MaxAttribute = 4 << 10

	// keptAttributeRecords is the size of State.AttributeRecords above which a new record drops those of the keys that its slot no longer knows.
	keptAttributeRecords = 10_000

	// attributeOrderBytes is more than a PendingChange takes in an inventory.
	attributeOrderBytes = 160

	// keyDescribe changes the subject or the dates of a key. keyRestrict takes usages from it.
	keyDescribe = "key.describe"
	keyRestrict = "key.restrict"
)

// describingAttributes are the attributes that an order can give a value.
var describingAttributes = []string{"CKA_SUBJECT", "CKA_START_DATE", "CKA_END_DATE"}

// An AttributeOrder says which attributes of a key to change.
type AttributeOrder struct {
	Key    map[string][]byte `json:"key,omitempty"`    // new values for the private or secret key, by the names of the attributes
	Public map[string][]byte `json:"public,omitempty"` // likewise for its public key object
	Revoke uint16            `json:"revoke,omitempty"` // the usages that the key loses, as bits of hsm.Usage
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

// ChangedAttributes returns what clients have changed about a key in a slot.
func (s *State) ChangedAttributes(slot, fingerprint string) AttributeOrder {
	return s.AttributeRecords[destructionName(slot, fingerprint)].Order
}

// OrderAttributes has nodes change attributes of a key. It adds to the AttributeRecord of that key.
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

		if !inv.List().Has(c.Key) { // it gets its order with the key
			continue
		}

		inv.Attributes = with(inv.Attributes, c.Key, PendingChange{Index: s.Index})
		if inv.orderBytes() > maxOrderBytes {
			return refuse("orders-full", node, c.Slot)
		}
		s.Keys = with(s.Keys, c.Slot, with(s.Keys[c.Slot], node, inv))
	}

	s.rememberChange(c, m.Node)
	return nil
}

// rememberChange adds an order of the node source to the AttributeRecord of its key.
func (s *State) rememberChange(c *OrderAttributes, source string) {
	name := destructionName(c.Slot, c.Key)
	earlier := s.AttributeRecords[name]
	sources := slices.Concat(earlier.Sources, []string{source})
	slices.Sort(sources)

	change := AttributeRecord{Slot: c.Slot, Key: c.Key, Order: earlier.Order.then(c.Order), Sources: slices.Compact(sources)}
	s.AttributeRecords = with(s.AttributeRecords, name, change)
	if len(s.AttributeRecords) > keptAttributeRecords {
		maps.DeleteFunc(s.AttributeRecords, func(_ string, r AttributeRecord) bool { return r.Slot == c.Slot && !s.remembersKey(r.Slot, r.Key) })
	}
}

// trackAttributes repeats the changes that a command may have shown to be undone, and forgets those of destroyed keys.
func (s *State) trackAttributes(before *State, cmd Command, m Meta) {
	if len(s.AttributeRecords) == 0 {
		return
	}

	if report, reports := cmd.(*ReportKeys); reports {
		s.repeatChanges(report, before.Keys[report.Slot][m.Node], m.Node)
	}
	if !cow.Same(s.Destroyed, before.Destroyed) {
		s.forgetChangesOfDestroyed()
	}
}

// repeatChanges orders a node to change those keys of its report again that are new on its token, or have other attributes than in its
// earlier inventory. The report has only digests of some attributes, so the node finds out itself whether anything is left to do.
func (s *State) repeatChanges(report *ReportKeys, earlier Inventory, node string) {
	inv := s.Keys[report.Slot][node]
	orders := map[string]PendingChange{}
	for _, now := range report.Put {
		change, changed := s.AttributeRecords[destructionName(report.Slot, now.Fingerprint)]
		if !changed || !s.followsChange(node, change) {
			continue
		}

		// A node with an order reports its own work. It may have done that without the key, so a new key always needs a new order.
		was, listed := earlier.List().Lookup(now.Fingerprint)
		_, pending := inv.Attributes[now.Fingerprint]
		if !listed || (!pending && change.Order.mayBeUndone(was, now)) {
			orders[now.Fingerprint] = PendingChange{Index: s.Index}
		}
	}
	if len(orders) == 0 {
		return
	}

	all := map[string]PendingChange{}
	maps.Copy(all, inv.Attributes)
	maps.Copy(all, orders)
	inv.Attributes = all
	s.Keys = with(s.Keys, report.Slot, with(s.Keys[report.Slot], node, inv))
}

// mayBeUndone reports whether two reports of a key differ in what the order sets, or in the number of its objects.
func (o AttributeOrder) mayBeUndone(was, now Held) bool {
	return now.Traits != was.Traits || now.Extra > was.Extra || (len(o.Public) > 0 && now.Stored != was.Stored)
}

// followsChange reports whether a node changes its token for an AttributeRecord. It does not if it is left out of the synchronization, or
// distrusts a member that has ordered the change. A token that waits for admission follows, because its keys are not reported again then.
func (s *State) followsChange(node string, change AttributeRecord) bool {
	for _, source := range change.Sources {
		_, member := s.Nodes[source]
		if member && source != node && !s.Trusts(node, source) {
			return false
		}
	}
	return s.Slots[change.Slot].Sync.Takes(node)
}

// forgetChangesOfDestroyed ends the changes of keys that all nodes have destroyed. So a person can get a usage back with a backup.
func (s *State) forgetChangesOfDestroyed() {
	ended := map[string]bool{}
	for name, change := range s.AttributeRecords {
		if d, ordered := s.Destruction(change.Slot, change.Key); ordered && d.Open() == 0 {
			ended[name] = true
		}
	}
	s.AttributeRecords = orNil(withoutAll(s.AttributeRecords, ended))
}

// withoutAttributeOrders returns the inventory without the orders to change attributes that have these indexes.
func (i Inventory) withoutAttributeOrders(done []uint64) Inventory {
	i.Attributes = maps.Clone(i.Attributes)
	maps.DeleteFunc(i.Attributes, func(_ string, o PendingChange) bool { return slices.Contains(done, o.Index) })
	i.Attributes = orNil(i.Attributes)
	return i
}
