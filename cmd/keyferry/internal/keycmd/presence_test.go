package keycmd

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
)

func TestAClosedSlotDiffersFromNone(t *testing.T) {
	slots := slotList(func() []model.Slot {
		return []model.Slot{{Label: "ca", Seats: map[string]model.Seat{"node1": {Node: "node1"}, "node2": {Node: "node2"}}}, {Label: "web"}}
	})
	k := &coverage.KeyCoverage{Slot: "ca", Nodes: map[string]coverage.Presence{"node1": coverage.Present, "node2": coverage.SlotDown, "node3": coverage.SlotDown}}

	for node, want := range map[string]string{"node1": "present", "node2": "slot closed", "node3": "no slot"} {
		if got := slots.presence(k, node); got != want {
			t.Errorf("%s: got %q, want %q", node, got, want)
		}
	}
}
