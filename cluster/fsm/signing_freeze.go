package fsm

import (
	"maps"
	"slices"
	"time"
)

// A PKCS#11 client can set CKA_MODIFIABLE=false on a new key pair. This file orders the nodes to do that on their tokens.

const (
	// FreezeWithin limits freezing to new keys. A frozen key cannot be made non-extractable, so a client must not freeze the keys of others.
	FreezeWithin = 15 * time.Minute

	keyFreeze   = "key.freeze"
	freezeBytes = 160 // more than an order takes
)

// FreezeKey orders nodes to replace a key pair by a copy with CKA_MODIFIABLE=false.
type FreezeKey struct {
	Act   string   `json:"act"` // its ID
	Slot  string   `json:"slot"`
	Nodes []string `json:"nodes"`
	Key   string   `json:"key"` // fingerprint
}

func (c *FreezeKey) Kind() string               { return "key.order-freeze" }
func (c *FreezeKey) rules() rules               { return report(naming(c.Slot, c.Key).on(c.Nodes...)) }
func (c *FreezeKey) describe() (string, string) { return "slot/" + c.Slot, "key " + c.Key }

func (c *FreezeKey) validate() error {
	return check(checkToken("act id", c.Act), checkLabel(c.Slot), checkNames("the order", c.Nodes, maxNodes), checkToken("key fingerprint", c.Key))
}

func (c *FreezeKey) apply(s *State, m Meta) error {
	if _, err := s.runningAct(c.Act, c.Slot, m, keyFreeze); err != nil {
		return err
	}
	if err := s.CheckFreeze(c.Slot, c.Key, m.Time); err != nil {
		return err
	}

	s.neverSeal(c.Slot, c.Key)
	for _, node := range c.Nodes {
		inv, err := s.inventoryToOrder(c.Slot, node, m)
		if err != nil {
			return err
		}
		inv.Freezing = with(inv.Freezing, c.Key, s.Index)
		if inv.orderBytes() > maxOrderBytes {
			return refuse("orders-full", node, c.Slot)
		}
		s.Keys = with(s.Keys, c.Slot, with(s.Keys[c.Slot], node, inv))
	}

	return nil
}

// CheckFreeze returns an error unless a client may make a key unmodifiable.
func (s *State) CheckFreeze(slot, fingerprint string, now time.Time) error {
	if s.Slots[slot].Sync.Seal {
		return Errorf(Conflict, "slot %q seals its keys, and a key with CKA_MODIFIABLE=false cannot be sealed", slot)
	}
	if s.Seals[destructionName(slot, fingerprint)].Cause == SealForRestore {
		return Errorf(Conflict, "the key was non-extractable before it was restored, and could not become so again with CKA_MODIFIABLE=false")
	}
	if s.sealedForClient(slot, fingerprint) && s.Protocol() >= ProtocolPromises {
		return refuse("freeze-sealed", slot)
	}
	if s.sealedForClient(slot, fingerprint) {
		return Errorf(Conflict, "a key with CKA_MODIFIABLE=false stays extractable: leave it modifiable, or take the right %q from its client", rightSeal)
	}
	for _, inv := range s.Keys[slot] {
		if h, has := inv.List().Lookup(fingerprint); has && now.Sub(h.Since) > FreezeWithin {
			return Errorf(Conflict, "a client can set CKA_MODIFIABLE=false only in the first %.0f minutes of a key", FreezeWithin.Minutes())
		}
	}
	return nil
}

// withoutFreezing returns the inventory without the orders to freeze that have these indexes.
func (i Inventory) withoutFreezing(done []uint64) Inventory {
	i.Freezing = maps.Clone(i.Freezing)
	maps.DeleteFunc(i.Freezing, func(_ string, index uint64) bool { return slices.Contains(done, index) })
	i.Freezing = orNil(i.Freezing)
	return i
}
