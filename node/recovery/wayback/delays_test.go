package wayback

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/node/coverage"
)

// onNode3 returns a key that only node3 has, and that node1 lacks.
func onNode3(node1, node3 coverage.Presence) coverage.KeyCoverage {
	return coverage.KeyCoverage{Key: coverage.KeyName{Label: "root"}, Holders: []string{"node3"},
		Nodes: map[string]coverage.Presence{"node1": node1, "node3": node3}, Reasons: map[string]string{"node1": "its reason"}}
}

func TestCopySaysWhatItWaitsFor(t *testing.T) {
	for _, c := range []struct {
		key      coverage.KeyCoverage
		why      string
		stranded bool
	}{
		{onNode3(coverage.Removed, coverage.Present), "", false},
		{onNode3(coverage.Removed, coverage.Unknown), " That has to wait, because it is only on node3, and node3 is offline.", true},
		{onNode3(coverage.Removed, coverage.SlotDown), " That has to wait, because it is only on node3, and the slot is closed on node3.", true},
		{onNode3(coverage.Unknown, coverage.Present), " It cannot reach node1 yet: its reason.", false},
	} {
		got := Choice{Way: Copy, Nodes: []string{"node1"}}.WithDelays(c.key)
		if got.Why != c.why || got.Stranded != c.stranded {
			t.Errorf("%v: %+v", c.key.Nodes, got)
		}
	}
}

func TestHeldKeySaysWhyANodeLacksIt(t *testing.T) {
	for _, c := range []struct {
		key               coverage.KeyCoverage
		ends              string
		stranded, present bool
	}{
		{onNode3(coverage.LeftOut, coverage.Present), "root is on node3.", false, true},
		{onNode3(coverage.Missing, coverage.Present), "root is on node3. It is not on node1: its reason.", false, false},
		{onNode3(coverage.Unknown, coverage.Present), "root is on node3. It is not on node1: its reason.", false, false},
		{onNode3(coverage.Missing, coverage.Unknown), "It cannot be copied now, because node3 is offline.", true, false},
	} {
		got := Choose(Facts{Held: &c.key})
		if !strings.HasSuffix(got.Why, c.ends) || got.Stranded != c.stranded || got.Present != c.present {
			t.Errorf("%v: %+v", c.key.Nodes, got)
		}
	}
}
