// Two nodes can have different keys under one label or ID. A program must find only one of them, and the same one on all nodes. This
// file chooses the keys to hide.

package objects

import (
	"cmp"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
)

// findShadowedKeys returns the fingerprints of the keys that are not listed, because they conflict with an older key of the client. The
// agent merges the listings of all nodes, so a program would find both keys, and use either. A key stays listed if a person has accepted
// it where it is.
func (v *clientView) findShadowedKeys() map[string]bool {
	type name struct{ id, label string }
	keys, holders := v.keysByAge()
	listed := map[name][]model.Held{}
	hidden := map[string]bool{}
	for _, h := range keys {
		id, label := name{id: h.ID}, name{label: h.Label}
		_, accepted := v.state.Acceptance(v.client.Slot, h.Fingerprint)
		hides := func(older model.Held) bool { return shadows(older, h, holders) }
		if !accepted && (slices.ContainsFunc(listed[id], hides) || slices.ContainsFunc(listed[label], hides)) {
			hidden[h.Fingerprint] = true
			continue
		}

		// Thousands of keys may have one label. Those of one kind on the same nodes hide the same keys, so only the first is remembered.
		alike := func(older model.Held) bool {
			return older.Class == h.Class && older.MayShareLabel() == h.MayShareLabel() && slices.Equal(holders[older.Fingerprint], holders[h.Fingerprint])
		}
		for _, n := range []name{id, label} {
			if n != (name{}) && !slices.ContainsFunc(listed[n], alike) {
				listed[n] = append(listed[n], h)
			}
		}
	}

	return hidden
}

// shadows reports whether a key hides a newer one. As in synchronization, two keys of any class conflict if they have the same ID, or a label
// that they may not share, unless one token holds both.
//
// There is one exception. A secret key that cannot be copied must not take the label of a secret key that more nodes have, because data
// that is encrypted under that label would depend on fewer HSMs.
func shadows(older, newer model.Held, holders map[string][]string) bool {
	sameID := newer.ID != "" && newer.ID == older.ID
	if !sameID && !newer.LabelClashes(older) {
		return false
	}

	olderOn, newerOn := holders[older.Fingerprint], holders[newer.Fingerprint]
	secret := older.Class == model.SecretKey && newer.Class == model.SecretKey
	if secret && newer.LabelClashes(older) && newer.Obstacle != "" && len(newerOn) < len(olderOn) {
		return true
	}

	return !slices.ContainsFunc(newerOn, func(node string) bool { return slices.Contains(olderOn, node) })
}

// keysByAge returns the client's keys that may be in a conflict, the oldest first, and the sorted nodes that have each. A key whose
// names differ between nodes is returned once for each pair of names.
func (v *clientView) keysByAge() (keys []model.Held, holders map[string][]string) {
	copies := map[string]int{}
	secret := map[string]bool{}
	reporting := 0 // the number of nodes that have any key
	for _, inv := range v.inventories() {
		reporting += min(1, inv.List().Len())
		for fp, h := range inv.List().All() {
			copies[fp]++
			if h.Class == model.SecretKey {
				secret[fp] = true
			}
		}
	}

	// A key pair that all tokens have need not be compared. That is nearly every key.
	maps.DeleteFunc(copies, func(fp string, n int) bool { return n == reporting && !secret[fp] })

	type namedKey struct{ fingerprint, id, label string }
	first := map[namedKey]model.Held{}
	holders = map[string][]string{}
	for _, node := range slices.Sorted(maps.Keys(v.inventories())) {
		list := v.inventories()[node].List()
		for fp := range copies {
			h, has := list.Lookup(fp)
			if !has {
				continue
			}

			holders[fp] = append(holders[fp], node)
			k := namedKey{fp, h.ID, h.Label}
			earlier, found := first[k]
			if (!found || h.Since.Before(earlier.Since)) && v.mayUse(h) {
				first[k] = h
			}
		}
	}

	keys = slices.SortedFunc(maps.Values(first), func(a, b model.Held) int {
		return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.Fingerprint, b.Fingerprint), cmp.Compare(a.ID, b.ID), cmp.Compare(a.Label, b.Label))
	})
	return keys, holders
}
