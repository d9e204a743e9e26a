package fsm

import (
	"slices"
	"time"
)

// A node that was away meets identity keys that it does not know, and has to tell a member's new key from an old one. Dates cannot:
// clocks differ, and an offline owner may sign long before a certificate is used. So the State remembers each key that has been a
// member's. An owner's certificate for any other key cannot be from the past.

// ProtocolRetired is the first protocol in which the cluster remembers the identity keys of removed nodes, and those beyond maxPast.
const ProtocolRetired = 7

// maxRetired is 50 keys for each of maxNodes. They take a third of maxRecord.
const maxRetired = 10_000

// retire remembers identity keys that are about to leave Nodes.
func (s *State) retire(past []PastIdentity) {
	if len(past) == 0 || s.Protocol() < ProtocolRetired {
		return
	}

	retired := slices.Clone(s.Cluster.Retired)
	for _, p := range past {
		if !slices.Contains(retired, p.Key) {
			retired = append(retired, p.Key)
		}
	}

	if excess := len(retired) - maxRetired; excess > 0 {
		retired = retired[excess:]
		s.Cluster.AllRetired = false
	}
	s.Cluster.Retired = retired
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

// MayHaveForgotten reports whether a key that KnowsIdentity does not know may still have had the name of n, because older versions kept
// no record, or the cluster has lost a part of its history. Such a key was certified before the history of n begins, or before the
// last loss. certified is when its certificate became valid.
func (s *State) MayHaveForgotten(n Node, certified time.Time) bool {
	lost := s.lastLossOfHistory()
	if s.Cluster.AllRetired && lost.IsZero() {
		return false
	}

	known := n.Joined
	if len(n.Past) == maxPast {
		known = n.Past[0].Until
	}
	return !certified.After(known) || !certified.After(lost)
}

// lastLossOfHistory returns the time of the last restore, forced recovery or detected rollback. It is zero if there was none.
func (s *State) lastLossOfHistory() time.Time {
	last := s.Backup.Rollback.Time
	for _, f := range s.Forced {
		if f.Time.After(last) {
			last = f.Time
		}
	}
	return last
}
