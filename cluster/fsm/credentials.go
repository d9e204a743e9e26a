package fsm

import (
	"cmp"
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

// Some events put credentials in doubt: somebody else may know them, or their revocation may be lost. credentialRules says what
// becomes of each kind at each event. Commands call handleIncident, and the guide on credentials shows the table.

// RuleFor returns what an event does to a kind of credentials.
func RuleFor(c model.Credential, e model.Event) state.CredentialRule { return credentialRules[e][c] }

// handleIncident applies to each kind of credential the rule that credentialRules has for an event.
func handleIncident(s *state.State, in state.Incident) {
	for _, c := range model.Credentials() {
		rule := RuleFor(c, in.Event)
		if rule.Unless.AppliesIn(in.Protocol) {
			continue
		}
		if rule.Apply != nil {
			rule.Apply(s, in)
		}
	}
}

func disableOtherAccounts(s *state.State, in state.Incident) { disableAccounts(s, in.Trusted) }

// endSessions logs out the incident's accounts. Only the people who force a recovery stay logged in.
func endSessions(s *state.State, in state.Incident) {
	s.Accounts = maps.Clone(s.Accounts)
	for _, name := range in.Accounts {
		a := s.Accounts[name]
		if in.Event != model.ForcedRecovery || !slices.Contains(in.Trusted, name) {
			a.SessionEpoch++
			s.Accounts[name] = a
		}
	}
}

func revokeTokensOf(s *state.State, in state.Incident) {
	endAPITokens(s, in.Meta, in.Why, in.Accounts...)
}

// suspendClients returns a CredentialRule.Apply that closes the signing clients with one kind of credential, and puts that in
// doubt. OpenUntil stays, so that a new enrollment code does not open a client that was closed, or open for a period.
func suspendClients(kind model.Credential) func(*state.State, state.Incident) {
	return func(s *state.State, in state.Incident) {
		for _, name := range cow.SortedKeys(s.Clients) {
			c := s.Clients[name]
			// A later event must not replace NodeStolen as the cause, or a client whose secret was exposed could be opened: see Ended.
			if c.Credential() != kind || c.ClosedByEvent == model.NodeStolen {
				continue
			}
			c.Closed = true
			c.Switched = model.ClientSwitch{}
			c.Contacts = nil
			c.Copies = nil
			c.Agents = nil
			if !earlier.CredentialsOutliveEvents.AppliesIn(in.Protocol) {
				c.ClosedByEvent = in.Event
				trail.Record(s, in.Meta, model.Entry{Act: commands.ActClientClosedByEvent, Object: "signing-client/" + name, Result: model.Done, Detail: "because " + in.Why})
			}
			s.Clients = cow.With(s.Clients, name, c)
		}
	}
}

func endEnrollmentCodes(s *state.State, in state.Incident) {
	for name, c := range s.Clients {
		if !c.Code.Until.IsZero() && in.Concerns(model.By(cmp.Or(c.Code.By, c.By))) {
			c.Code.Until = time.Time{}
			s.Clients = cow.With(s.Clients, name, c)
		}
	}
}

func endInvitations(s *state.State, in state.Incident) {
	dropInvites(s, func(i model.Invite) bool { return i.Open() && in.Concerns(model.By(i.By)) })
}

// endInvitationOfNode ends the invitation with which AdmitNode could be repeated.
func endInvitationOfNode(s *state.State, in state.Incident) {
	dropInvites(s, func(i model.Invite) bool { return in.Node.Had(i.Used) })
}

func endRequests(s *state.State, in state.Incident) {
	withdrawRequests(s, in.Meta, in.Why, func(a model.Approval) bool { return in.Concerns(a.Asker) })
}

// endRequestsOfThief withdraws the requests that were made on a stolen node, and those that would enable a secret.
func endRequestsOfThief(s *state.State, in state.Incident) {
	withdrawRequests(s, in.Meta, "it was asked for on node "+in.Node.Name+", which was stolen", func(a model.Approval) bool { return a.Node == in.Node.Name })
	if earlier.CredentialsOutliveEvents.AppliesIn(in.Protocol) {
		return
	}

	// Programs may have tried the secret there while it waited.
	withdrawRequests(s, in.Meta, in.Why, func(a model.Approval) bool { return rules.OfRequest(a).Secret })
}

// endRequestsAboutNode withdraws the requests that name a removed node. The requests that were made on that node are left to
// withdrawNodeRequests, which runs before the node's slots are removed.
func endRequestsAboutNode(s *state.State, in state.Incident) {
	withdrawRequests(s, in.Meta, "it is about node "+in.Node.Name+", which was removed", func(a model.Approval) bool {
		return slices.Contains(rules.OfRequest(a).Nodes, in.Node.Name)
	})
}
