// Package sealing decides when an order to make a key non-extractable runs. Nodes act on its answer, and reviews and pages show it. See
// DESIGN.md.
package sealing

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/coverage/checklist"
	"github.com/keyferry/keyferry/node/coverage/entries"
)

// A Need is a kind of condition.
type Need string

// What an order can wait for.
const (
	Mode        Need = "mode"        // the slot must copy keys of this type, automatically or after release
	Checklist   Need = "checklist"   // the restore must be finished, because more tokens may come back
	SecondToken Need = "token"       // otherwise no other token could ever get the key
	Copy        Need = "copy"        // a participating node must certainly have the key
	Code        Need = "code"        // backups need a recovery code
	Destination Need = "destination" // a node of the slot must have one on another machine
	Backup      Need = "backup"      // a current backup on another machine must have the key
)

// A Condition is something that an order waits for.
type Condition struct {
	Need Need
	Node string // for Copy
}

// NeedsPerson reports whether the condition is met only after a person acts.
func (c Condition) NeedsPerson() bool {
	return c.Need == Mode || c.Need == SecondToken || c.Need == Code || c.Need == Destination
}

// An Order is an order to seal a key that still has an extractable copy.
type Order struct {
	model.SealOrder
	Name  string      // the label of the key, or else its ID or fingerprint
	Nodes []string    // those that are to seal their copies; empty if no copy can be sealed
	Stays []string    // those that have or will get an extractable copy, on a token that cannot seal it
	Waits []Condition // the conditions that are not met
}

// Ready reports whether the nodes carry out the order, each as soon as the slot is active there.
func (o Order) Ready() bool { return len(o.Nodes) > 0 && len(o.Waits) == 0 }

// WaitsFor reports whether a condition of a kind is not met.
func (o Order) WaitsFor(need Need) bool {
	return slices.ContainsFunc(o.Waits, func(c Condition) bool { return c.Need == need })
}

// WaitsOnlyForBackup reports whether a backup on another machine is all that the order lacks.
func (o Order) WaitsOnlyForBackup() bool {
	other := func(c Condition) bool { return c.Need != Code && c.Need != Destination && c.Need != Backup }
	return len(o.Nodes) > 0 && len(o.Waits) > 0 && !slices.ContainsFunc(o.Waits, other)
}

// Orders returns the orders in a slot that have not finished, by the names of their keys.
func Orders(s *state.State, label string) []Order {
	if !state.MayHaveSealOrders(s, label) {
		return nil
	}

	keys := map[string]model.Held{}
	for _, node := range slices.Sorted(maps.Keys(s.Keys[label])) {
		for fp, h := range s.Keys[label][node].List().All() {
			if h.Extractable {
				keys[fp] = h
			}
		}
	}
	return evaluate(s, label, model.KeyListOf(keys))
}

// OrderOf returns the order for a key, unless it has none or that has finished.
func OrderOf(s *state.State, label, fingerprint string) (Order, bool) {
	keys := map[string]model.Held{}
	for _, node := range slices.Sorted(maps.Keys(s.Keys[label])) {
		if h := s.Keys[label][node].List().Get(fingerprint); h.Extractable {
			keys[fingerprint] = h
		}
	}

	orders := evaluate(s, label, model.KeyListOf(keys))
	if len(orders) == 0 {
		return Order{}, false
	}
	return orders[0], true
}

// Due returns the keys that a node is to seal as soon as their slot is active, in order.
func Due(s *state.State, label, node string) (prints []string) {
	if !state.MayHaveSealOrders(s, label) {
		return nil
	}

	for _, o := range evaluate(s, label, s.Keys[label][node].List()) {
		if o.Ready() && slices.Contains(o.Nodes, node) {
			prints = append(prints, o.Key)
		}
	}

	slices.Sort(prints)
	return prints
}

