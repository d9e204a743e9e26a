package fsm

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

func TestNoIdentityKeyIsForgotten(t *testing.T) {
	s := play(t, new(State), slices.Concat(founding(), admission("node2", 2), admission("node3", 3))...)
	keys := []string{s.Nodes["node2"].Key}
	for i := range maxPast + 2 {
		next := testNode(fmt.Sprint("successor", i))
		s = play(t, s, step{"node2", anna, &ReplaceIdentity{Identity: next.Identity, Key: next.Key}}, step{"node2", daemon2, &RetireIdentity{Key: next.Key}})
		keys = append(keys, next.Key)
	}

	removed := play(t, s, step{"node1", anna, &RemoveNode{Node: "node2"}})
	for i, key := range keys {
		if !s.KnowsIdentity(key) || !removed.KnowsIdentity(key) {
			t.Errorf("key %d is known: %v; after the removal of its node: %v", i, s.KnowsIdentity(key), removed.KnowsIdentity(key))
		}
	}
	if s.KnowsIdentity(testNode("stranger").Key) || s.MayHaveForgotten(s.Nodes["node2"], time.Time{}) {
		t.Error("a new key is taken for an old one")
	}

	forced := play(t, s, step{"node1", anna, &ForceRule{Generation: "second"}})
	if !forced.MayHaveForgotten(forced.Nodes["node1"], time.Time{}) {
		t.Error("the record counts as complete after a loss of history")
	}
}

func TestKeysOfALostHistory(t *testing.T) {
	lost := epoch.Add(time.Hour)
	forced := &State{Cluster: Info{AllRetired: true}, Forced: []Forced{{Time: lost}}}
	rolledBack := &State{Cluster: Info{AllRetired: true}}
	rolledBack.Backup.Rollback.Time = lost

	n := Node{Joined: epoch}
	for name, s := range map[string]*State{"forced recovery": forced, "rollback": rolledBack} {
		if !s.MayHaveForgotten(n, lost.Add(-time.Minute)) {
			t.Errorf("%s: a key from the lost history counts as new", name)
		}
		if s.MayHaveForgotten(n, lost.Add(time.Minute)) {
			t.Errorf("%s: a key from after the loss counts as forgotten", name)
		}
	}
}

func TestKeysThatAnOlderVersionMayHaveForgotten(t *testing.T) {
	upgraded := new(State)
	n := Node{Joined: epoch}
	if !upgraded.MayHaveForgotten(n, epoch) || upgraded.MayHaveForgotten(n, epoch.Add(time.Second)) {
		t.Error("only a key from before the node has joined can be that of a namesake")
	}

	n.Past = slices.Repeat([]PastIdentity{{Until: epoch.Add(time.Hour)}}, maxPast)
	if !upgraded.MayHaveForgotten(n, epoch.Add(time.Second)) {
		t.Error("a key from before the oldest known one can be the node's own")
	}
}
