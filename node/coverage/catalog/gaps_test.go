package catalog_test

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

func TestGapsNameTheirKeys(t *testing.T) {
	now := time.Now()
	slot := statetest.Slot(0)
	leftOut := []backup.LeftOut{{Slot: slot, Keys: 1, Why: "one reason"}, {Slot: slot, Keys: 1, Why: "another"}}

	s := statetest.New(2, 1, 1, now)
	if gaps, keys := (catalog.Catalog{}).Gaps(s, "node1", leftOut); len(gaps)+len(keys) > 0 {
		t.Errorf("another backup has all keys, but the gaps are %v and %v", gaps, keys)
	}

	added := statetest.Key(slot, 7, now)
	s = statetest.WithKey(s, slot, "node1", added)
	if gaps, keys := (catalog.Catalog{}).Gaps(s, "node1", leftOut); len(gaps) != 2 || len(keys) != 1 || keys[0].Label != added.Label {
		t.Errorf("no backup has %s, but the gaps are %v and %v", added.Label, gaps, keys)
	}
}

func TestSingleCopies(t *testing.T) {
	now := time.Now()
	slot := statetest.Slot(0)
	healthy := statetest.New(2, 1, 1, now)
	added := statetest.Key(slot, 7, now)
	confined := added
	confined.Obstacle = "not extractable"

	for name, c := range map[string]struct {
		state *state.State
		want  int
	}{
		"one token and no backup":          {statetest.WithKey(healthy, slot, "node1", added), 1},
		"the token of another node":        {statetest.WithKey(healthy, slot, "node2", added), 0},
		"a key that cannot leave":          {statetest.WithKey(healthy, slot, "node1", confined), 0},
		"one token and a backup elsewhere": {statetest.New(1, 1, 1, now), 0},
		"one token and a backup beside it": {statetest.OnNodesOnly(statetest.New(1, 1, 1, now)), 1},
		"two tokens":                       {statetest.OnNodesOnly(healthy), 0},
	} {
		if keys := catalog.SingleCopies(c.state, "node1", slot); len(keys) != c.want {
			t.Errorf("%s: %v", name, keys)
		}
	}
}
