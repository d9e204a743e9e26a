package model

import "cmp"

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

// Credential returns the kind of credential with which a client authenticates.
func (c Client) Credential() Credential {
	switch {
	case c.PKCS11:
		return Enrollments
	case c.Certificate != "":
		return SigningCerts
	}
	return SigningTokens
}

// Ended reports whether a closed client can never be opened. It stays listed, so that people see what they have to replace.
func (c Client) Ended() bool {
	return c.Closed && c.ClosingEvent() == NodeStolen && c.Credential() == SigningTokens
}

// ClosingEvent returns what has closed a client.
func (c Client) ClosingEvent() Event { return cmp.Or(c.ClosedByEvent, ClusterRestored) }
