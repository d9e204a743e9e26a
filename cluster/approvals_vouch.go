package cluster

// A node vouches for who is logged in on it, so what people have said there is worth as much as the node is.

// vouches reports whether a node still vouches for a vote: it is the member that it was then. A node that was stolen or removed vouches
// for nobody, and neither does another machine that got its name. A vote from before protocol 3 does not say when its node had joined, so
// it is compared by its time, which is wrong where the leader's clock was behind.
func (s *State) vouches(v Vote) bool {
	if s.Protocol() < protocolGuards {
		return true
	}
	n, member := s.Nodes[v.Node]
	if v.Joined.IsZero() {
		return member && n.Joined.Before(v.Time)
	}
	return member && n.Joined.Equal(v.Joined)
}

// Counts reports whether a vote counts now for an approval, under one of the policies that ask for it.
func (s *State) Counts(a Approval, v Vote) bool {
	for _, p := range s.rules(a) {
		if s.counts(v, a, p) {
			return true
		}
	}
	return false
}

// silence ends what was asked for on a node that is no member any more.
func (s *State) silence(node string, m Meta) {
	if s.Protocol() < protocolGuards {
		return
	}
	for _, id := range sorted(s.Approvals) {
		if a := s.Approvals[id]; a.Node == node && a.StateAt(m.Time) == ApprovalWaiting {
			s.endApproval(a, m, ApprovalWithdrawn, "it was asked for on node "+node+", which was removed")
		}
	}
}
