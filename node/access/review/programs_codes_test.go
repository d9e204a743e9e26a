package review

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

func TestNewSharedCodeNamesAllItsNodes(t *testing.T) {
	before := withSlot(withMode(healthy(3), model.Shared), func(s *model.Slot) {
		replaced := s.Seats["node3"]
		replaced.Mode = model.Manual
		s.Seats = statetest.Set(s.Seats, "node3", replaced)
		s.Custody = []model.Split{{Generation: 1, Threshold: 2, Nodes: []string{"node1", "node2"}}}
	})
	after := withSlot(before, func(s *model.Slot) {
		s.Custody = []model.Split{s.Custody[0], {Generation: 2, Threshold: 2, Nodes: []string{"node1", "node2", "node3"}}}
	})

	checkSays(t, compare(before, after), Next, "Authentication code of slot "+slot,
		"It is replaced on node1, node2, node3. Programs can no longer log in with the current one.")
	checkSays(t, compare(before, after), Next, "Custodians of slot "+slot, "They can replace the code on node3 only after")
}
