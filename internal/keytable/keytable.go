// Package keytable keeps something that is derived from the copies of each key in a slot, and derives it again only for keys whose
// copies have changed. A state is immutable and shares the maps that a command has not changed, so only the others are read.
package keytable

import (
	"maps"
	"reflect"
	"slices"

	"github.com/keyferry/keyferry/cluster"
)

// A Copy is a key on one node.
type Copy struct {
	Node string
	cluster.Held
}

// A Table has one row for each key of a slot. It is not safe for concurrent use.
type Table[Row any] struct {
	derive  func(fingerprint string, copies []Copy) Row
	compare func(a, b *Row) int

	held   map[string]cluster.Inventory // that the rows were derived from
	rows   map[string]*Row              // by fingerprint
	sorted []*Row
}

// New returns an empty table. derive gets the copies in the order of their nodes; it must depend on nothing else, and not keep the
// slice. compare orders the rows.
func New[Row any](derive func(fingerprint string, copies []Copy) Row, compare func(a, b *Row) int) *Table[Row] {
	return &Table[Row]{derive: derive, compare: compare, rows: map[string]*Row{}}
}

// Rows returns the rows for the inventories of a slot, in order. They are valid until the next call.
func (t *Table[Row]) Rows(held map[string]cluster.Inventory) []*Row {
	changed := changes(t.held, held)
	if t.held = held; len(changed) == 0 {
		return t.sorted
	}
	nodes, removed := slices.Sorted(maps.Keys(held)), map[*Row]bool{}
	var copies []Copy
	for fp := range changed {
		row := t.rows[fp]
		if copies = AppendCopies(copies[:0], held, nodes, fp); len(copies) == 0 {
			removed[row] = true
			delete(t.rows, fp)
			continue
		}
		if row == nil {
			row = new(Row)
			t.rows[fp], t.sorted = row, append(t.sorted, row)
		}
		*row = t.derive(fp, copies)
	}
	t.sorted = slices.DeleteFunc(t.sorted, func(row *Row) bool { return removed[row] })
	slices.SortFunc(t.sorted, t.compare)
	return t.sorted
}

// AppendCopies appends the copies that some nodes have of a key.
func AppendCopies(copies []Copy, held map[string]cluster.Inventory, nodes []string, fingerprint string) []Copy {
	for _, node := range nodes {
		if h, has := held[node].Keys[fingerprint]; has {
			copies = append(copies, Copy{node, h})
		}
	}
	return copies
}

// changes returns the fingerprints of the keys that were added, changed or removed on some node.
func changes(before, after map[string]cluster.Inventory) map[string]struct{} {
	changed := map[string]struct{}{}
	for node, inv := range after {
		old := before[node].Keys
		if Shared(old, inv.Keys) {
			continue
		}
		kept := 0
		for fp, h := range inv.Keys {
			was, had := old[fp]
			if had {
				kept++
			}
			if !had || was != h {
				changed[fp] = struct{}{}
			}
		}
		if kept == len(old) {
			continue
		}
		for fp := range old {
			if _, has := inv.Keys[fp]; !has {
				changed[fp] = struct{}{}
			}
		}
	}
	for node, inv := range before {
		if _, stays := after[node]; !stays {
			for fp := range inv.Keys {
				changed[fp] = struct{}{}
			}
		}
	}
	return changed
}

// Shared reports whether a and b are the same map. If they are part of states, they then have the same contents.
func Shared[V any](a, b map[string]V) bool {
	return reflect.ValueOf(a).UnsafePointer() == reflect.ValueOf(b).UnsafePointer()
}
