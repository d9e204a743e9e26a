package fsm

import (
	"slices"
	"strconv"
	"strings"
)

// open finds an approval that still waits.
func (s *State) open(id string, m Meta) (Approval, error) {
	a, ok := s.Approvals[id]
	if !ok {
		return a, refuse("no-request", clip(id))
	}
	switch state := a.StateAt(m.Time); state {
	case ApprovalWaiting:
		return a, nil
	case ApprovalExpired:
		return a, refuse("request-expired", id)
	default:
		return a, refuse("request-ended", id, state)
	}
}

// Asks is the command that a request is about; nil where it was not kept.
func (a Approval) Asks() Command {
	cmd, _ := DecodeCommand(a.Kind, a.Data)
	return cmd
}

// declared returns the rules of the command that a request is about, if that was kept.
func (a Approval) declared() (r rules) {
	if cmd := a.Asks(); cmd != nil {
		r = cmd.rules()
	}
	return r
}

// Keys returns the fingerprints of the keys that a request names.
func (a Approval) Keys() []string { return slices.Concat(a.declared().keys, a.ClientKeys.Items()) }

// rules are the policies on what an approval is about, as they are now.
func (s *State) rules(a Approval) []Policy {
	if a.Repeats() && len(a.Data) == 0 {
		return s.policiesOn(&BeginAct{Act: a.Act, Slot: a.Slot}, s.asking(a))
	}
	cmd, err := DecodeCommand(a.Kind, a.Data)
	if err != nil {
		return nil
	}
	return s.policiesOn(cmd, s.asking(a))
}

// asking is the Meta with which a request would be carried out. Its time is that of the last audit entry: after a vote, that of the vote.
func (s *State) asking(a Approval) Meta {
	m := Meta{Time: a.Created, Node: a.Node, Actor: a.Asker}
	if len(s.Audit) > 0 {
		m.Time = s.lastTime()
	}
	return m
}

// mayDecide tells whether an actor may approve or reject, now and under the policies as they are.
func (s *State) mayDecide(a Approval, actor Actor) error {
	account, ok := s.Accounts[actor.Name]
	if actor.Kind != ByAccount || !ok {
		return refuse("approver-without-account")
	}
	if err := actor.InPerson(); err != nil {
		return err
	}
	if a.Asker.owner() == actor {
		return refuse("own-request", actor).alerting(AlertSelfApproval)
	}
	if account.knownTo(a.Asker) {
		return refuse("password-known", a.Asker, actor)
	}
	rules := s.rules(a)
	if len(rules) == 0 {
		return refuse("approval-needless", a.Asker)
	}
	var roles []string
	for _, p := range rules {
		if s.eligibleUnder(account, a, p) {
			return nil
		}
		roles = append(roles, p.Role)
	}
	return refuse("approver-role", legacyValue{strings.Join(roles, ", "), strings.Join(roles, " or ")}, actor)
}

// NeedsSignature reports whether an approval counts only when it is signed with a passkey.
func (s *State) NeedsSignature(a Approval) bool {
	return slices.ContainsFunc(s.rules(a), func(p Policy) bool { return p.Signed })
}

// Votes counts the approvals that count now, and tells how many are needed.
func (s *State) Votes(a Approval) (has, needs int) {
	rules := s.rules(a)
	for _, p := range rules {
		needs = max(needs, a.needs(p))
	}
	return max(0, needs-s.missing(a, rules)), needs
}

// MayDecide tells whether an actor could approve or reject a request now: nil means yes.
func (s *State) MayDecide(a Approval, actor Actor) error { return s.mayDecide(a, actor) }

// AskedBy tells whether the actor at node is who asked for an approval, or the owner of the API token that asked.
func (s *State) AskedBy(a Approval, actor Actor, node string) bool {
	return s.sameAsker(a, actor, node)
}

// Approve is one person's word that exactly this act may be done. With the last that is needed, a command
// is carried out in the name and with the rights of who asked; an act on an HSM can then be repeated.
type Approve struct {
	ID   string `json:"id"`
	Hash string `json:"hash"` // of the act that the person saw

	Signature *Signature `json:"signature,omitempty"`
}

func (c *Approve) Kind() string               { return "approval.approve" }
func (c *Approve) rules() rules               { return personal(noScope, effects{access: addsNoAccess}) }
func (c *Approve) describe() (string, string) { return "approval/" + c.ID, "hash " + c.Hash }
func (c *Approve) validate() error {
	return check(checkToken("approval id", c.ID), checkHash("hash of the act", c.Hash), c.Signature.validate())
}

