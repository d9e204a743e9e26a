package fsm

import (
	"fmt"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestNoIdentityKeyIsForgotten(t *testing.T) {
	s := play(t, new(state.State), slices.Concat(founding(), admission("node2", 2), admission("node3", 3))...)
	keys := []string{s.Nodes["node2"].Key}
	for i := range model.MaxPast + 2 {
		next := testNode(fmt.Sprint("successor", i))
		s = play(t, s, step{"node2", anna, &commands.ReplaceIdentity{Identity: next.Identity, Key: next.Key}},
			step{"node2", daemon2, &commands.RetireIdentity{Key: next.Key}})
		keys = append(keys, next.Key)
	}

	removed := play(t, s, step{"node1", anna, &commands.RemoveNode{Node: "node2"}})
	for i, key := range keys {
		if !s.KnowsIdentity(key) || !removed.KnowsIdentity(key) {
			t.Errorf("key %d is known: %v; after the removal of its node: %v", i, s.KnowsIdentity(key), removed.KnowsIdentity(key))
		}
	}
	if s.KnowsIdentity(testNode("stranger").Key) {
		t.Error("a new key is taken for an old one")
	}
}
