package fsm

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// An order to destroy a key stays in the State, so that copies which appear later are destroyed too. This file records who decided each
// order, makes room when the list is full, and withdraws or forgets orders.

// An Ender says who has decided that a key is destroyed or given up.
type Ender string

// The enders.
const (
	EndedByPerson   Ender = "person"    // a person has ordered its destruction
	EndedByLoss     Ender = "loss"      // it had vanished, and a person has confirmed the loss
	EndedByAPIToken Ender = "api-token" // a program has ordered its destruction with an API token
	EndedByClient   Ender = "client"    // a PKCS#11 client has deleted it
	EndedByDeletion Ender = "deletion"  // a program has deleted it on one node, and the others follow
	EndedByFailure  Ender = "failure"   // its creation was not completed
)

// Confirmed reports whether a person has decided about this very key.
func (e Ender) Confirmed() bool { return e == EndedByPerson || e == EndedByLoss }

// Ender returns who has decided the order. For an older order without EndedBy, it is derived from the other fields.
func (d Destruction) Ender() Ender {
	switch {
	case d.EndedBy != "":
		return d.EndedBy
	case d.DeletedOn != "":
		return EndedByDeletion
	case d.Reason == abandonedReason:
		return EndedByFailure
	}
	return enderOf(by(d.By))
}

const abandonedReason = "its creation was not completed"

func enderOf(a Actor) Ender {
	switch {
	case a.Kind == ByClient:
		return EndedByClient
	case a.Token != "":
		return EndedByAPIToken
	}
	return EndedByPerson
}

// destroy stores destruction orders for keys of one slot. It drops the records that wait for a decision about these keys: acceptances,
// vanished keys, removals and releases.
func (s *State) destroy(ender Ender, orders ...Destruction) error {
	if err := s.makeRoomForOrders(len(orders), ender); err != nil {
		return err
	}

	slot := orders[0].Slot
	current := !s.replays(destructionsAnonymous)
	all := map[string]Destruction{}
	ended := map[string]bool{}
	maps.Copy(all, s.Destroyed)

	for _, d := range orders {
		fp := d.Key.Fingerprint
		if current {
			d.EndedBy = ender
			d.Nodes = orNil(d.Nodes)
		}
		all[d.Name()] = d
		ended[fp] = true
		if _, accepted := s.Acceptance(slot, fp); accepted {
			s.forgetAccepted(acceptedName(slot, fp))
		}
	}

	s.Destroyed = all
	// The certificate records of a key stay while its order may still be withdrawn.
	s.Certificates = s.Certificates.without(func(r CertificateRecord) bool {
		return r.Slot == slot && ended[r.Key] && (!current || all[destructionName(slot, r.Key)].Open() == 0)
	})

	s.forgetVanished(slot, maps.Keys(ended))
	s.forgetRemovals(slot, ended)
	return nil
}

// forgetRemovals drops, on all nodes, the records that keys were removed there or were released for them.
func (s *State) forgetRemovals(slot string, keys map[string]bool) {
	for _, node := range sorted(s.Keys[slot]) {
		inv := s.Keys[slot][node]
		inv.Gone, inv.Released = withoutAll(inv.Gone, keys), withoutAll(inv.Released, keys)
		s.Keys = with(s.Keys, slot, with(s.Keys[slot], node, inv))
	}
}

// withoutAll returns a copy of m without some keys, or m itself if it has none of them.
func withoutAll[V any](m map[string]V, keys map[string]bool) map[string]V {
	for k := range keys {
		if _, has := m[k]; has {
			m = maps.Clone(m)
			maps.DeleteFunc(m, func(k string, _ V) bool { return keys[k] })
			break
		}
	}
	return m
}

// makeRoomForOrders forgets the oldest orders that may be forgotten, if n more would not fit. Only a person's orders can use the reserve
// at the end of the list: see withoutReserve.
func (s *State) makeRoomForOrders(n int, ender Ender) error {
	limit := maxDestroyed
	spare := []Destruction(nil) // the orders that may be forgotten
	if !s.replays(listsLackReserve) {
		if !ender.Confirmed() {
			limit = withoutReserve(limit)
		}
	}

	excess := len(s.Destroyed) + n - limit
	if excess <= 0 {
		return nil
	}
	if !s.replays(onlyFollowedOrdersPruned) {
		spare = slices.DeleteFunc(slices.Collect(maps.Values(s.Destroyed)), func(d Destruction) bool { return !s.spareOrder(d) })
	}
	if len(spare) < excess {
		return refuse("destroyed-full", len(s.Destroyed))
	}

	slices.SortFunc(spare, func(a, b Destruction) int { return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.Name(), b.Name())) })
	s.Destroyed = maps.Clone(s.Destroyed)
	for _, d := range spare[:excess] {
		delete(s.Destroyed, d.Name())
	}
	return nil
}

