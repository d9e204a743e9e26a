// Package keylist builds the lists of keys from a situation. Work that is done for every key reads only what is in
// memory already; the rest is left to the rows that a page shows.
package keylist

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/status/query"
	"github.com/keyferry/keyferry/node/status/register"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/listing"
)

// A List holds the keys that a filter selects.
type List struct {
	Keys []Key

	s       *situation.Situation
	awaited map[register.KeyRef]bool
}

// A Key is one row of a List.
type Key struct {
	*coverage.KeyCoverage
	index int
}

type name struct{ slot, fingerprint string }

func nameOf(k *coverage.KeyCoverage) name { return name{k.Slot, k.Key.Fingerprint} }

// New returns an empty list.
func New(s *situation.Situation) List { return List{s: s, awaited: register.Awaited(s)} }

// Select returns the keys that a filter matches, by slot and label. Its text is a query.Query.
func Select(s *situation.Situation, f situation.KeyFilter) List {
	l := New(s)
	q := query.Parse(f.Text)
	for i := range s.Coverage {
		k := &s.Coverage[i]
		if f.Selects(k) && (q.MatchesKey(k.Slot, &k.Key) || slices.ContainsFunc(l.Certified(k).Own, q.MatchesCertificate)) {
			l.Keys = append(l.Keys, Key{k, len(l.Keys)})
		}
	}
	return l
}

// Coverage returns copies of the keys.
func (l List) Coverage() []coverage.KeyCoverage {
	list := make([]coverage.KeyCoverage, len(l.Keys))
	for i, k := range l.Keys {
		list[i] = *k.KeyCoverage
	}
	return list
}

// Columns returns the sortable columns. The initial order of each puts the worst first.
func (l List) Columns() []listing.Column[Key] {
	backups := sync.OnceValue(func() map[name]catalog.Status {
		statuses := map[name]catalog.Status{}
		for _, k := range l.s.BackedUp().Keys {
			statuses[name{k.Slot, k.Fingerprint}] = k.Status
		}
		return statuses
	})

	return []listing.Column[Key]{
		{Title: "Key", Key: "key", Compare: by(l, func(k Key) string { return strings.ToLower(situation.KeyName(k.Key)) })},
		{Title: "Slot", Key: "slot", Compare: func(a, b Key) int { return listing.CompareNames(a.Slot, b.Slot) }},
		{Title: "Copies", Key: "copies", Compare: by(l, func(k Key) int { return slices.Index(tones, copiesTone(k.KeyCoverage, l.s.Updating(k.KeyCoverage))) })},
		{Title: "Certificate", Key: "certificate", Compare: by(l, func(k Key) int64 { return l.Certified(k.KeyCoverage).urgency() })},
		{Title: "Backup", Key: "backup", Compare: by(l, func(k Key) int { return slices.Index(backupOrder, backups()[nameOf(k.KeyCoverage)]) })},
	}
}

var backupOrder = []catalog.Status{catalog.Missing, catalog.Outdated, catalog.Local, catalog.Accepted, catalog.Good}

// by compares keys by a value, which is computed once for each key, and only if the list is sorted by it.
func by[T cmp.Ordered](l List, value func(Key) T) func(a, b Key) int {
	var values []T
	return func(a, b Key) int {
		if values == nil {
			values = make([]T, len(l.Keys))
			for i, k := range l.Keys {
				values[i] = value(k)
			}
		}
		return cmp.Compare(values[a.index], values[b.index])
	}
}
