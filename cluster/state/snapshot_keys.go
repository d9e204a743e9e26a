package state

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// In a snapshot, the keys of a slot are described once, and not again for each node that holds them: of a hundred nodes
// that hold the same keys, ninety-nine take next to nothing. First come the keys, as they are on some node, in the order
// in which they were first reported; then for each node the numbers of those that it holds.

// An inventoryRecord is an Inventory without its keys, which follow in records of their own.
type inventoryRecord struct {
	Keys *struct{} `json:"keys"` // always null, but part of the canonical form
	model.Inventory
}

// heldKeys are keys that a node has first reported at one time, by the numbers of their descriptions.
type heldKeys struct {
	Since      time.Time `json:"since"`
	CertsSince time.Time `json:"certs_since,omitzero"`
	Runs       []int     `json:"runs"` // first and last number of each run
}

// described is a key without what differs from node to node, and when it was first reported by any.
type described struct {
	held   model.Held
	since  time.Time
	number int
}

// describe numbers the keys that nodes hold in a slot.
func describe(held map[string]model.Inventory) (list []*described, by map[string][]*described) {
	by = map[string][]*described{}
	for _, node := range cow.SortedKeys(held) {
		for fp, h := range held[node].List().All() {
			d := find(by[fp], h)
			if d == nil {
				d = &described{held: h, since: h.Since}
				d.held.Since, d.held.CertsSince = time.Time{}, time.Time{}
				by[fp] = append(by[fp], d)
			}
			if h.Since.Before(d.since) {
				d.since = h.Since
			}
		}
	}
	for _, fp := range cow.SortedKeys(by) {
		list = append(list, by[fp]...)
	}
	slices.SortStableFunc(list, func(a, b *described) int { return a.since.Compare(b.since) })
	for i, d := range list {
		d.number = i
	}
	return list, by
}

// find finds the description of a key as a node holds it.
func find(list []*described, h model.Held) *described {
	h.Since, h.CertsSince = time.Time{}, time.Time{}
	for _, d := range list {
		if d.held == h {
			return d
		}
	}
	return nil
}

// describe writes the keys that nodes hold in a slot, and finds them by fingerprint.
func (w *recordWriter) describe(slot string, held map[string]model.Inventory) map[string][]*described {
	keys, by := describe(held)
	w.put(record{Type: "keys", Key: slot})
	for _, d := range keys {
		w.put(record{Type: "described", Value: d.held})
	}
	return by
}

// putHeld writes which of the described keys a node holds.
func (w *recordWriter) putHeld(keys model.KeyList, by map[string][]*described) {
	numbers := map[[2]time.Time][]int{}
	for fp, h := range keys.All() {
		at := [2]time.Time{h.Since, h.CertsSince}
		numbers[at] = append(numbers[at], find(by[fp], h).number)
	}
	var list []heldKeys
	for at, n := range numbers {
		slices.Sort(n)
		list = append(list, heldKeys{Since: at[0], CertsSince: at[1], Runs: runs(n)})
	}
	slices.SortFunc(list, func(a, b heldKeys) int {
		return cmp.Or(a.Since.Compare(b.Since), a.CertsSince.Compare(b.CertsSince))
	})
	for _, h := range list {
		w.put(record{Type: "holds", Value: h})
	}
}

// runs are the first and the last of each run of numbers.
func runs(numbers []int) (list []int) {
	for _, n := range numbers {
		if k := len(list); k > 0 && list[k-1] == n-1 {
			list[k-1] = n
		} else {
			list = append(list, n, n)
		}
	}
	return list
}

// holds adds the described keys that a record names to those of a node.
func (h heldKeys) holds(keys map[string]model.Held, described []model.Held) error {
	if len(h.Runs)%2 != 0 {
		return fmt.Errorf("a run of keys has no end")
	}
	for run := range slices.Chunk(h.Runs, 2) {
		if run[0] < 0 || run[1] < run[0] || run[1] >= len(described) {
			return fmt.Errorf("keys %d to %d of %d", run[0], run[1], len(described))
		}
		for _, k := range described[run[0] : run[1]+1] {
			if _, twice := keys[k.Fingerprint]; twice {
				return fmt.Errorf("the key %q comes twice", model.Clip(k.Fingerprint))
			}
			k.Since, k.CertsSince = h.Since, h.CertsSince
			keys[k.Fingerprint] = k
		}
	}
	return nil
}
