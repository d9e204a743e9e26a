package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
)

// VoteCounts tells whether the vote of an account counts now for an approval, under a policy: the person still has the account, may
// use it, has the role, did not ask, and has used a passkey where that is asked for; and the node still vouches for it.
func (s *State) VoteCounts(v model.Vote, a model.Approval, p model.Policy) bool {
	account, ok := s.Accounts[v.Account]
	return ok && account.Created.Equal(v.Since) && s.EligibleUnder(account, a, p) && (v.Signature.ByPasskey() || !p.Signed) && s.Vouches(v)
}

// Eligible tells whether somebody may decide about an approval.
func (s *State) Eligible(account model.Account, a model.Approval, role string) bool {
	return account.IndependentOf(a) && slices.ContainsFunc(account.InEffect().Roles, func(r model.RoleGrant) bool {
		lacks := func(label string) bool { return !slices.Contains(r.Slots, label) }
		return r.Role == role && !s.excludes(r, a) &&
			(len(r.Slots) == 0 || (!slices.ContainsFunc(append(a.From.Items(), a.Slot), lacks) && s.coversSigner(r, a)))
	})
}

// coversSigner reports whether a role that is limited to some slots includes the one whose CA key is to sign.
func (s *State) coversSigner(r model.RoleGrant, a model.Approval) bool {
	if s.Replays(earlier.SignerSlotUnchecked) {
		return true
	}
	if a.Act != model.ActCertificateIssue {
		return true
	}
	act, ok := commands.Requested(a).(*commands.BeginAct)
	return !ok || act.Signer == "" || slices.Contains(r.Slots, act.Signer)
}

// MissingVotes is how many votes an approval lacks under the policies as they are now. Where there is no policy,
// or one that asks for nobody, votes are not enough, however many.
func (s *State) MissingVotes(a model.Approval, rules []model.Policy) int {
	most := 0
	for _, p := range rules {
		voted := map[string]bool{}
		for _, v := range a.Votes {
			if s.VoteCounts(v, a, p) {
				voted[v.Account] = true
			}
		}
		most = max(most, a.Needs(p)-len(voted))
		if p.Needs < 1 {
			most = max(most, 1)
		}
	}
	if len(rules) == 0 {
		return 1
	}
	return most
}

// Vouches reports whether the node of a vote is still the same member. A node vouches for the users logged in on it, so their votes are
// only as trustworthy as the node. A stolen or removed node vouches for nobody, and neither does another machine that got its name.
//
// A vote from before protocol 3 does not record when its node joined, so its time is compared instead, which is wrong if the leader's
// clock was behind.
func (s *State) Vouches(v model.Vote) bool {
	if s.Replays(earlier.VotesOutliveNodes) {
		return true
	}
	n, member := s.Nodes[v.Node]
	if v.Joined.IsZero() {
		return member && n.Joined.Before(v.Time)
	}
	return member && n.Joined.Equal(v.Joined)
}
