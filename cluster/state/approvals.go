package state

import (
	"crypto/sha256"
	"encoding/json"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// SameAsker tells whether m acts for whoever asked. At a console that is the node: names there are chosen
// by whoever is root. A person also acts for their API tokens; a token acts only for itself.
func (s *State) SameAsker(a model.Approval, actor model.Actor, node string) bool {
	if a.Asker.Kind != actor.Kind {
		return false
	}
	if actor.Kind == model.ByConsole {
		return a.Node == node
	}
	return actor.SpeaksFor(a.Asker) && s.Accounts[actor.Name].Created.Equal(a.Since)
}

// WaitingApproval finds the approval of exactly this act that is still good.
func (s *State) WaitingApproval(hash string, m model.Meta) (model.Approval, bool) {
	for _, id := range cow.SortedKeys(s.Approvals) {
		a := s.Approvals[id]
		if a.Hash == hash && a.StateAt(m.Time) == model.ApprovalWaiting && s.SameAsker(a, m.Actor, m.Node) {
			return a, true
		}
	}
	return model.Approval{}, false
}

// VoteCounts tells whether the vote of an account counts now for an approval, under a policy: the person still has the account, may
// use it, has the role, did not ask, and has signed where that is asked for; and the node still vouches for it.
func (s *State) VoteCounts(v model.Vote, a model.Approval, p model.Policy) bool {
	account, ok := s.Accounts[v.Account]
	return ok && account.Created.Equal(v.Since) && s.EligibleUnder(account, a, p) && (v.Signature != nil || !p.Signed) && s.Vouches(v)
}

// Eligible tells whether somebody may decide about an approval.
func (s *State) Eligible(account model.Account, a model.Approval, role string) bool {
	return account.IndependentOf(a) && slices.ContainsFunc(account.Roles, func(r model.RoleGrant) bool {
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

// ActUsing returns the value of Approval.Running for a command that uses an approval.
func (s *State) ActUsing(cmd commands.Command) string {
	if s.Replays(earlier.RefusedActsSpendApprovals) {
		return ""
	}
	if act, begins := cmd.(*commands.BeginAct); begins {
		return act.ID
	}
	return ""
}

// OriginsOf returns the labels of the current origins of a request's keys. Approval.From has the origins at the time of the request.
func (s *State) OriginsOf(a model.Approval) []string {
	return SlotLabels(s.OriginsOfCommand(commands.Requested(a)))
}

// Inherited returns the slot of a request with the uses and accounts that it would take over from the origin of the keys, if any.
func (s *State) Inherited(a model.Approval) model.Slot {
	return s.WithInheritedGuards(s.Slots[a.Slot], s.OriginsOfCommand(commands.Requested(a)))
}

// NowIn returns the label of the slot that now has t, a removed token of the slot left, or "". Serial numbers are not unique, so a token
// on another node or module counts only if it has brought keys of left.
func (s *State) NowIn(left model.Slot, t model.RemovedToken) string {
	for _, label := range cow.SortedKeys(s.Slots) {
		for node, seat := range s.Slots[label].Seats {
			if t.Serial != "" && seat.Serial == t.Serial && ((node == t.Node && seat.Module == t.Module) || slices.Contains(seat.From.Items(), left.ID())) {
				return label
			}
		}
	}
	return ""
}

// ReplacedRequest returns the ID of the outdated request that the request id has replaced. That is the request for the same command which
// was withdrawn at the moment when this one was created.
func ReplacedRequest(s *State, id string) (earlier string, found bool) {
	a := s.Approvals[id]
	for _, other := range s.Approvals {
		if other.Hash == a.Hash && other.State == model.ApprovalWithdrawn && other.Ended.Equal(a.Created) {
			return other.ID, true
		}
	}
	return "", false
}

// VoteChallenge returns the challenge that a passkey signs to approve exactly this request and its act.
func (s *State) VoteChallenge(a model.Approval) []byte {
	said, _ := json.Marshal([]string{"keyferry-vote-1", s.Cluster.ID, a.ID, a.Hash}) // strings always marshal
	sum := sha256.Sum256(said)
	return sum[:]
}

// Vouches reports whether the node of a vote is still the same member. A stolen or removed node vouches for nobody, and neither does
// another machine that got its name. A vote from before protocol 3 does not record when its node joined, so its time is compared
// instead, which is wrong if the leader's clock was behind.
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

// FindOpenRequest finds an approval that still waits.
func (s *State) FindOpenRequest(id string, m model.Meta) (model.Approval, error) {
	a, ok := s.Approvals[id]
	if !ok {
		return a, model.Refuse("no-request", model.Clip(id))
	}
	switch state := a.StateAt(m.Time); state {
	case model.ApprovalWaiting:
		return a, nil
	case model.ApprovalExpired:
		return a, model.Refuse("request-expired", id)
	default:
		return a, model.Refuse("request-ended", id, state)
	}
}

// MetaOfRequest is the Meta with which a request would be carried out. Its time is that of the last audit entry: after a vote, that of the vote.
func (s *State) MetaOfRequest(a model.Approval) model.Meta {
	m := model.Meta{Time: a.Created, Node: a.Node, Actor: a.Asker}
	if len(s.Audit) > 0 {
		m.Time = s.LastTime()
	}
	return m
}

// AskedBy tells whether the actor at node is who asked for an approval, or the owner of the API token that asked.
func (s *State) AskedBy(a model.Approval, actor model.Actor, node string) bool {
	return s.SameAsker(a, actor, node)
}
