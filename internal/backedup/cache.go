package backedup

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/keytable"
)

// A Cache judges the keys of one state after another, and reads only the copies that have changed. The zero Cache is ready to use.
// It is not safe for concurrent use, but its results are.
type Cache struct {
	tables map[string]*keytable.Table[subject] // by slot
	state  *cluster.State
	keys   []Key
}

// OfKeys judges all keys. Callers must not change the result.
func (c *Cache) OfKeys(s *cluster.State) []Key {
	old := c.state
	if c.state = s; old != nil && sameInputs(s, old) {
		return c.keys
	}
	tables, keys := map[string]*keytable.Table[subject]{}, slices.Grow([]Key(nil), len(c.keys)+len(c.keys)/100)
	for _, slot := range slices.Sorted(maps.Keys(s.Keys)) {
		if tables[slot] = c.tables[slot]; tables[slot] == nil {
			tables[slot] = newTable()
		}
		keys = newJudge(s, slot).appendKeys(keys, tables[slot].Rows(s.Keys[slot]))
	}
	c.tables, c.keys = tables, slices.Clip(keys)
	return c.keys
}

// sameInputs reports whether two states share all that the verdicts on keys depend on.
func sameInputs(a, b *cluster.State) bool {
	return a == b || keytable.Shared(a.Keys, b.Keys) && keytable.Shared(a.Backup.Keys, b.Backup.Keys) && keytable.Shared(a.Nodes, b.Nodes) &&
		keytable.Shared(a.Slots, b.Slots) && keytable.Shared(a.Accepted, b.Accepted) && keytable.Shared(a.Destroyed, b.Destroyed) &&
		Opens(a) == Opens(b) && Possible(a) == Possible(b) && a.Backup.Code.Set.Equal(b.Backup.Code.Set) && a.Backup.Cards.Set.Equal(b.Backup.Cards.Set)
}

// A subject is a key as its copies show it, with the names of the copy that was changed last.
type subject struct {
	fingerprint, label, id string

	mark    keyID
	current []edition // of the copies that are like that one
}

func newTable() *keytable.Table[subject] {
	return keytable.New(subjectOf, func(a, b *subject) int {
		return cmp.Or(strings.Compare(a.label, b.label), strings.Compare(a.fingerprint, b.fingerprint))
	})
}

func subjectOf(fp string, copies []keytable.Copy) subject {
	latest := new(cluster.Held)
	for i := range copies {
		if h := &copies[i].Held; latest.Fingerprint == "" || h.StoredSince.After(latest.StoredSince) {
			latest = h
		}
	}
	s := subject{fingerprint: fp, label: latest.Label, id: latest.ID, mark: idOf(fp)}
	for i := range copies {
		if h := &copies[i].Held; h.Stored == latest.Stored || h.StoredSince.Equal(latest.StoredSince) {
			if e := editionOf(*h); !slices.Contains(s.current, e) {
				s.current = append(s.current, e)
			}
		}
	}
	return s
}
