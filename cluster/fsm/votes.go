package fsm

import (
	"bytes"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// policiesOfRequest are the policies on what an approval is about, as they are now.
func policiesOfRequest(s *state.State, a model.Approval) []model.Policy {
	if a.Repeats() && len(a.Data) == 0 {
		return policiesOn(s, &commands.BeginAct{Act: a.Act, Slot: a.Slot}, s.MetaOfRequest(a))
	}
	cmd, err := commands.DecodeCommand(a.Kind, a.Data)
	if err != nil {
		return nil
	}
	return policiesOn(s, cmd, s.MetaOfRequest(a))
}

// MayDecide tells whether an actor may approve or reject, now and under the policies as they are: nil means yes.
func MayDecide(s *state.State, a model.Approval, actor model.Actor) error {
	account, ok := s.Accounts[actor.Name]
	if actor.Kind != model.ByAccount || !ok {
		return model.Refuse("approver-without-account")
	}
	if err := actor.InPerson(); err != nil {
		return err
	}

	policies := policiesOfRequest(s, a)
	ownerDecides := len(policies) == 1 && policies[0].Act == model.ActTokenRequest
	if a.Asker.Owner() == actor.Owner() && !ownerDecides {
		return model.Refuse("own-request", actor).Alerting(model.AlertSelfApproval)
	}
	if account.KnownTo(a.Asker) {
		return model.Refuse("password-known", a.Asker, actor)
	}
	if len(policies) == 0 {
		return model.Refuse("approval-needless", a.Asker)
	}
	var roles []string
	for _, p := range policies {
		if s.EligibleUnder(account, a, p) {
			return nil
		}
		roles = append(roles, p.Role)
	}
	return model.Refuse("approver-role", model.LegacyValue{Value: strings.Join(roles, ", "), Text: strings.Join(roles, " or ")}, actor)
}

// NeedsPasskey reports whether an approval counts only when it is signed with a passkey.
func NeedsPasskey(s *state.State, a model.Approval) bool {
	return slices.ContainsFunc(policiesOfRequest(s, a), func(p model.Policy) bool { return p.Signed })
}

// Votes counts the approvals that count now, and tells how many are needed.
func Votes(s *state.State, a model.Approval) (has, needs int) {
	policies := policiesOfRequest(s, a)
	for _, p := range policies {
		needs = max(needs, a.Needs(p))
	}
	return max(0, needs-s.MissingVotes(a, policies)), needs
}

// VoteCounts reports whether a vote counts now for an approval, under one of the policies that ask for it.
func VoteCounts(s *state.State, a model.Approval, v model.Vote) bool {
	for _, p := range policiesOfRequest(s, a) {
		if s.VoteCounts(v, a, p) {
			return true
		}
	}
	return false
}

func applyApprove(c *commands.Approve, s *state.State, m model.Meta) error {
	a, err := s.FindOpenRequest(c.ID, m)
	if err != nil {
		return err
	}
	if a.Hash != c.Hash {
		return model.Refuse("another-action", c.ID).Alerting(model.AlertMisuse)
	}
	if err := MayDecide(s, a, m.Actor); err != nil {
		return err
	}
	if a.Repeats() && RequestOutdated(s, a) { // for a command, see afterApprove
		return model.Refuse("request-outdated", c.ID)
	}
	if !c.Signature.ByPasskey() && NeedsPasskey(s, a) {
		return model.Refuse("approval-unsigned")
	}
	since := s.Accounts[m.Actor.Name].Created
	votes := make([]model.Vote, 0, len(a.Votes)+1)
	for _, v := range a.Votes {
		if v.Account == m.Actor.Name && v.Since.Equal(since) && s.Vouches(v) {
			return model.Refuse("approved-already", m.Actor)
		}
		if v.Account != m.Actor.Name { // an earlier account of this name is gone, or the node where they voted
			votes = append(votes, v)
		}
	}
	if len(votes) >= model.MaxVotes {
		return model.Refuse("votes-full", len(votes))
	}
	if err := checkSignature(s, c, m); err != nil {
		return err
	}
	vote := model.Vote{Account: m.Actor.Name, Since: since, Node: m.Node, Time: m.Time, Signature: c.Signature}
	if !s.Replays(earlier.VotesOutliveNodes) {
		vote.Joined = s.Nodes[m.Node].Joined
	}
	a.Votes = append(votes, vote)
	s.Approvals = cow.With(s.Approvals, a.ID, a)
	return nil
}

// checkSignature verifies the signature of a vote. For a passkey, it also stores the counter.
func checkSignature(s *state.State, c *commands.Approve, m model.Meta) error {
	signature := c.Signature
	if !signature.ByPasskey() {
		return rules.CheckSigned(s, c, m)
	}

	account := s.Accounts[m.Actor.Name]
	i := slices.IndexFunc(account.Passkeys, func(p model.Passkey) bool { return bytes.Equal(p.ID, signature.Passkey) })
	if i < 0 {
		return model.Refuse("signer-unknown", account.Name)
	}

	p := account.Passkeys[i]
	count, err := signature.Verify(p, rules.Challenge(s, c, account.Name, m.Node))
	if err != nil {
		return err
	}
	if err := p.CheckCount(count); err != nil {
		return err
	}

	account.Passkeys = slices.Clone(account.Passkeys)
	account.Passkeys[i].Count = count
	s.Accounts = cow.With(s.Accounts, account.Name, account)
	return nil
}

// afterApprove carries out what the last vote allows. It cannot fail: what is not possible any more ends the
// approval and nothing else.
func afterApprove(c *commands.Approve, s *state.State, m model.Meta) (approved carriedOut, ran bool) {
	a := s.Approvals[c.ID]
	if a.Repeats() {
		return carriedOut{}, false
	}
	outdated := RequestOutdated(s, a) // it ends with any vote, with the cause if there is one
	if !outdated && s.MissingVotes(a, policiesOfRequest(s, a)) > 0 {
		return carriedOut{}, false
	}
	cmd, err := commands.DecodeCommand(a.Kind, a.Data)
	if err != nil {
		endApproval(s, a, m, model.ApprovalFailed, err.Error())
		return carriedOut{}, false
	}
	m.Node, m.Actor, m.Request, m.Loss = a.Node, a.Asker, "", a.Loss
	object, detail := cmd.Describe()
	trial, e := *s, model.Entry{Act: cmd.Kind(), Object: object, Scope: rules.ScopeOf(s, cmd)}
	if err = carryOut(s, &trial, a, cmd, m); err == nil && outdated {
		err = model.Refuse("request-outdated", a.ID)
	}
	if err != nil {
		failApproval(s, a, m, model.AsError(err), e)
		return carriedOut{}, false
	}
	*s = trial
	endApproval(s, a, m, model.ApprovalUsed, "done with the last approval")
	e.Result, e.Detail = model.Done, model.ClipTo(strings.TrimPrefix(detail+", approved as "+a.ID, ", "), model.MaxText)
	trail.Record(s, m, e)
	return carriedOut{cmd, m}, true
}

// failApproval ends an approval of something that has turned out not to be possible.
func failApproval(s *state.State, a model.Approval, m model.Meta, why *model.Error, e model.Entry) {
	e.Result = model.Refused
	asSentence := s.Replays(earlier.RefusalsAsSentences)
	if asSentence || why.Reason == "" {
		endApproval(s, a, m, model.ApprovalFailed, why.LegacySentence())
		e.Detail = model.ClipTo("approved as "+a.ID+", and not done: "+why.LegacySentence(), model.MaxText)
	} else {
		a.Reason, a.Values = why.Reason, why.Values
		endApproval(s, a, m, model.ApprovalFailed, why.Message)
		e.Reason, e.Values = model.RefusedAfterApproval, strings.Join([]string{a.ID, why.Reason, why.Values}, model.ValueSeparator)
	}
	trail.Record(s, m, e)
}

// carryOut applies an approved command with the rights that its requester has now.
func carryOut(s, trial *state.State, a model.Approval, cmd commands.Command, m model.Meta) error {
	if !s.AskedBy(a, m.Actor, m.Node) {
		return model.Refuse("another-requester", m.Actor)
	}
	if err := authorize(s, cmd, m); err != nil {
		return err
	}
	return applyUnlessLoss(trial, s, cmd, m)
}

func applyReject(c *commands.Reject, s *state.State, m model.Meta) error {
	a, err := s.FindOpenRequest(c.ID, m)
	if err != nil {
		return err
	}
	if err := MayDecide(s, a, m.Actor); err != nil {
		return err
	}
	why := "rejected by " + m.Actor.String()
	if c.Reason != "" {
		why += ": " + c.Reason
	}
	endApproval(s, a, m, model.ApprovalRejected, why)
	return nil
}

func applyWithdraw(c *commands.Withdraw, s *state.State, m model.Meta) error {
	a, err := s.FindOpenRequest(c.ID, m)
	if err != nil {
		return err
	}
	if !s.AskedBy(a, m.Actor, m.Node) {
		return model.Refuse("withdraw-others", a.Asker)
	}
	endApproval(s, a, m, model.ApprovalWithdrawn, "withdrawn by "+m.Actor.String()+m.Actor.Via()+" after "+model.Plural(len(a.Votes), "approval"))
	return nil
}

// dropVotes takes an account's approvals from the waiting requests, because somebody else may have given them with its old password.
func dropVotes(s *state.State, account string) {
	if s.Replays(earlier.VotesOutliveResets) {
		return
	}

	theirs := func(v model.Vote) bool { return v.Account == account }
	for _, id := range cow.SortedKeys(s.Approvals) {
		a := s.Approvals[id]
		open := a.State == model.ApprovalWaiting || a.Running != "" // the request of an act that is refused waits again
		if open && slices.ContainsFunc(a.Votes, theirs) {
			a.Votes = slices.DeleteFunc(slices.Clone(a.Votes), theirs)
			s.Approvals = cow.With(s.Approvals, id, a)
		}
	}
}
