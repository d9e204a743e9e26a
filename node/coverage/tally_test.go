package coverage

import (
	"maps"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

// TestTally: what counts as ready goes by the policy of the slot; gaps have an age by their kind.
func TestTally(t *testing.T) {
	now := time.Date(2026, 5, 2, 12, 0, 0, 0, time.UTC)
	held := map[string][]string{"node1": {"a 01 f1", "b 02 f2", "c 03 f3"}, "node2": {"a 01 f1", "b 02 f2", "x 03 f4"}, "node3": {"a 01 f1"}}
	for _, c := range []struct {
		name                 string
		policy               model.SyncPolicy
		wanted, ready, waits int
		third                map[Presence]int // on node3
	}{
		{"on all nodes", model.SyncPolicy{}, 3, 1, 3, map[Presence]int{Present: 1, Missing: 3}},
		{"on two", model.SyncPolicy{Ready: 2}, 2, 2, 2, map[Presence]int{Present: 1, Missing: 3}},
		{"on more than there are", model.SyncPolicy{Ready: 9}, 3, 1, 3, map[Presence]int{Present: 1, Missing: 3}},
		{"without node3", model.SyncPolicy{Mode: model.Automatic, Nodes: []string{"node1", "node2"}}, 2, 2, 2, map[Presence]int{Present: 1, LeftOut: 3}},
	} {
		s := heldBy(held)
		slot := s.Slots["ca"]
		slot.Sync = c.policy
		s.Slots["ca"] = slot
		s.Packages = map[string]model.Package{
			"p1": {ID: "p1", Slot: "ca", Receivers: []string{"node2", "node3"}, Expires: now.Add(time.Hour), Receipts: map[string]model.Receipt{"node2": {}}},
			"p2": {ID: "p2", Slot: "ca", Receivers: []string{"node2"}, Expires: now.Add(time.Hour), Receipts: map[string]model.Receipt{"node2": {}}},
			"p3": {ID: "p3", Slot: "ca", Receivers: []string{"node3"}, Expires: now},
		}
		got := Tally(s, Of(s, allAnswer, now), now)
		if len(got) != 1 || got[0].Wanted != c.wanted || got[0].Ready != c.ready || got[0].Waits != c.waits || !maps.Equal(got[0].On["node3"], c.third) {
			t.Errorf("%s: %+v", c.name, got)
			continue
		}
		if g := got[0]; g.Underway != 1 || !maps.Equal(g.Alone, map[string]int{"node1": 1, "node2": 1}) ||
			g.Oldest[Differs] != 23*time.Hour || g.Oldest[Removed] != 0 {
			t.Errorf("%s: %+v", c.name, g)
		}
	}
}
