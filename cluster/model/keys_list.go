package model

import (
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/internal/cow"
)

// A KeyList is the immutable list of the keys that one node holds in one slot, by fingerprint. A change costs the same however many
// keys there are. The zero KeyList is empty.
type KeyList struct{ keys cow.Map[compactKey] }

// A compactKey is a Held in two parts. Nodes share equal descriptions, and the keys of a report share their times.
type compactKey struct {
	description *Held // without the times
	times       *keyTimes
}

type keyTimes struct{ since, certsSince time.Time }

// Key implements cow.Keyed.
func (k compactKey) Key() string { return k.description.Fingerprint }

// expand sets h to the key. It returns nothing, because each copy of a Held shows in the time for a lookup.
func (k compactKey) expand(h *Held) {
	*h = *k.description
	h.Since = k.times.since
	h.CertsSince = k.times.certsSince
}

// compactKeysOf converts keys, with the descriptions that the inventories of their slot already have.
func compactKeysOf(keys iter.Seq[Held], slot map[string]Inventory) (compact []compactKey) {
	known := map[keyTimes]*keyTimes{}
	for h := range keys {
		times := keyTimes{h.Since, h.CertsSince}
		if known[times] == nil {
			known[times] = new(times)
		}

		h.Since = time.Time{}
		h.CertsSince = time.Time{}
		compact = append(compact, compactKey{descriptionIn(slot, h), known[times]})
	}
	return compact
}

// descriptionIn returns a description that is equal to h: that of some node, or a new one.
func descriptionIn(slot map[string]Inventory, h Held) *Held {
	for _, inv := range slot {
		if k, has := inv.list.keys.Get(h.Fingerprint); has && *k.description == h {
			return k.description
		}
	}
	return new(h)
}

// KeyListOf returns a list of keys, which get their fingerprints from the map.
func KeyListOf(keys map[string]Held) KeyList {
	put := make([]Held, 0, len(keys))
	for fp, h := range keys {
		h.Fingerprint = fp
		put = append(put, h)
	}
	return KeyList{}.with(nil, put, nil)
}

// List returns the keys that the node holds.
func (i Inventory) List() KeyList { return i.list }

// ChangeKeys removes some keys and puts others, in a copy of the list. They share their descriptions with the other inventories of the slot.
func (i *Inventory) ChangeKeys(remove []string, put []Held, slot map[string]Inventory) {
	i.list = i.list.with(remove, put, slot)
}

// WithKeys returns an inventory with other keys.
func (i Inventory) WithKeys(keys map[string]Held) Inventory {
	i.list = KeyListOf(keys)
	return i
}

// WithKey returns an inventory that has h under a fingerprint.
func (i Inventory) WithKey(fp string, h Held) Inventory {
	h.Fingerprint = fp
	i.list = i.list.with(nil, []Held{h}, nil)
	return i
}

// WithoutKey returns an inventory that lacks a key.
func (i Inventory) WithoutKey(fp string) Inventory {
	i.list = i.list.with([]string{fp}, nil, nil)
	return i
}

// Len returns the number of keys.
func (l KeyList) Len() int { return l.keys.Len() }

// Has reports whether the list has a key.
func (l KeyList) Has(fp string) bool {
	_, has := l.keys.Get(fp)
	return has
}

// Lookup returns a key, and whether the list has it.
func (l KeyList) Lookup(fp string) (h Held, has bool) {
	k, has := l.keys.Get(fp)
	if has {
		k.expand(&h)
	}
	return h, has
}

// Get returns a key, or the zero Held.
func (l KeyList) Get(fp string) (h Held) {
	if k, has := l.keys.Get(fp); has {
		k.expand(&h)
	}
	return h
}

// Use returns Held.Use of a key. Like Stored, it does not copy the whole Held, because a report reads it for each key and node.
func (l KeyList) Use(fp string) (use string, has bool) {
	if k, has := l.keys.Get(fp); has {
		return k.description.Use, true
	}
	return "", false
}

// Stored returns Held.Stored and Held.StoredSince of a key.
func (l KeyList) Stored(fp string) (digest string, since time.Time) {
	if k, has := l.keys.Get(fp); has {
		return k.description.Stored, k.description.StoredSince
	}
	return "", time.Time{}
}

// All returns the keys with their fingerprints, in no particular order.
func (l KeyList) All() iter.Seq2[string, Held] {
	return func(yield func(string, Held) bool) {
		var h Held
		for k := range l.keys.Values() {
			k.expand(&h)
			if !yield(h.Fingerprint, h) {
				return
			}
		}
	}
}

// Values returns the keys, in no particular order.
func (l KeyList) Values() iter.Seq[Held] {
	return func(yield func(Held) bool) {
		for _, h := range l.All() {
			if !yield(h) {
				return
			}
		}
	}
}

// Fingerprints returns the fingerprints of the keys, in no particular order.
func (l KeyList) Fingerprints() iter.Seq[string] {
	return func(yield func(string) bool) {
		for k := range l.keys.Values() {
			if !yield(k.Key()) {
				return
			}
		}
	}
}

// Map returns a copy of all keys, or nil if there are none.
func (l KeyList) Map() map[string]Held {
	if l.Len() == 0 {
		return nil
	}

	keys := make(map[string]Held, l.Len())
	maps.Insert(keys, l.All())
	return keys
}

// Same reports whether two lists are one, and so have the same keys. Equal keys do not make it true.
func (l KeyList) Same(other KeyList) bool { return l == other }

// AddChanges adds to changed the fingerprints of the keys that differ between two lists, and perhaps of some that were reported again.
// Of two versions of one list, it reads only the parts that reports have changed.
func (l KeyList) AddChanges(changed map[string]struct{}, other KeyList) {
	l.keys.AddChanges(changed, other.keys)
}

// with returns a copy from which some keys are removed, and to which others are then added. slot has the inventories with which it may
// share memory.
func (l KeyList) with(remove []string, put []Held, slot map[string]Inventory) KeyList {
	keys := l.keys.With(remove, compactKeysOf(slices.Values(put), slot))
	if keys.Len() == 0 { // all empty lists are the same
		return KeyList{}
	}
	return KeyList{keys}
}
