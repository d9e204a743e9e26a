package keypages

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/situation"
)

// seatIn returns a seat whose token is identified by a key ring.
func seatIn(ring string) (seat model.Seat) {
	seat.KeyRing = ring
	return seat
}

// While node3 is offline, node2 keeps a key that is removed on node1 only if it has another token.
func TestLastCopyInAConflict(t *testing.T) {
	key := coverage.KeyCoverage{Slot: "ca", Key: coverage.KeyName{Fingerprint: "f1"}, Holders: []string{"node1", "node2", "node3"},
		Nodes: map[string]coverage.Presence{"node1": coverage.Present, "node2": coverage.Present, "node3": coverage.Unknown}}
	conflict := coverage.KeyConflict{Keys: [2]coverage.KeyDetails{{KeyCoverage: key}}}
	for ring, alone := range map[string]bool{"first": true, "second": false} {
		seats := map[string]model.Seat{"node1": seatIn("first"), "node2": seatIn(ring), "node3": seatIn("third")}
		s := &situation.Situation{Node: "node1", State: &state.State{Slots: map[string]model.Slot{"ca": {Label: "ca", Seats: seats}}}}
		if side := newConflictSide(s, conflict, 0); side.Alone != alone {
			t.Errorf("node2 has the %s token: alone is %v", ring, side.Alone)
		}
	}
}
