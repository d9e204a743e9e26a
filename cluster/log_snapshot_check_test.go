package cluster

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/state"
)

// A node reports a snapshot as forged if its audit log does not explain a change, and only then.
func TestUnexplainedSnapshotIsForged(t *testing.T) {
	old := play(t, new(state.State), founding()...)
	now := *play(t, old, step{"node1", console.Actor, newAuditor("vera")})

	var s sender
	s.checkSnapshot(old, &now)
	if len(s.copies) != 0 {
		t.Errorf("an honest snapshot is reported: %+v", s.copies)
	}

	now.Audit = old.Audit
	s.checkSnapshot(old, &now)
	if len(s.copies) != 1 || !slices.Equal(s.copies[0].Changed, []string{"account/vera"}) {
		t.Errorf("a new account without an audit entry is reported as %+v", s.copies)
	}
}
