package state

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// GuardsTravel tells whether a policy asks that people approve that keys travel. A new slot then begins by hand, since
// its keys would travel without that otherwise.
func (s *State) GuardsTravel() bool {
	return s.CoveredAct(model.ActSlotSync) || s.CoveredAct(model.ActSyncRelease) || s.CoveredAct(model.ActSyncBuild)
}

// HasSecondOfficer reports whether what gives keys away needs two security officers, even without a policy.
func (s *State) HasSecondOfficer() bool {
	return s.Protocol() >= 8 && len(s.Whole().Holders(model.SecurityOfficer)) >= 2
}

// CoveredAct tells whether a policy is about an act on an HSM. Without a quorum nobody can approve, so such
// an act is not done then.
func (s *State) CoveredAct(act string) bool {
	_, ok := s.Policies[act]
	return ok
}

// LastApprover reports whether a policy of the cluster could never be changed again if an account could not approve. The cluster refuses to
// reset the password of such an account, because a temporary password approves nothing.
//
// There is no exception for a lost password. The State cannot tell a lost password from the claim of the other officer that it is lost.
func (s *State) LastApprover(name string) bool {
	s = s.Whole()
	rest := *s
	rest.Accounts = cow.Without(s.Accounts, name)
	for _, p := range s.Policies {
		if s.GuardsItself(p) && !rest.GuardsItself(p) {
			return true
		}
	}
	return false
}
