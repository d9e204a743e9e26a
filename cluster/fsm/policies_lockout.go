package fsm

// LastApprover reports whether a policy of the cluster could never be changed again if an account could not approve. The cluster refuses to
// reset the password of such an account, because a temporary password approves nothing.
//
// There is no exception for a lost password. The State cannot tell a lost password from the claim of the other officer that it is lost.
func (s *State) LastApprover(name string) bool {
	s = s.Whole()
	rest := *s
	rest.Accounts = without(s.Accounts, name)
	for _, p := range s.Policies {
		if s.guardsItself(p) && !rest.guardsItself(p) {
			return true
		}
	}
	return false
}