// spareOrder reports whether an order can be spared, that is, forgotten to make room. It must have been carried out. A person's order
// always stays, since the key may have leaked.
func (s *State) spareOrder(d Destruction) bool { return d.Ender() != EndedByPerson && s.carriedOut(d) }

// carriedOut reports whether no member of the slot has yet to destroy the key.
func (s *State) carriedOut(d Destruction) bool {
	for node, n := range d.Nodes {
		if _, seated := s.Slots[d.Slot].Seats[node]; seated && n.Time.IsZero() {
			return false
		}
	}
	return true
}

// Untouched reports whether all nodes that had the key have yet to destroy it.
func (d Destruction) Untouched() bool { return len(d.Nodes) > 0 && d.Open() == len(d.Nodes) }

// actDestroyHere is the act in which a node carries out orders.
const actDestroyHere = "key.destroy-here"

// WithdrawDestruction ends an order that no node has carried out.
type WithdrawDestruction struct {
	Slot string `json:"slot"`
	Key  string `json:"key"` // fingerprint
}

func (c *WithdrawDestruction) Kind() string               { return "destruction.withdraw" }
func (c *WithdrawDestruction) describe() (string, string) { return "slot/" + c.Slot, "key " + c.Key }

func (c *WithdrawDestruction) rules() rules {
	return scriptable(ofSlot(c.Slot, c.Key), effects{also: []string{keysRestore}}).notByNodes(refuse("keep-by-node"))
}

func (c *WithdrawDestruction) validate() error {
	return check(checkLabel(c.Slot), checkToken("key fingerprint", c.Key))
}

func (c *WithdrawDestruction) apply(s *State, _ Meta) error {
	d, ordered := s.Destruction(c.Slot, c.Key)
	switch {
	case !ordered:
		return refuse("not-ordered", clip(c.Key), c.Slot)
	case !d.Untouched() || !s.listsKey(c.Slot, c.Key):
		return refuse("destruction-begun", clip(c.Key), c.Slot)
	}

	// A node first records its act, and then checks the order again. So it either sees the withdrawal, or its act is found here.
	for _, id := range sorted(s.Acts) {
		act := s.Acts[id]
		if _, asked := d.Nodes[act.Node]; asked && act.Act == actDestroyHere && act.Object == "slot/"+c.Slot {
			return refuse("destruction-running", act.Node, c.Slot)
		}
	}

	s.Destroyed = without(s.Destroyed, d.Name())
	s.keepCopies(c.Slot, c.Key)
	return nil
}

// ForgetDestroyed drops the orders that were given before some time and are carried out. Copies of their keys that appear later are
// no longer destroyed.
type ForgetDestroyed struct {
	Before time.Time `json:"before"`
}

func (c *ForgetDestroyed) Kind() string    { return "destructions.forget" }
func (c *ForgetDestroyed) validate() error { return checkTime("date", c.Before) }

func (c *ForgetDestroyed) rules() rules {
	slots := func(s *State) (list []string) {
		for _, d := range s.Destroyed {
			list = append(list, d.Slot)
		}
		return list
	}
	return scriptable(noScope, effects{also: []string{keysRestore}, alsoIn: slots}) // the keys can come back without a confirmation
}

func (c *ForgetDestroyed) describe() (string, string) {
	return "keys/destroyed", "the orders from before " + c.Before.UTC().Format(time.RFC3339)
}

func (c *ForgetDestroyed) apply(s *State, _ Meta) error {
	rest := maps.Clone(s.Destroyed)
	maps.DeleteFunc(rest, func(_ string, d Destruction) bool { return d.Time.Before(c.Before) && s.carriedOut(d) })
	if len(rest) == len(s.Destroyed) {
		return refuse("nothing-to-forget", c.Before.UTC().Format(time.RFC3339))
	}
	s.Destroyed = rest
	return nil
}
