package fsm

import (
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/internal/cow"
)

// Inventory.Keys is released as a plain map, which each report has to copy. So an inventory can also have its keys in a compact form,
// in which a report costs the same however many keys there are. The daemon uses that form: see CompactKeys. Only this file may touch
// either field, because code that reads the map would find no keys there.

// A KeyList is the immutable list of the keys that one node holds in one slot, by fingerprint. The zero KeyList is empty.
type KeyList struct {
	plain   map[string]Held
	compact cow.Map[compactKey] // empty unless plain is nil
}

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
		if k, has := inv.compact.Get(h.Fingerprint); has && *k.description == h {
			return k.description
		}
	}
	return new(h)
}

// List returns the keys that the node holds.
func (i Inventory) List() KeyList {
	if i.Keys != nil {
		return KeyList{plain: i.Keys}
	}
	return KeyList{compact: i.compact}
}

// keyMap returns the place of the plain map, which the reader of a snapshot fills.
func (i *Inventory) keyMap() *map[string]Held { return &i.Keys }

// setList replaces the keys that the node holds.
func (i *Inventory) setList(l KeyList) {
	i.Keys = l.plain
	i.compact = l.compact
}

// KeyListOf returns a list of the keys, which must not be modified later.
func KeyListOf(keys map[string]Held) KeyList { return KeyList{plain: keys} }

// WithKeys returns an inventory with other keys.
func WithKeys(i Inventory, l KeyList) Inventory {
	i.setList(l)
	return i
}

// Len returns the number of keys.
func (l KeyList) Len() int { return len(l.plain) + l.compact.Len() }

// Has reports whether the list has a key.
func (l KeyList) Has(fp string) (has bool) {
	if l.plain != nil {
		_, has = l.plain[fp]
	} else {
		_, has = l.compact.Get(fp)
	}
	return has
}

// Lookup returns a key, and whether the list has it.
func (l KeyList) Lookup(fp string) (h Held, has bool) {
	if l.plain != nil {
		h, has = l.plain[fp]
		return h, has
	}

	k, has := l.compact.Get(fp)
	if has {
		k.expand(&h)
	}
	return h, has
}

// Get returns a key, or the zero Held.
func (l KeyList) Get(fp string) (h Held) {
	if l.plain != nil {
		return l.plain[fp]
	}

	if k, has := l.compact.Get(fp); has {
		k.expand(&h)
	}
	return h
}

// use returns Held.Use of a key. Like stored, it does not copy the whole Held, because a report reads it for each key and node.
func (l KeyList) use(fp string) (use string, has bool) {
	if k, has := l.compact.Get(fp); has {
		return k.description.Use, true
	}
	return l.plain[fp].Use, l.plain != nil && l.Has(fp)
}

// stored returns Held.Stored and Held.StoredSince of a key.
func (l KeyList) stored(fp string) (digest string, since time.Time) {
	if k, has := l.compact.Get(fp); has {
		return k.description.Stored, k.description.StoredSince
	}
	return l.plain[fp].Stored, l.plain[fp].StoredSince
}

// All returns the keys with their fingerprints, in no particular order.
func (l KeyList) All() iter.Seq2[string, Held] {
	return func(yield func(string, Held) bool) {
		for fp, h := range l.plain {
			if !yield(fp, h) {
				return
			}
		}

		var h Held
		for k := range l.compact.Values() {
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
		for fp := range l.plain {
			if !yield(fp) {
				return
			}
		}

		for k := range l.compact.Values() {
			if !yield(k.Key()) {
				return
			}
		}
	}
}

// Map returns the keys as a map, which must not be modified. It may have to copy all of them.
func (l KeyList) Map() map[string]Held {
	if l.compact.Len() == 0 {
		return l.plain
	}

	keys := make(map[string]Held, l.Len())
	maps.Insert(keys, l.All())
	return keys
}

// Same reports whether two lists are one, and so have the same keys. Equal keys do not make it true.
func (l KeyList) Same(other KeyList) bool {
	return cow.Same(l.plain, other.plain) && l.compact == other.compact
}

// AddChanges adds to changed the fingerprints of the keys that differ between two lists, and perhaps of some that were reported again.
// Of two versions of a compact list, it reads only the parts that reports have changed.
func (l KeyList) AddChanges(changed map[string]struct{}, other KeyList) {
	if l.Same(other) {
		return
	}
	if len(l.plain)+len(other.plain) == 0 {
		l.compact.AddChanges(changed, other.compact)
		return
	}

	if l.Len() == 0 { // then the keys need not be read
		other.AddChanges(changed, l)
		return
	}

	for fp, h := range other.All() {
		if was, had := l.Lookup(fp); !had || was != h {
			changed[fp] = struct{}{}
		}
	}

	for fp := range l.Fingerprints() {
		if !other.Has(fp) {
			changed[fp] = struct{}{}
		}
	}
}

// with returns a copy in the same form, from which some keys are removed, and to which others are then added. slot is as for compacted.
func (l KeyList) with(remove []string, put []Held, slot map[string]Inventory) KeyList {
	if l.compact.Len() > 0 {
		return KeyList{compact: l.compact.With(remove, compactKeysOf(slices.Values(put), slot))}
	}

	keys := make(map[string]Held, len(l.plain)+len(put))
	maps.Copy(keys, l.plain)
	for _, fp := range remove {
		delete(keys, fp)
	}
	for _, h := range put {
		keys[h.Fingerprint] = h
	}
	return KeyList{plain: keys}
}

// compacted returns a plain list in its compact form. slot has the inventories with which it may share memory.
func (l KeyList) compacted(slot map[string]Inventory) KeyList {
	return KeyList{compact: l.compact.With(nil, compactKeysOf(l.Values(), slot))}
}

// CompactKeys returns s with all lists of keys in their compact form, which leaves Inventory.Keys empty. Commands, snapshots and
// hashes give the same results for both forms. before is an earlier result, or an empty State: the slots that it shares with s are skipped.
func CompactKeys(s, before *State) *State {
	next := *s
	for slot, held := range s.Keys {
		if cow.Same(held, before.Keys[slot]) {
			continue
		}

		for node, inv := range held {
			if len(inv.Keys) > 0 {
				inv.setList(inv.List().compacted(next.Keys[slot]))
				next.Keys = with(next.Keys, slot, with(next.Keys[slot], node, inv))
			}
		}
	}

	if cow.Same(next.Keys, s.Keys) {
		return s
	}
	return &next
}
