package fsm

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// Each rules.Handout is checked after each command, so a new way to lose a right needs no code of its own. One that has ended stays
// ended, even if its reason comes back.

// A Lapse is a handout that has lost its reason.
type Lapse struct {
	rules.Handout
	Why        string // completes "because", and names nothing that belongs to a slot
	RightEnded bool   // its author has lost the right to it; otherwise a request has lost its object or its policy
}

const withoutPolicy = "no policy asks for its approval any more"

// Lapses returns the handouts that end with the change from one State to another.
func Lapses(before, after *state.State, now time.Time) (list []Lapse) {
	if after.Replays(earlier.HandoutsOutliveRights) {
		return nil
	}

	rightsChanged := mayChangeRights(before, after)
	for _, h := range rules.Handouts(after, now) {
		isRequest := h.Kind == model.PendingRequests
		if isRequest {
			if noun := rules.EndedObject(before, after, after.Approvals[h.ID]); noun != "" {
				list = append(list, Lapse{Handout: h, Why: "its " + noun + " is gone"})
				continue
			}
		}

		switch {
		case rightsChanged && !authorKeepsRight(after, h, now):
			list = append(list, Lapse{Handout: h, Why: h.Author.String() + h.Author.Via() + " no longer has the right to it", RightEnded: true})
		case isRequest && lostPolicy(before, after, after.Approvals[h.ID]):
			list = append(list, Lapse{Handout: h, Why: withoutPolicy})
		}
	}
	return list
}

// mayChangeRights is false for most reports of nodes, which so need not decode each waiting request.
func mayChangeRights(before, after *state.State) bool {
	samePeople := cow.Same(before.Accounts, after.Accounts) && cow.Same(before.Approvals, after.Approvals)
	samePlaces := cow.Same(before.Nodes, after.Nodes) && cow.Same(before.Slots, after.Slots)
	return !samePeople || !samePlaces
}

// authorKeepsRight reports whether the author of a handout would be allowed to create it now.
func authorKeepsRight(s *state.State, h rules.Handout, now time.Time) bool {
	if h.Kind != model.PendingRequests {
		return h.Permitted(s)
	}

	a := s.Approvals[h.ID]
	cmd := commands.Requested(a)
	if cmd == nil || a.Running != "" { // a running act has been authorized, and may stand in its own way
		return true
	}
	return !errors.Is(authorize(s, cmd, model.Meta{Time: now, Node: a.Node, Actor: a.Asker}), model.Denied)
}

// lostPolicy reports whether a change of policies or accounts has left a request without a need for approval. Other changes do not count,
// nor does a request that had no such need before: an action also seems to need none while it is impossible, which may pass.
func lostPolicy(before, after *state.State, a model.Approval) bool {
	sameVersion := func(x, y model.Account) bool { return x.Version == y.Version }
	if slices.Equal(before.AllPolicies(), after.AllPolicies()) && maps.EqualFunc(before.Accounts, after.Accounts, sameVersion) {
		return false
	}
	return len(policiesOfRequest(after, a)) == 0 && len(policiesOfRequest(before, a)) > 0
}

// endLapsed follows each command that was carried out.
func endLapsed(s, before *state.State, cmd commands.Command, m model.Meta) {
	if _, uses := cmd.(*commands.ReportUses); uses { // it ends nothing, and a client waits for it with each signature
		return
	}

	m.Actor = model.Actor{Kind: model.ByNode, Name: m.Node}
	for _, l := range Lapses(before, s, m.Time) {
		endHandout(s, l, m)
	}
}

// endHandout ends a handout, and records why.
func endHandout(s *state.State, l Lapse, m model.Meta) {
	recordEnd := func(act, object string) {
		trail.Record(s, m, model.Entry{Act: act, Object: object, Result: model.Done, Detail: "because " + l.Why})
	}

	switch l.Kind {
	case model.Invitations:
		s.Invites = cow.Without(s.Invites, l.ID)
		remove := &commands.RemoveInvite{Hash: l.ID}
		object, _ := remove.Describe()
		recordEnd(remove.Kind(), object)

	case model.EnrollmentCodes:
		c := s.Clients[l.ID]
		c.Code.Until = time.Time{}
		s.Clients = cow.With(s.Clients, l.ID, c)
		recordEnd(commands.ActCodeEnded, "signing-client/"+l.ID)

	case model.ExportsOfKeys:
		endExports(s, m, l.Why, func(e model.Export) bool { return state.ExportName(e.Slot, e.Fingerprint) == l.ID })

	case model.PendingRequests:
		if s.Approvals[l.ID].Running == "" {
			recordEnd(new(commands.Withdraw).Kind(), "approval/"+l.ID)
		}
		withdrawRequests(s, m, l.Why, func(a model.Approval) bool { return a.ID == l.ID })
	}
}

// requestExpiry returns when a new request expires. That of an API token expires with the token, since no command marks that moment.
func requestExpiry(s *state.State, m model.Meta) time.Time {
	end := m.Time.Add(model.ApprovalLife)
	if s.Replays(earlier.HandoutsOutliveRights) {
		return end
	}

	if t, byToken := s.Accounts[m.Actor.Name].APIToken(m.Actor.Token); byToken && t.Expires.Before(end) {
		return t.Expires
	}
	return end
}

// untilRightsCount returns a CredentialRule.Apply for the logs in which disabling an account was the only way to end its handouts.
func untilRightsCount(end func(*state.State, state.Incident)) func(*state.State, state.Incident) {
	return func(s *state.State, in state.Incident) {
		if earlier.HandoutsOutliveRights.AppliesIn(in.Protocol) {
			end(s, in)
		}
	}
}
