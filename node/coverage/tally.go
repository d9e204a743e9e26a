package coverage

import (
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// A SlotTally counts the keys of a slot, for monitoring.
type SlotTally struct {
	Slot   string
	Wanted int                         // nodes on which a key must be to count as ready
	Ready  int                         // keys that are, without confined ones
	Waits  int                         // keys that are not, unless that is accepted
	Stuck  int                         // keys that cannot be copied although they need further copies, unless that is accepted
	Stays  int                         // keys that stay where they are on purpose
	On     map[string]map[Presence]int // keys by node and presence
	Alone  map[string]int              // keys by the one node that holds them
	Oldest map[Presence]time.Duration  // the age of the oldest gap of each kind

	Underway int // packages that some receiver has not imported yet, and still can
}

// Tally counts a coverage, slot by slot. Its cost is linear in keys times nodes.
func Tally(s *state.State, coverage []KeyCoverage, now time.Time) []SlotTally {
	tallies, required := map[string]*SlotTally{}, map[string]requirement{}
	for label, slot := range s.Slots {
		required[label] = requirementOf(slot, 0)
		t := &SlotTally{Slot: label, Wanted: max(1, required[label].nodes), On: map[string]map[Presence]int{},
			Alone: map[string]int{}, Oldest: map[Presence]time.Duration{}}
		for node := range s.Nodes {
			t.On[node] = map[Presence]int{}
		}
		tallies[label] = t
	}
	for _, k := range coverage {
		if t := tallies[k.Slot]; t != nil { // the coverage may be a moment older than the state
			t.add(k, required[k.Slot], now)
		}
	}
	for _, p := range s.Packages {
		waits := func(node string) bool { return onReceiver(s, p, node, p.Expires, now).State == PackageWaiting }
		if t := tallies[p.Slot]; t != nil && slices.ContainsFunc(p.Receivers, waits) {
			t.Underway++
		}
	}
	list := make([]SlotTally, 0, len(tallies))
	for _, label := range slices.Sorted(maps.Keys(tallies)) {
		list = append(list, *tallies[label])
	}
	return list
}

func (t *SlotTally) add(k KeyCoverage, required requirement, now time.Time) {
	present := make([]string, 0, 128) // stays on the stack: there can be 100,000 keys
	for _, node := range required.participants {
		if k.Nodes[node] == Present {
			present = append(present, node)
		}
	}

	switch {
	case !k.Confined && required.metBy(present):
		t.Ready++
	case k.Accepted == nil && !k.Leaves():
		t.Waits++
	}
	switch {
	case k.Accepted != nil:
		t.Stays++
	case k.Stuck():
		t.Stuck++
	}
	if k.Accepted == nil && !k.Leaves() {
		for _, token := range k.LastCopies() {
			t.Alone[token[0]]++
		}
	}
	for node, p := range k.Nodes {
		if on := t.On[node]; on != nil {
			on[p]++
		}
		if since := k.Lacking[node]; (p.Gap() && k.Accepted == nil || p == Incomplete) && !since.IsZero() && !k.Leaves() {
			t.Oldest[p] = max(t.Oldest[p], now.Sub(since))
		}
	}
}

// Custodians returns the threshold and the custodians of a seat's shared code.
func Custodians(slot model.Slot, seat model.Seat) (threshold int, holders []string) {
	p, _ := slot.Generation(seat.Generation)
	return p.Threshold, p.Holders()
}
