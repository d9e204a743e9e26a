// Package keycache caches a value that is derived from the copies of each key in a slot, and derives it again only for keys whose
// copies have changed. A state is immutable and shares the maps that a command has not changed, so only the others are read.
package keycache

import (
	"iter"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/internal/cluster/fsm"
	"github.com/keyferry/keyferry/internal/sys/cow"
)

// A Table has one row for each key of a slot. It is not safe for concurrent use.
type Table[Row any] struct {
	Add     func(row *Row, node string, h fsm.Held) // is called for each copy of a key, by node, beginning with a zero row
	Finish  func(row *Row)                          // is called after the last copy
	Compare func(a, b *Row) int                     // orders the rows

	held   map[string]fsm.Inventory // that the rows were derived from
	rows   map[string]*Row          // by fingerprint
	sorted []*Row
}

// Rows returns the rows for the inventories of a slot, in order. The slice is valid until the next call.
func (t *Table[Row]) Rows(held map[string]fsm.Inventory) []*Row {
	changed := changes(t.held, held)
	t.held = held
	if len(changed) == 0 {
		return t.sorted
	}

	fresh := make(map[string]*Row, len(changed))
	for _, node := range slices.Sorted(maps.Keys(held)) {
		for fp, h := range Among(held[node].Keys, changed) {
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
func Among(keys map[string]fsm.Held, wanted map[string]struct{}) iter.Seq2[string, fsm.Held] {
	return func(yield func(string, fsm.Held) bool) {
		if len(wanted) > len(keys)/2 {
			for fp, h := range keys {
				if _, ok := wanted[fp]; ok && !yield(fp, h) {
					return
				}
			}
			return
		}
		for fp := range wanted {
			if h, has := keys[fp]; has && !yield(fp, h) {
				return
			}
		}
	}
}

// changes returns the fingerprints of the keys that were added, changed or removed on some node.
func changes(before, after map[string]fsm.Inventory) map[string]struct{} {
	changed := map[string]struct{}{}
	for node, inv := range after {
		AddChanges(changed, before[node].Keys, inv.Keys)
	}
	for node, inv := range before {
		if _, stays := after[node]; !stays {
			addAll(changed, inv.Keys)
		}
	}
	return changed
}

// AddChanges adds to changed the fingerprints of the keys that differ between two lists of one node. If only a few reports lie between
// them, it reads only the keys of those.
func AddChanges(changed map[string]struct{}, before, after map[string]fsm.Held) {
	if cow.Same(before, after) {
		return
	}
	if len(before) == 0 { // the copies need not be read for this
		addAll(changed, after)
		return
	}

	if reported, known := cow.Changed(before, after); known {
		for _, fp := range reported {
			if before[fp] != after[fp] {
				changed[fp] = struct{}{}
			}
		}
		return
	}

	kept := 0
	for fp, h := range after {
		was, had := before[fp]
		if had {
			kept++
		}
		if !had || was != h {
			changed[fp] = struct{}{}
		}
	}

	if kept == len(before) {
		return
	}

	for fp := range before {
		if _, has := after[fp]; !has {
			changed[fp] = struct{}{}
		}
	}
}

func addAll(changed map[string]struct{}, keys map[string]fsm.Held) {
	for fp := range keys {
		changed[fp] = struct{}{}
	}
}
