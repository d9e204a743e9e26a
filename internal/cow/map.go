package cow

import (
	"cmp"
	"hash/maphash"
	"iter"
	"math/bits"
	"slices"
)

// A Keyed is a value that contains its key.
type Keyed interface {
	comparable
	Key() string
}

// A Map is an immutable map. A changed copy shares all unchanged parts with its original, so making it and comparing the two cost
// about as much as the change. The zero Map is empty. Two Maps are == only if one is an unchanged copy of the other.
//
// It is a trie of the keys' hashes. An ordered tree would read a dozen keys for each lookup, and this reads one.
type Map[V Keyed] struct {
	root *node[V]
	size int
}

const (
	hashBits  = 64
	digitBits = 4 // of the hash, for each level
	fanOut    = 1 << digitBits
	maxLeaf   = 32 // entries, unless their hashes are equal
)

// A node has children or entries.
type node[V Keyed] struct {
	children *[fanOut]node[V]
	entries  []entry[V] // ordered by hash
}

type entry[V Keyed] struct {
	hash  uint64
	value V
}

// An edit sets or removes the value of a key.
type edit[V Keyed] struct {
	entry[V]
	key    string
	remove bool
}

// seed is random, so that nobody can choose keys that collide. Like that of a Go map, the order of a Map is therefore arbitrary.
var seed = maphash.MakeSeed()

// digit returns the child for a hash, in a node whose parents have used its first bits.
func digit(hash uint64, used int) uint64 { return hash << used >> (hashBits - digitBits) }

// Len returns the number of values.
func (m Map[V]) Len() int { return m.size }

// Get returns the value of a key.
func (m Map[V]) Get(key string) (value V, found bool) {
	if m.size == 0 {
		return value, false
	}

	hash := maphash.String(seed, key)
	n := m.root
	rest := hash
	for ; n.children != nil; rest <<= digitBits {
		n = &n.children[digit(rest, 0)]
	}

	// Hashes are spread evenly, so their remaining bits point close to the entry. That saves reading most of the leaf from memory.
	entries := n.entries
	i, _ := bits.Mul64(rest, uint64(len(entries)))
	for i > 0 && entries[i-1].hash >= hash {
		i--
	}

	for ; i < uint64(len(entries)) && entries[i].hash <= hash; i++ {
		if entries[i].hash == hash && entries[i].value.Key() == key {
			return entries[i].value, true
		}
	}
	return value, false
}

// Values returns all values.
func (m Map[V]) Values() iter.Seq[V] {
	return func(yield func(V) bool) {
		if m.root != nil {
			m.root.walk(yield)
		}
	}
}

func (n *node[V]) walk(yield func(V) bool) bool {
	for _, e := range n.entries {
		if !yield(e.value) {
			return false
		}
	}

	for i := 0; n.children != nil && i < fanOut; i++ {
		if !n.children[i].walk(yield) {
			return false
		}
	}
	return true
}

// With returns a copy from which some keys are removed, and to which values are then added in their order.
func (m Map[V]) With(remove []string, put []V) Map[V] {
	edits := make([]edit[V], 0, len(remove)+len(put))
	for _, key := range remove {
		edits = append(edits, edit[V]{entry: entry[V]{hash: maphash.String(seed, key)}, key: key, remove: true})
	}
	for _, value := range put {
		key := value.Key()
		edits = append(edits, edit[V]{entry: entry[V]{maphash.String(seed, key), value}, key: key})
	}
	slices.SortStableFunc(edits, func(a, b edit[V]) int { return cmp.Compare(a.hash, b.hash) })

	root := m.top()
	grown := root.apply(edits, 0)
	return Map[V]{&root, m.size + grown}
}

// top returns a copy of the root.
func (m Map[V]) top() node[V] {
	if m.root == nil {
		return node[V]{}
	}
	return *m.root
}

// apply changes a copy of a node, and returns the growth of the number of entries. The edits are ordered by hash.
func (n *node[V]) apply(edits []edit[V], used int) (grown int) {
	if n.children == nil {
		entries := merge(n.entries, edits)
		grown = len(entries) - len(n.entries)
		*n = build(entries, used)
		return grown
	}

	children := *n.children
	n.children = &children
	for len(edits) > 0 {
		d := digit(edits[0].hash, used)
		count := 1
		for count < len(edits) && digit(edits[count].hash, used) == d {
			count++
		}
		grown += children[d].apply(edits[:count], used+digitBits)
		edits = edits[count:]
	}
	return grown
}

// merge returns the entries after the edits. All three lists are ordered by hash.
func merge[V Keyed](entries []entry[V], edits []edit[V]) []entry[V] {
	merged := make([]entry[V], 0, len(entries)+len(edits))
	for _, e := range edits {
		for len(entries) > 0 && entries[0].hash <= e.hash {
			merged = append(merged, entries[0])
			entries = entries[1:]
		}

		for i := len(merged) - 1; i >= 0 && merged[i].hash == e.hash; i-- {
			if merged[i].value.Key() == e.key {
				merged = slices.Delete(merged, i, i+1)
			}
		}

		if !e.remove {
			merged = append(merged, e.entry)
		}
	}
	return append(merged, entries...)
}

// build returns a node with entries that are ordered by hash.
func build[V Keyed](entries []entry[V], used int) node[V] {
	if len(entries) <= maxLeaf || used == hashBits {
		return node[V]{entries: entries}
	}

	children := new([fanOut]node[V])
	for len(entries) > 0 {
		d := digit(entries[0].hash, used)
		count := 1
		for count < len(entries) && digit(entries[count].hash, used) == d {
			count++
		}
		children[d] = build(slices.Clone(entries[:count]), used+digitBits) // a part would keep the whole list in memory
		entries = entries[count:]
	}
	return node[V]{children: children}
}

// AddChanges adds to changed the keys whose values differ between two Maps. It skips the parts that they share.
func (m Map[V]) AddChanges(changed map[string]struct{}, other Map[V]) {
	addChanges(changed, m.top(), other.top())
}

func addChanges[V Keyed](changed map[string]struct{}, a, b node[V]) {
	if a.children != nil && b.children != nil {
		for i := 0; a.children != b.children && i < fanOut; i++ {
			addChanges(changed, a.children[i], b.children[i])
		}
		return
	}

	x := a.flat()
	y := b.flat()
	if len(x) > 0 && len(x) == len(y) && &x[0] == &y[0] {
		return
	}

	for len(x)+len(y) > 0 {
		switch {
		case len(x) > 0 && len(y) > 0 && x[0] == y[0]:
			x = x[1:]
			y = y[1:]
		case len(y) == 0 || (len(x) > 0 && x[0].hash <= y[0].hash):
			changed[x[0].value.Key()] = struct{}{}
			x = x[1:]
		default:
			changed[y[0].value.Key()] = struct{}{}
			y = y[1:]
		}
	}
}

// flat returns the entries in and below a node, ordered by hash.
func (n node[V]) flat() []entry[V] {
	if n.children == nil {
		return n.entries
	}

	var all []entry[V]
	for _, child := range n.children {
		all = append(all, child.flat()...)
	}
	return all
}
