package cow

import (
	"runtime"
	"slices"
	"sync"
	"weak"
)

// maxSteps bounds the earlier versions that are remembered for a map.
const maxSteps = 8

// A version identifies a map without keeping it in memory. Unlike an address, it is never reused.
type version = weak.Pointer[byte]

// A step leads from one version of a map to the next.
type step struct {
	from version
	keys []string
}

// history has the last steps to each map, the latest first. It is kept apart from the maps, so that equal values stay equal
// however they were built.
var history = struct {
	sync.Mutex
	steps map[version][]step
}{steps: map[version][]step{}}

func address[V any](m map[string]V) *byte { return (*byte)(IDOf(m).p) }

// Record notes for Changed that the new map after differs from before at most in keys. None of the three may be modified later.
func Record[V any](before, after map[string]V, keys []string) {
	if len(before) == 0 || len(after) == 0 {
		return
	}
	from := weak.Make(address(before))
	to := weak.Make(address(after))
	history.Lock()
	defer history.Unlock()
	earlier := history.steps[from]
	history.steps[to] = slices.Concat([]step{{from, keys}}, earlier[:min(len(earlier), maxSteps-1)])
	runtime.AddCleanup(address(after), forget, to)
}

func forget(v version) {
	history.Lock()
	defer history.Unlock()
	delete(history.steps, v)
}

// Changed returns the keys in which two maps may differ, perhaps with duplicates. If the steps between them are not known,
// the caller must compare the maps.
func Changed[V any](before, after map[string]V) (keys []string, known bool) {
	from := weak.Make(address(before))
	to := weak.Make(address(after))
	history.Lock()
	steps := history.steps[to]
	history.Unlock()
	last := slices.IndexFunc(steps, func(s step) bool { return s.from == from })
	for _, s := range steps[:last+1] {
		keys = append(keys, s.keys...)
	}
	return keys, last >= 0
}