// StayExtractable returns the nodes whose tokens cannot carry out some orders of a slot, or those that its settings will give.
func StayExtractable(slot model.Slot, orders []Order) (nodes []string) {
	if slot.Sync.Seal {
		nodes = slot.UnableToSeal()
	}
	for _, o := range orders {
		nodes = append(nodes, o.Stays...)
	}

	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// slotFacts is what the orders of a slot have in common.
type slotFacts struct {
	s            *state.State
	slot         model.Slot
	holders      []string // the nodes that have listed keys
	participants []string // includes those that the settings name, and that have no token yet
	tokens       int      // of the participants; nodes that see one token count once
	restoring    bool
	backup       []Condition // of a key that lacks its backup
}

func factsOf(s *state.State, slot model.Slot) slotFacts {
	f := slotFacts{s: s, slot: slot, holders: slices.Sorted(maps.Keys(s.Keys[slot.Label]))}
	remote := false
	for _, node := range slices.Sorted(maps.Keys(s.Nodes)) {
		_, seated := slot.Seats[node]
		if slot.Takes(node) && (seated || slices.Contains(slot.Sync.Nodes, node)) {
			f.participants = append(f.participants, node)
		}

		elsewhere := func(r model.BackupRun) bool { return !r.Local && r.Target != "" }
		remote = remote || (seated && slices.ContainsFunc(s.Backup.Runs[node], elsewhere))
	}

	f.tokens = coverage.CountTokens(slot, f.participants)
	f.restoring = s.Unfinished() && !checklist.MayClose(s, slot.Label) // a slot that is to be closed again cannot wait for the whole checklist

	if !catalog.Possible(s) {
		f.backup = append(f.backup, Condition{Need: Code})
	}
	if !remote {
		f.backup = append(f.backup, Condition{Need: Destination})
	}
	f.backup = append(f.backup, Condition{Need: Backup})
	return f
}

// evaluate returns the orders for the extractable ones among some keys, which are given by fingerprint.
func evaluate(s *state.State, label string, keys model.KeyList) (orders []Order) {
	slot, exists := s.Slots[label]
	if !exists {
		return nil
	}

	for fp, h := range keys.All() {
		if !h.Extractable {
			continue
		}

		order, ordered := state.SealOrderOf(s, label, h)
		order.Backup = order.Backup || slot.Sync.WaitsForBackup() // the orders of earlier settings lack it
		if _, destroyed := s.Destruction(label, fp); ordered && !destroyed {
			orders = append(orders, Order{SealOrder: order, Name: cmp.Or(h.Label, h.ID, fp)})
		}
	}
	if len(orders) == 0 {
		return nil
	}

	f := factsOf(s, slot)
	saved := catalog.SavedElsewhere(s, label)
	for i, o := range orders {
		orders[i].Nodes = f.sealers(o.SealOrder)
		orders[i].Stays = f.unable(o.SealOrder)
		orders[i].Waits = f.awaitedCopies(o.SealOrder, keys.Get(o.Key))
		needsBackup := o.Backup || (f.tokens < 2 && o.Tokens < 2) // a key is never sealed on its only token without a backup
		if needsBackup && (!saved(o.Key) || f.awaitsCertificates(o.SealOrder)) {
			orders[i].Waits = append(orders[i].Waits, f.backup...)
		}
	}

	slices.SortFunc(orders, func(a, b Order) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Key, b.Key)) })
	return orders
}

// awaitsCertificates reports whether an imported copy has yet to get names or certificates that another node has for its key. A backup
// from before that would be outdated for good, because the original is in none.
func (f slotFacts) awaitsCertificates(o model.SealOrder) bool {
	if o.Cause != model.SealForImport {
		return false
	}

	copies := entries.In(f.s, f.slot, time.Time{})
	for _, to := range f.sealers(o) {
		helps := func(from string) bool { return f.s.Trusts(to, from) && copies.Helps(from, to, o.Key) }
		if slices.ContainsFunc(f.participants, helps) {
			return true
		}
	}
	return false
}

// sealers returns the nodes that are to seal their copies of a key.
func (f slotFacts) sealers(o model.SealOrder) []string {
	return slices.DeleteFunc(slices.Clone(f.holders), func(node string) bool {
		h := f.s.Keys[o.Slot][node].List().Get(o.Key)
		concerned := o.Cause == model.SealForRestore || (h.Obstacle == "" && slices.Contains(f.participants, node))
		return !h.Extractable || !concerned || f.slot.Seats[node].CannotSeal()
	})
}

// unable returns the nodes on which a key stays extractable, because their tokens cannot seal it.
func (f slotFacts) unable(o model.SealOrder) (nodes []string) {
	for node, seat := range f.slot.Seats {
		if !seat.CannotSeal() {
			continue
		}

		h, has := f.s.Keys[o.Slot][node].List().Lookup(o.Key)
		if h.Extractable || (!has && f.slot.Takes(node)) {
			nodes = append(nodes, node)
		}
	}

	slices.Sort(nodes)
	return nodes
}

// awaitedCopies returns the unmet conditions that ensure that each token which is to get a key has it.
func (f slotFacts) awaitedCopies(o model.SealOrder, key model.Held) (waits []Condition) {
	restored := o.Cause == model.SealForRestore
	if !restored && !(f.slot.Sync.ByItself() && f.slot.Sync.Moves(key)) {
		waits = append(waits, Condition{Need: Mode})
	}
	if f.restoring {
		waits = append(waits, Condition{Need: Checklist})
	}
	if f.tokens < o.Tokens && o.Tokens > 1 {
		waits = append(waits, Condition{Need: SecondToken})
	}

	for _, node := range f.participants {
		h, has := f.s.Keys[o.Slot][node].List().Lookup(o.Key)
		excused := restored && !has && f.staysWithout(node, o.Key)
		if !coverage.Certain(h) && !excused {
			waits = append(waits, Condition{Need: Copy, Node: node})
		}
	}
	return waits
}

// staysWithout reports whether a node is not meant to get a restored key. If the key was removed there, a person may yet let it return,
// unless other nodes have stayed sealed without it.
func (f slotFacts) staysWithout(node, fp string) bool {
	held := f.s.Keys[f.slot.Label]
	sealed := func(other string) bool {
		h, has := held[other].List().Lookup(fp)
		return has && !h.Extractable
	}

	_, removed := held[node].Gone[fp]
	return (removed && slices.ContainsFunc(f.holders, sealed)) || f.s.KeptFrom(f.slot.Label, node, fp)
}
