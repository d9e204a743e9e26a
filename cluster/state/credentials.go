package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
)

// A CredentialRule says what an event does to one kind of credential. Package fsm has the table of these rules.
type CredentialRule struct {
	Fate model.Fate
	Why  string // also which credentials, unless it is all

	Unless earlier.Rule           // under which the credentials stayed
	Apply  func(*State, Incident) // nil if they stay, or if the rule on passwords or a Recheck covers them
}

// An Incident is one occurrence of an event.
type Incident struct {
	model.Meta
	Event    model.Event
	Protocol int
	Why      string     // completes "because" in the audit log
	Node     model.Node // that was stolen or removed
	Accounts []string   // that it concerns
	Trusted  []string   // accounts whose owners have just authenticated for it
}

// AccountIncident returns the incident for an account that is disabled or removed.
func (s *State) AccountIncident(name, why string, m model.Meta) Incident {
	return Incident{Meta: m, Event: model.AccountDisabled, Protocol: s.Protocol(), Why: why, Accounts: []string{name}}
}

// Concerns reports whether the incident is about something that an actor has created. Only AccountDisabled is limited to some authors.
func (in Incident) Concerns(author model.Actor) bool {
	return in.Event != model.AccountDisabled || (author.Kind == model.ByAccount && slices.Contains(in.Accounts, author.Name))
}
