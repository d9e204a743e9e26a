package coverage

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// TestUnableNode: a node whose HSM cannot take a key is a gap, until the policy leaves the type out.
func TestUnableNode(t *testing.T) {
	for _, c := range []struct {
		policy model.SyncPolicy
		takes  string
		want   Presence
		says   string
	}{
		{model.SyncPolicy{Mode: model.Automatic}, "", Missing, "leave ML-DSA out of the key types"},
		{model.SyncPolicy{Mode: model.ByHand}, "", Missing, "leave ML-DSA out of the key types"},
		{model.SyncPolicy{Mode: model.Automatic, Types: []string{"EC"}}, "", LeftOut, "cannot take ML-DSA-65 keys"},
		{model.SyncPolicy{Mode: model.Automatic, Types: []string{"EC"}}, pubkey.MLDSA65, Missing, "create a package"},
	} {
		s := heldBy(map[string][]string{"node1": {"ca 01 f1"}})
		h := s.Keys["ca"]["node1"].List().Get("f1")
		h.Type = pubkey.MLDSA65
		s.Keys["ca"]["node1"] = s.Keys["ca"]["node1"].WithKey("f1", h)
		for name, n := range s.Nodes {
			n.Protocol = model.Protocol
			s.Nodes[name] = n
		}

		slot := s.Slots["ca"]
		seat := slot.Seats["node2"]
		seat.Receiver = "statement"
		seat.MLDSA = c.takes
		slot.Seats["node2"] = seat
		slot.Sync = c.policy
		s.Slots["ca"] = slot
		if k := OneKey(s, slot, "f1", allAnswer, time.Now()); k.Nodes["node2"] != c.want || !strings.Contains(k.Reasons["node2"], c.says) {
			t.Errorf("%+v: %s: %s", c, k.Nodes["node2"], k.Reasons["node2"])
		}
	}
}

// TestNoSlot: nobody is told to create a slot for a key that could not be copied into it.
func TestNoSlot(t *testing.T) {
	s := heldBy(map[string][]string{"node1": {"a 01 f1", "b 02 f2", "c 03 f3"}})
	h := s.Keys["ca"]["node1"].List().Get("f2")
	h.Obstacle = ObstacleExtractable
	s.Keys["ca"]["node1"] = s.Keys["ca"]["node1"].WithKey("f2", h)
	delete(s.Slots["ca"].Seats, "node2")
	cached, _, _ := new(Cache).Of(s, allAnswer, time.Now())
	for _, k := range append(Of(s, allAnswer, time.Now()), cached...) {
		if why := k.Reasons["node2"]; strings.Contains(why, "create it there") != (k.Key.Label != "b") {
			t.Errorf("%s: %s", k.Key.Label, why)
		}
	}
}
