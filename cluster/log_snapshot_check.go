package cluster

import (
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/state"
)

// A node that was offline gets a snapshot from the leader, without the commands that led to it. A compromised leader could
// use that to change who has authority on every node. So each node checks that the snapshot's audit log explains such changes.

// checkSnapshot records the changes in a snapshot that have no entry in its audit log.
func (s *sender) checkSnapshot(old, copied *state.State) {
	changed := fsm.UnexplainedChanges(old, copied)
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(changed) > 0 && len(s.copies) < maxForged {
		s.copies = append(s.copies, Forged{Index: copied.Index, Changed: changed, Leader: s.lastLeader()})
	}
}
