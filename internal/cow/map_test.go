package cow

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
)

type pair struct {
	key   string
	value int
}

func (p pair) Key() string { return p.key }

// Random changes give the same as in a plain map, and leave the earlier versions as they were.
func TestMap(t *testing.T) {
	const keys = 2000
	random := rand.New(rand.NewPCG(1, 0))
	versions := []Map[pair]{{}}
	models := []map[string]pair{{}}
	for i := range 60 {
		model := maps.Clone(models[i])
		var remove []string
		for range random.IntN(1 + i*i/8) {
			key := strconv.Itoa(random.IntN(keys))
			remove = append(remove, key)
			delete(model, key)
		}

		var put []pair
		for range random.IntN(1 + 8*i) {
			p := pair{strconv.Itoa(random.IntN(keys)), random.IntN(2)}
			put = append(put, p)
			model[p.key] = p
		}
		versions = append(versions, versions[i].With(remove, put))
		models = append(models, model)
	}

	for i, m := range versions {
		other := random.IntN(len(versions))
		changed := map[string]struct{}{}
		m.AddChanges(changed, versions[other])
		for k := range keys {
			key := strconv.Itoa(k)
			want, there := models[i][key]
			if got, found := m.Get(key); got != want || found != there {
				t.Fatalf("version %d has %v for %s, want %v", i, got, key, want)
			}
			if _, differs := changed[key]; differs != (want != models[other][key]) {
				t.Fatalf("versions %d and %d differ in %s: %t", i, other, key, differs)
			}
		}

		all := slices.Collect(m.Values())
		if len(all) != len(models[i]) || m.Len() != len(all) || slices.ContainsFunc(all, func(p pair) bool { return models[i][p.key] != p }) {
			t.Fatalf("version %d has %d values and the length %d, want %d", i, len(all), m.Len(), len(models[i]))
		}
	}
}

func TestEqualHashes(t *testing.T) {
	var edits []edit[pair]
	for i := range 2 * maxLeaf {
		key := strconv.Itoa(i)
		edits = append(edits, edit[pair]{entry: entry[pair]{7, pair{key, i}}, key: key})
	}

	var n node[pair]
	n.apply(edits, 0)
	removal := edits[3]
	removal.remove = true
	if grown := n.apply([]edit[pair]{edits[0], removal}, 0); grown != -1 || len(n.flat()) != len(edits)-1 || slices.Contains(n.flat(), removal.entry) {
		t.Errorf("replacing one key and removing another leaves %v", n.flat())
	}
}
