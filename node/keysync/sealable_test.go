package keysync

import (
	"testing"

	"github.com/keyferry/keyferry/internal/cluster/fsm"
)

// TestSealableForCertain: no key is sealed on the word of a node that is in doubt, or whose program does not know doubt.
func TestSealableForCertain(t *testing.T) {
	for traits, want := range map[string]int{"u1 k0": 1, "u1": 0, "": 0, "u1 k3": 0, "k6 u1": 0} {
		seats := map[string]fsm.Seat{"node1": {}, "node2": {}}
		s := &fsm.State{Nodes: map[string]fsm.Node{"node1": {}, "node2": {}}, Keys: map[string]map[string]fsm.Inventory{"ca": {
			"node1": {Keys: map[string]fsm.Held{"a": {Class: fsm.PrivateKey, Extractable: true, Traits: "k0"}}},
			"node2": {Keys: map[string]fsm.Held{"a": {Class: fsm.PrivateKey, Extractable: true, Traits: traits}}}}}}
		slot := fsm.Slot{Label: "ca", Seats: seats, Sync: fsm.SyncPolicy{Mode: fsm.Automatic, Seal: true}}
		if got := sealable(s, slot, "node1"); len(got) != want {
			t.Errorf("the other node says %q: %d keys are sealed, want %d", traits, len(got), want)
		}
		slot.Sync.Seal = false
		if len(sealable(s, slot, "node1")) > 0 {
			t.Error("a key is sealed although nobody has asked for that")
		}
	}
}
