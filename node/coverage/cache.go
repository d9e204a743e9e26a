package coverage

import (
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/keycache"
)

// CacheAge is the lifetime of cached results that depend on the time, such as a package's expiry. A key that stops
// being present at a certain time is compared again at that time.
const CacheAge = 10 * time.Second

// A Cache gives the results of Of and Summarize for one state after another. It compares only the slots whose inputs have changed,
// and reads only the keys that have. The zero Cache is ready to use. It is not safe for concurrent use, but its results are.
type Cache struct {
	slots    map[string]*cachedSlot
	list     []KeyCoverage
	summary  Summary
	revision uint64
}

// A cachedSlot is the last result for one slot, with the inputs from which it was computed.
type cachedSlot struct {
	table  *keycache.Table[keyRow]
	census *Census // nil until a key was not alike on all nodes

	from    inputs
	made    time.Time
	until   time.Time // zero if the result does not depend on the time
	list    []KeyCoverage
	summary Summary
}

// inputs are all that the coverage of a slot depends on, besides the time.
type inputs struct {
	state    *state.State // for its members, trust, acceptances, destructions and orders to seal
	slot     model.Slot
	held     map[string]model.Inventory
	packages map[string]model.Package // of the slot
	offline  map[string]time.Time     // by node: when it last answered
}

// same reports whether the inputs a give the same coverage as the earlier inputs b. States share the maps that have not changed, so cow.Same
// compares maps by identity.
func (a inputs) same(b inputs) bool {
	if b.state == nil || !maps.EqualFunc(a.offline, b.offline, time.Time.Equal) {
		return false
	}
	s := a.state
	t := b.state
	return s == t || (cow.Same(a.held, b.held) && cow.Same(s.Nodes, t.Nodes) && cow.Same(s.Trust, t.Trust) &&
		cow.Same(s.Accepted, t.Accepted) && cow.Same(s.Destroyed, t.Destroyed) && cow.Same(s.Seals, t.Seals) && reflect.DeepEqual(a.slot, b.slot) &&
		slices.Equal(s.Copies(a.slot.Label).Unusable(), t.Copies(a.slot.Label).Unusable()) &&
		(cow.Same(s.Packages, t.Packages) || reflect.DeepEqual(a.packages, b.packages)))
}

// Of returns the coverage and its summary. Callers must change nothing in them: they are shared with other callers, and keys share
// their maps. turn increases whenever the coverage visibly changes, and starts from a different number after each restart.
func (c *Cache) Of(s *state.State, seen func(string) acts.Seen, now time.Time) (list []KeyCoverage, summary Summary, turn uint64) {
	answers := map[string]acts.Seen{}
	offline := map[string]time.Time{}
	for name := range s.Nodes {
		if answers[name] = seen(name); !answers[name].Answers {
			offline[name] = answers[name].Last
		}
	}

	packages := packagesBySlot(s)
	if c.slots == nil {
		c.slots = map[string]*cachedSlot{}
		c.revision = uint64(now.UnixMilli())
	}

	before := len(c.slots)
	maps.DeleteFunc(c.slots, func(label string, _ *cachedSlot) bool { _, exists := s.Slots[label]; return !exists })
	// outdated means that the joined list must be rebuilt, and differs that a page would show something else.
	outdated := c.list == nil || len(c.slots) < before
	differs := len(c.slots) < before
	for label, slot := range s.Slots {
		cached := c.slots[label]
		if cached == nil {
			cached = &cachedSlot{table: newKeyTable()}
			c.slots[label] = cached
		}

		from := inputs{s, slot, s.Keys[label], packages[label], offline}
		// A result that depends on the time is valid only from made to until, so it also ends if the clock is set back.
		current := from.same(cached.from) && (cached.until.IsZero() || (!now.Before(cached.made) && now.Before(cached.until)))
		cached.from = from // in any case, so that no earlier state stays in memory
		if !current {
			old := cached.list
			cached.compare(answers, now)
			outdated = true
			differs = differs || !looksSame(old, cached.list)
		}
	}

	if outdated {
		c.join()
	}
	if differs {
		c.revision++
	}
	return c.list, c.summary, c.revision
}

func packagesBySlot(s *state.State) map[string]map[string]model.Package {
	bySlot := map[string]map[string]model.Package{}
	for id, p := range s.Packages {
		if bySlot[p.Slot] == nil {
			bySlot[p.Slot] = map[string]model.Package{}
		}
		bySlot[p.Slot][id] = p
	}
	return bySlot
}

// join puts the slots together in a new list, because readers may still have the old one.
func (c *Cache) join() {
	c.summary = Summary{Alone: []string{}}
	labels := slices.Sorted(maps.Keys(c.slots))
	for _, label := range labels {
		c.summary.add(c.slots[label].summary)
	}
	c.list = make([]KeyCoverage, 0, c.summary.Keys)
	for _, label := range labels {
		slot := c.slots[label]
		start := len(c.list)
		c.list = append(c.list, slot.list...)
		slot.list = c.list[start:]
	}
}

func (s *Summary) add(more Summary) {
	s.Keys += more.Keys
	s.Everywhere += more.Everywhere
	s.Gaps += more.Gaps
	s.Stuck += more.Stuck
	s.Accepted += more.Accepted
	s.Incomplete += more.Incomplete
	s.Unknown += more.Unknown
	s.Alone = append(s.Alone, more.Alone...)
}

// looksSame reports whether pages would show the same.
func looksSame(a, b []KeyCoverage) bool {
	var p, q KeyCoverage // the previous pair, whose maps are equal
	return slices.EqualFunc(a, b, func(x, y KeyCoverage) bool {
		same := x.Key == y.Key && x.Alone == y.Alone && x.Confined == y.Confined &&
			x.Certs == y.Certs && x.Differ == y.Differ && x.Stuck() == y.Stuck() && (x.Accepted == nil) == (y.Accepted == nil) &&
			((cow.Same(x.Nodes, p.Nodes) && cow.Same(y.Nodes, q.Nodes)) || maps.Equal(x.Nodes, y.Nodes)) &&
			((cow.Same(x.Reasons, p.Reasons) && cow.Same(y.Reasons, q.Reasons)) || maps.Equal(x.Reasons, y.Reasons)) &&
			maps.Equal(x.Ways, y.Ways) && maps.EqualFunc(x.Deleted, y.Deleted, slices.Equal)
		p = x
		q = y
		return same
	})
}
