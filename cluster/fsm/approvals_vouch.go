package fsm

// A node vouches for the users logged in on it, so their votes and requests are only as trustworthy as the node.

// vouches reports whether the node of a vote is still the same member. A stolen or removed node vouches for nobody, and neither does
// another machine that got its name. A vote from before protocol 3 does not record when its node joined, so its time is compared
// instead, which is wrong if the leader's clock was behind.
func (s *State) vouches(v Vote) bool {
	if s.replays(votesOutliveNodes) {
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

// withdrawNodeRequests ends the requests that were made on a node that is no longer a member.
func (s *State) withdrawNodeRequests(node string, m Meta) {
	if s.replays(votesOutliveNodes) {
		return
	}
	for _, id := range sorted(s.Approvals) {
		if a := s.Approvals[id]; a.Node == node && a.StateAt(m.Time) == ApprovalWaiting {
			s.endApproval(a, m, ApprovalWithdrawn, "it was asked for on node "+node+", which was removed")
		}
	}
}
