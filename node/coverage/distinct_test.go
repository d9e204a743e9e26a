package coverage

import (
	"testing"

	"github.com/keyferry/keyferry/internal/cluster/fsm"
)

// While node1 removes a key, the copy on node2 counts only if that node is known to have another token.
func TestRemovalFromALookalike(t *testing.T) {
	for _, c := range []struct {
		name     string
		serial   string // of node2
		software bool
		protocol int
		usable   bool
	}{
		{"one serial number", "7", false, fsm.Protocol, false},
		{"another serial number", "8", false, fsm.Protocol, true},
		{"files on each node", "7", true, fsm.Protocol, true},
		{"among nodes that decide otherwise", "7", false, 6, true},
	} {
		s := clustered(fsm.ByHand, map[string][]string{"node1": {"ca 01 f1"}, "node2": {"ca 01 f1"}}, "7", c.serial, "9")
		for name, node := range s.Nodes {
			node.Protocol = c.protocol
			s.Nodes[name] = node
			seat := s.Slots["ca"].Seats[name]
			seat.Software = c.software
			s.Slots["ca"].Seats[name] = seat
		}
		if !s.Copies("ca").Usable("node2", "f1") {
			t.Errorf("%s: the key is not usable before the removal", c.name)
		}

		held := s.Keys["ca"]["node1"]
		held.Removing = map[string]string{"f1": "act"}
		s.Keys["ca"]["node1"] = held
		if usable := s.Copies("ca").Usable("node2", "f1"); usable != c.usable {
			t.Errorf("%s: usable is %v", c.name, usable)
		}
	}
}
