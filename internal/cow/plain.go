package cow

import (
	"maps"
	"slices"
)

// These functions treat a plain Go map as immutable: they return a changed copy.

// With returns a copy of m in which k has the value v.
func With[K comparable, V any](m map[K]V, k K, v V) map[K]V {
	c := make(map[K]V, len(m)+1)
	maps.Copy(c, m)
	c[k] = v
	return c
}

// Without returns a copy of m that lacks k.
func Without[K comparable, V any](m map[K]V, k K) map[K]V {
	c := maps.Clone(m)
	delete(c, k)
	return c
}

// WithoutAll returns a copy of m without some keys, or m itself if it has none of them.
func WithoutAll[V any](m map[string]V, keys map[string]bool) map[string]V {
	for k := range keys {
		if _, has := m[k]; has {
			m = maps.Clone(m)
			maps.DeleteFunc(m, func(k string, _ V) bool { return keys[k] })
			break
		}
	}
	return m
}

// SortedKeys returns the keys of m in order, for code whose result must not depend on the order of a map.
func SortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
