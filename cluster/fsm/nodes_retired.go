package fsm

import "slices"

// A node without a majority may admit an identity key that it does not know. An old key must not pass for a new one, even if a wrong
// clock has given its certificate a later date. So the State remembers the keys that have been a member's.

// maxRetired is 50 keys for each of maxNodes. They take a third of maxRecord.
const maxRetired = 10_000

// retire remembers identity keys that are about to leave Nodes.
func (s *State) retire(past []PastIdentity) {
	if s.replays(identitiesForgotten) {
		return
	}
	if len(past) == 0 {
		return
	}

	retired := slices.Clone(s.Cluster.Retired)
	for _, p := range past {
		if !slices.Contains(retired, p.Key) {
			retired = append(retired, p.Key)
		}
	}

	s.Cluster.Retired = retired[max(0, len(retired)-maxRetired):]
}

// KnowsIdentity reports whether an identity key is or was that of any member, by its KeyHash.
func (s *State) KnowsIdentity(key string) bool {
	for _, n := range s.Nodes {
		if n.Had(key) {
			return true
		}
	}
	_, left := s.LeftBehind(key)
	return left || s.Barred(key) || slices.Contains(s.Cluster.Retired, key)
}
