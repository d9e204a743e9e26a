package fsm

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// Some events put credentials in doubt: somebody else may know them, or their revocation may be lost. credentialRules says what
// becomes of each kind at each event. Commands call meet, and the guide on credentials shows the table.

// A Credential is a kind of secret or consent that gives access.
type Credential string

// Kinds of credentials.
const (
	Passwords       Credential = "passwords"
	Sessions        Credential = "sessions"
	SecondFactors   Credential = "second factors"
	APITokens       Credential = "API tokens"
	SigningTokens   Credential = "client secrets"
	SigningCerts    Credential = "certificates of HTTPS clients"
	Enrollments     Credential = "PKCS#11 enrollments"
	EnrollmentCodes Credential = "enrollment codes"
	Invitations     Credential = "invitations"
	PendingRequests Credential = "pending approvals"
	RecoveryCodes   Credential = "recovery codes"
	CardsForBackups Credential = "smart cards for backups"
	ExportsOfKeys   Credential = "open exports"
)

// Credentials lists all kinds, in the order in which their rules are applied.
func Credentials() []Credential {
	return []Credential{Passwords, Sessions, SecondFactors, APITokens, SigningTokens, SigningCerts, Enrollments, EnrollmentCodes, Invitations, PendingRequests,
		RecoveryCodes, CardsForBackups, ExportsOfKeys}
}

// An Event puts credentials in doubt. The names are part of the state.
type Event string

// Events.
const (
	NodeStolen      Event = "stolen-node" // the node is also removed
	ForcedRecovery  Event = "forced-recovery"
	ClusterRestored Event = "restore"
	NodeRemoved     Event = "removed-node"
	AccountDisabled Event = "disabled-account" // or removed
)

// Events lists all events.
func Events() []Event {
	return []Event{NodeStolen, ForcedRecovery, ClusterRestored, NodeRemoved, AccountDisabled}
}

// A Fate is what an event does to the credentials that it concerns.
type Fate string

// Fates.
const (
	Ends      Fate = "end"           // they never work again
	Suspended Fate = "are suspended" // they work again when a person allows that
	Stays     Fate = "stay"
)

// A CredentialRule is one cell of the table.
type CredentialRule struct {
	Fate Fate
	Why  string // also which credentials, unless it is all

	unless earlierRule            // under which the credentials stayed
	apply  func(*State, incident) // nil if they stay, or if the rule on passwords or a Recheck covers them
}

// RuleFor returns what an event does to a kind of credentials.
func RuleFor(c Credential, e Event) CredentialRule { return credentialRules[e][c] }

// An incident is one occurrence of an event.
type incident struct {
	Meta
	event    Event
	protocol int
	why      string   // completes "because" in the audit log
	node     Node     // that was stolen or removed
	accounts []string // that it concerns
	trusted  []string // accounts whose owners have just authenticated for it
}

// meet applies to each kind of credential the rule that credentialRules has for an event.
func (s *State) meet(in incident) {
	for _, c := range Credentials() {
		rule := RuleFor(c, in.event)
		if rule.unless.appliesIn(in.protocol) {
			continue
		}
		if rule.apply != nil {
			rule.apply(s, in)
		}
	}
}

// concerns reports whether the incident is about something that an actor has created. Only AccountDisabled is limited to some authors.
func (in incident) concerns(author Actor) bool {
	return in.event != AccountDisabled || (author.Kind == ByAccount && slices.Contains(in.accounts, author.Name))
}

func disableOtherAccounts(s *State, in incident) { s.disableAccounts(in.trusted) }

// endSessions logs out the incident's accounts. Only the people who force a recovery stay logged in.
func endSessions(s *State, in incident) {
	s.Accounts = maps.Clone(s.Accounts)
	for _, name := range in.accounts {
		a := s.Accounts[name]
		if in.event != ForcedRecovery || !slices.Contains(in.trusted, name) {
			a.SessionEpoch++
			s.Accounts[name] = a
		}
	}
}

func revokeTokensOf(s *State, in incident) { s.endAPITokens(in.Meta, in.why, in.accounts...) }

// credential returns the kind of credential with which a client authenticates.
func (c SigningClient) credential() Credential {
	switch {
	case c.PKCS11:
		return Enrollments
	case c.Certificate != "":
		return SigningCerts
	}
	return SigningTokens
}

// Ended reports whether a closed client can never be opened. It stays listed, so that people see what they have to replace.
func (c SigningClient) Ended() bool {
	return c.Suspended && RuleFor(c.credential(), c.SuspendedAt()).Fate == Ends
}

// SuspendedAt returns what has closed a client.
func (c SigningClient) SuspendedAt() Event { return cmp.Or(c.SuspendedBy, ClusterRestored) }

const actSuspended = "signing.suspend"

// suspendClients returns a CredentialRule.apply that closes the signing clients with one kind of credential, and puts that in
// doubt. OpenUntil stays, so that a new enrollment code does not open a client that was closed, or open for a period.
func suspendClients(kind Credential) func(*State, incident) {
	return func(s *State, in incident) {
		for _, name := range sorted(s.SigningClients) {
			c := s.SigningClients[name]
			// A later event must not replace NodeStolen as the cause, or a client whose secret was exposed could be opened: see Ended.
			if c.credential() != kind || c.SuspendedBy == NodeStolen {
				continue
			}
			c.Suspended = true
			c.Switched = ClientSwitch{}
			c.Contacts = nil
			c.Copies = nil
			c.Agents = nil
			if !credentialsOutliveEvents.appliesIn(in.protocol) {
				c.SuspendedBy = in.event
				s.record(in.Meta, Entry{Act: actSuspended, Object: "signing-client/" + name, Result: Done, Detail: "because " + in.why})
			}
			s.SigningClients = with(s.SigningClients, name, c)
		}
	}
}

func endEnrollmentCodes(s *State, in incident) {
	for name, c := range s.SigningClients {
		if !c.Code.Until.IsZero() && in.concerns(by(cmp.Or(c.Code.By, c.By))) {
			c.Code.Until = time.Time{}
			s.SigningClients = with(s.SigningClients, name, c)
		}
	}
}

func endInvitations(s *State, in incident) {
	s.dropInvites(func(i Invite) bool { return i.open() && in.concerns(by(i.By)) })
}

// endInvitationOfNode ends the invitation with which AdmitNode could be repeated.
func endInvitationOfNode(s *State, in incident) {
	s.dropInvites(func(i Invite) bool { return in.node.Had(i.Used) })
}

func endRequests(s *State, in incident) {
	s.withdrawRequests(in.Meta, in.why, func(a Approval) bool { return in.concerns(a.Asker) })
}

// endRequestsOfThief withdraws the requests that were made on a stolen node, and those that would enable a secret.
func endRequestsOfThief(s *State, in incident) {
	s.withdrawRequests(in.Meta, "it was asked for on node "+in.node.Name+", which was stolen", func(a Approval) bool { return a.Node == in.node.Name })
	if credentialsOutliveEvents.appliesIn(in.protocol) {
		return
	}

	// Programs may have tried the secret there while it waited.
	s.withdrawRequests(in.Meta, in.why, func(a Approval) bool { return a.declared().secret })
}

// endRequestsAboutNode withdraws the requests that name a removed node. The requests that were made on that node are left to
// withdrawNodeRequests, which runs before the node's slots are removed.
func endRequestsAboutNode(s *State, in incident) {
	s.withdrawRequests(in.Meta, "it is about node "+in.node.Name+", which was removed", func(a Approval) bool {
		return slices.Contains(a.declared().nodes, in.node.Name)
	})
}