func (c *Approve) apply(s *State, m Meta) error {
	a, err := s.open(c.ID, m)
	if err != nil {
		return err
	}
	if a.Hash != c.Hash {
		return refuse("another-action", c.ID).alerting(AlertMisuse)
	}
	if err := s.mayDecide(a, m.Actor); err != nil {
		return err
	}
	if a.Repeats() && s.Outdated(a) { // for a command, see after
		return refuse("request-outdated", c.ID)
	}
	if c.Signature == nil && s.NeedsSignature(a) {
		return refuse("approval-unsigned")
	}
	since := s.Accounts[m.Actor.Name].Created
	votes := make([]Vote, 0, len(a.Votes)+1)
	for _, v := range a.Votes {
		if v.Account == m.Actor.Name && v.Since.Equal(since) && s.vouches(v) {
			return refuse("approved-already", m.Actor)
		}
		if v.Account != m.Actor.Name { // an earlier account of this name is gone, or the node where they voted
			votes = append(votes, v)
		}
	}
	if len(votes) >= maxVotes {
		return refuse("votes-full", len(votes))
	}
	if c.Signature != nil {
		if err := s.checkSignature(a, s.Accounts[m.Actor.Name], c.Signature); err != nil {
			return err
		}
	}
	vote := Vote{Account: m.Actor.Name, Since: since, Node: m.Node, Time: m.Time, Signature: c.Signature}
	if !s.replays(votesOutliveNodes) {
		vote.Joined = s.Nodes[m.Node].Joined
	}
	a.Votes = append(votes, vote)
	s.Approvals = with(s.Approvals, a.ID, a)
	return nil
}

// after carries out what the last vote allows. It cannot fail: what is not possible any more ends the
// approval and nothing else.
func (c *Approve) after(s *State, m Meta) {
	a := s.Approvals[c.ID]
	if a.Repeats() {
		return
	}
	outdated := s.Outdated(a) // it ends with any vote, with the cause if there is one
	if !outdated && s.missing(a, s.rules(a)) > 0 {
		return
	}
	cmd, err := DecodeCommand(a.Kind, a.Data)
	if err != nil {
		s.endApproval(a, m, ApprovalFailed, err.Error())
		return
	}
	m.Node, m.Actor, m.Request, m.Loss = a.Node, a.Asker, "", a.Loss
	object, detail := cmd.describe()
	trial, e := *s, Entry{Act: cmd.Kind(), Object: object, Scope: s.scopeOf(cmd)}
	if err = s.carryOut(&trial, a, cmd, m); err == nil && outdated {
		err = refuse("request-outdated", a.ID)
	}
	if err != nil {
		s.fail(a, m, AsError(err), e)
		return
	}
	*s = trial
	s.endApproval(a, m, ApprovalUsed, "done with the last approval")
	e.Result, e.Detail = Done, clipTo(strings.TrimPrefix(detail+", approved as "+a.ID, ", "), maxText)
	s.record(m, e)
}

// fail ends an approval of something that has turned out not to be possible.
func (s *State) fail(a Approval, m Meta, why *Error, e Entry) {
	e.Result = Refused
	asSentence := s.replays(refusalsAsSentences)
	if asSentence || why.Reason == "" {
		s.endApproval(a, m, ApprovalFailed, why.legacySentence())
		e.Detail = clipTo("approved as "+a.ID+", and not done: "+why.legacySentence(), maxText)
	} else {
		a.Reason, a.Values = why.Reason, why.Values
		s.endApproval(a, m, ApprovalFailed, why.Message)
		e.Reason, e.Values = refusedAfterApproval, strings.Join([]string{a.ID, why.Reason, why.Values}, valueSeparator)
	}
	s.record(m, e)
}

// carryOut applies an approved command with the rights that its requester has now.
func (s *State) carryOut(trial *State, a Approval, cmd Command, m Meta) error {
	if !s.sameAsker(a, m.Actor, m.Node) {
		return refuse("another-requester", m.Actor)
	}
	if err := s.authorize(cmd, m); err != nil {
		return err
	}
	return trial.run(s, cmd, m)
}

// Reject ends a request. It takes one person who could have approved it.
type Reject struct {
	ID     string `json:"id"`
	Reason string `json:"reason,omitempty"`
}

func (c *Reject) Kind() string               { return "approval.reject" }
func (c *Reject) rules() rules               { return personal(noScope, noEffects) }
func (c *Reject) describe() (string, string) { return "approval/" + c.ID, c.Reason }
func (c *Reject) validate() error {
	return check(checkToken("approval id", c.ID), checkText("reason", c.Reason, maxReason))
}

func (c *Reject) apply(s *State, m Meta) error {
	a, err := s.open(c.ID, m)
	if err != nil {
		return err
	}
	if err := s.mayDecide(a, m.Actor); err != nil {
		return err
	}
	why := "rejected by " + m.Actor.String()
	if c.Reason != "" {
		why += ": " + c.Reason
	}
	s.endApproval(a, m, ApprovalRejected, why)
	return nil
}

// Withdraw ends a request of one's own.
type Withdraw struct {
	ID string `json:"id"`
}

func (c *Withdraw) Kind() string               { return "approval.withdraw" }
func (c *Withdraw) rules() rules               { return scriptable(noScope, noEffects) }
func (c *Withdraw) describe() (string, string) { return "approval/" + c.ID, "" }
func (c *Withdraw) validate() error            { return checkToken("approval id", c.ID) }

func (c *Withdraw) apply(s *State, m Meta) error {
	a, err := s.open(c.ID, m)
	if err != nil {
		return err
	}
	if !s.sameAsker(a, m.Actor, m.Node) {
		return refuse("withdraw-others", a.Asker)
	}
	s.endApproval(a, m, ApprovalWithdrawn, "withdrawn by "+m.Actor.String()+m.Actor.Via()+" after "+plural(len(a.Votes), "approval"))
	return nil
}

// people is a number of them in words.
func people(n int) string {
	if n == 1 {
		return "1 person"
	}
	return strconv.Itoa(n) + " people"
}
