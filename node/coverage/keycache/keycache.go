// Package keycache caches a value that is derived from the copies of each key in a slot, and derives it again only for keys whose
// copies have changed. A state is immutable and shares the maps that a command has not changed, so only the others are read.
package keycache

import (
	"iter"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
)

// A Table has one row for each key of a slot. It is not safe for concurrent use.
type Table[Row any] struct {
	Add     func(row *Row, node string, h model.Held) // is called for each copy of a key, by node, beginning with a zero row
	Finish  func(row *Row)                            // is called after the last copy
	Compare func(a, b *Row) int                       // orders the rows

	held   map[string]model.Inventory // that the rows were derived from
	rows   map[string]*Row            // by fingerprint
	sorted []*Row
}

// Rows returns the rows for the inventories of a slot, in order. The slice is valid until the next call.
func (t *Table[Row]) Rows(held map[string]model.Inventory) []*Row {
	changed := changes(t.held, held)
	t.held = held
	if len(changed) == 0 {
		return t.sorted
	}

	fresh := make(map[string]*Row, len(changed))
	for _, node := range slices.Sorted(maps.Keys(held)) {
		for fp, h := range Among(held[node].List(), changed) {
			row := fresh[fp]
			if row == nil {
				row = new(Row)
				fresh[fp] = row
			}
			t.Add(row, node, h)
		}
	}

	if t.rows == nil {
		t.rows = make(map[string]*Row, len(fresh))
	}

	outdated := map[*Row]bool{}
	for fp := range changed {
		outdated[t.rows[fp]] = true
		delete(t.rows, fp)
	}

	t.sorted = slices.DeleteFunc(t.sorted, func(row *Row) bool { return outdated[row] })
	for fp, row := range fresh {
		t.Finish(row)
		t.rows[fp] = row
		t.sorted = append(t.sorted, row)
	}
	slices.SortFunc(t.sorted, t.Compare)
	return t.sorted
}

// Among returns those keys of one node that are wanted. In a large cluster, going node by node is several times as fast as going key
// by key, because the keys of one node fit into the processor's cache.
func Among(keys model.KeyList, wanted map[string]struct{}) iter.Seq2[string, model.Held] {
	return func(yield func(string, model.Held) bool) {
		if len(wanted) > keys.Len()/2 {
			for fp, h := range keys.All() {
				if _, ok := wanted[fp]; ok && !yield(fp, h) {
					return
				}
			}
			return
		}
		for fp := range wanted {
			if h, has := keys.Lookup(fp); has && !yield(fp, h) {
				return
			}
		}
	}
}

// changes returns the fingerprints of the keys that were added, changed or removed on some node.
func changes(before, after map[string]model.Inventory) map[string]struct{} {
	changed := map[string]struct{}{}
	for node, inv := range after {
		before[node].List().AddChanges(changed, inv.List())
	}
	for node, inv := range before {
		if _, stays := after[node]; !stays {
			inv.List().AddChanges(changed, model.KeyList{})
		}
	}
	return changed
}
