package cluster

import (
	"maps"
	"slices"

	"github.com/hashicorp/raft"
)

// maxLeaderTerms limits the terms whose leaders are remembered. An entry is applied within a few terms after it has arrived.
const maxLeaderTerms = 64

// noteLeader remembers which node has sent entries or a snapshot in which term. The log itself has only the terms.
func (s *sender) noteLeader(message any) {
	var term uint64
	var leader []byte
	switch q := message.(type) {
	case *raft.AppendEntriesRequest:
		term = q.Term
		leader = q.ID
	case *raft.InstallSnapshotRequest:
		term = q.Term
		leader = q.ID
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if len(leader) == 0 || s.leaders[term] != "" {
		return
	}
	if s.leaders == nil {
		s.leaders = map[uint64]string{}
	}

	s.leaders[term] = string(leader)
	if len(s.leaders) > maxLeaderTerms {
		delete(s.leaders, slices.Min(slices.Collect(maps.Keys(s.leaders))))
	}
}

// lastLeader returns the leader of the latest term in which another node has led, or "". The caller holds s.mu.
func (s *sender) lastLeader() string {
	var latest uint64
	for term := range s.leaders {
		latest = max(latest, term)
	}
	return s.leaders[latest]
}
