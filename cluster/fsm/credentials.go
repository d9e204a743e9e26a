package fsm

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// Some events put credentials in doubt: somebody else may know them, or their revocation may be lost. credentialRules says what
// becomes of each kind at each event. Commands call meet, and the guide on credentials shows the table.

// protocolCredentials is the first protocol with all of credentialRules.
const protocolCredentials = 5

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

	since int                    // the first protocol that applies it
	apply func(*State, incident) // nil if they stay, or if the rule on passwords or a Recheck covers them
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
		if rule := RuleFor(c, in.event); rule.apply != nil && in.protocol >= rule.since {
			rule.apply(s, in)
		}
	}
}

// stay returns the rule for credentials that an event leaves as they are.
func stay(why string) CredentialRule { return CredentialRule{Fate: Stays, Why: why} }

const (
	missedRevocation = "Somebody may have revoked one of these credentials on another node, without the remaining node " +
		"learning of that."
	revokedSince = "Somebody may have revoked one of these credentials after the backup was created, and the restored " +
		"cluster would not know that."
	ofTheCluster = "These credentials belong to the whole cluster, so they keep working on the remaining nodes."
	ofTheSlot    = "A client belongs to its slot, and keeps working when the account that added it is disabled or removed. " +
		"Revoke each client whose secret or private key the account's owner could have copied."
)

var credentialRules = map[Event]map[Credential]CredentialRule{
	NodeStolen:      afterTheft,
	ForcedRecovery:  afterForcedRecovery,
	ClusterRestored: afterRestore,
	NodeRemoved:     afterRemoval,
	AccountDisabled: afterDisabling,
}

var afterTheft = map[Credential]CredentialRule{
	Passwords: stay("Ending all passwords would lock everybody out. " +
		"But the stolen node has the hashes of all passwords, and has seen the passwords that people entered on it. " +
		"So have people change their passwords."),
	Sessions: stay("A session works only on the node where the person logged in, so the thief cannot use the sessions on " +
		"other nodes."),
	SecondFactors: stay("The stolen node has only the public keys of passkeys. " +
		"It has the secrets of authenticator apps only in encrypted form, each under its account's password."),
	APITokens: {Ends, "All API tokens end, because scripts may have sent them to the stolen node.", 1, revokeTokensOf},
	SigningTokens: {Ends, "All client secrets end, because HTTPS clients may have sent them to the stolen node. " +
		"Revoke each client that had a secret, and add it again to get a new secret.", protocolCredentials, suspendClients(SigningTokens)},
	SigningCerts: stay("A client's private key never reaches a node, so the thief does not have it."),
	Enrollments: stay("A client's private key never reaches a node, so the thief does not have it. " +
		"But if an attacker has controlled the node while it ran, find the clients that enrolled or renewed their certificates there. " +
		"Enroll these clients again with new enrollment codes, and give new PINs to the clients that ran on the stolen node."),
	EnrollmentCodes: {Ends, "All unused enrollment codes end, because the stolen node may have displayed them, or received them " +
		"from a client.", protocolCredentials, endEnrollmentCodes},
	Invitations: {Ends, "All unused invitations end, because the stolen node may have displayed them.", 1, endInvitations},
	PendingRequests: {Ends, "A request ends if it was made on the stolen node, is about that node, or would create an API token, a " +
		"client secret or an enrollment code. " +
		"Other requests stay, but approvals that people gave on the stolen node no longer count.",
		1, endRequestsOfThief},
	RecoveryCodes: stay("No node stores the recovery code. " +
		"Replace the code if somebody entered it on the stolen node while an attacker controlled that node."),
	CardsForBackups: stay("A card's private key never leaves the card, so the thief does not have it."),
	ExportsOfKeys:   {Ends, "All open exports end, because an attacker who controlled the stolen node may have opened them.", ProtocolExports, closeExports},
}

var afterForcedRecovery = map[Credential]CredentialRule{
	Passwords: stay("People must be able to log in to repair the cluster. " +
		"But the remaining node may have missed a change, such as the removal of an account. " +
		"So an alert stays until you have checked the accounts."),
	Sessions: {Ends, "The remaining node may have missed a change that ended a session, such as the disabling of an account. " +
		"So everybody is logged out, except the people who force the recovery.",
		protocolCredentials, endSessions},
	SecondFactors: stay("Ending the second factors would leave the accounts protected only by passwords. " +
		"When you check the accounts after the recovery, also check their second factors."),
	APITokens:     {Ends, missedRevocation, 1, revokeTokensOf},
	SigningTokens: {Suspended, missedRevocation, protocolCredentials, suspendClients(SigningTokens)},
	SigningCerts:  {Suspended, missedRevocation, protocolCredentials, suspendClients(SigningCerts)},
	Enrollments:   {Suspended, missedRevocation, protocolCredentials, suspendClients(Enrollments)},
	EnrollmentCodes: {Ends, "All unused enrollment codes end, because a client may already have used one without the remaining " +
		"node learning of that.", protocolCredentials, endEnrollmentCodes},
	Invitations: {Ends, "All unused invitations end, because a machine may already have joined with one without the " +
		"remaining node learning of that.", protocolReusedNames, endInvitations},
	PendingRequests: {Ends, "All waiting requests end, because a request may already have been carried out, rejected or withdrawn " +
		"without the remaining node learning of that.", protocolCredentials, endRequests},
	RecoveryCodes: {Fate: Suspended, Why: "Somebody may have replaced the recovery code without the remaining node learning of that. " +
		"The code that this node knows still opens backups. " +
		"But Keyferry shows all keys as not backed up until you have entered that code, to prove that you still have it."},
	CardsForBackups: {Fate: Suspended, Why: "Somebody may have replaced the cards without the remaining node learning of that. " +
		"The cards that this node knows still open backups. " +
		"But Keyferry shows all keys as not backed up until you have checked that the cluster lists the right cards."},
	ExportsOfKeys: {Ends, "Somebody may have exported the keys on another node, without the remaining node learning of that. " +
		"So Keyferry closes each open export, and lists its keys as possibly exported.",
		ProtocolExports, doubtExports},
}

var afterRestore = map[Credential]CredentialRule{
	Passwords: {Suspended, "The backup may have accounts that were removed after it was created. " +
		"So the restore disables all accounts, except those of the people who carry out the restore.",
		1, disableOtherAccounts},
	Sessions: {Ends, "Sessions existed only on the lost nodes. " +
		"The people who carry out the restore have to log in again afterwards.", protocolCredentials, endSessions},
	SecondFactors: {Fate: Suspended, Why: "A second factor cannot be used while its account is disabled, and works again when a security officer " +
		"enables the account."},
	APITokens:     {Ends, revokedSince, 1, revokeTokensOf},
	SigningTokens: {Suspended, revokedSince, protocolRestore, suspendClients(SigningTokens)},
	SigningCerts:  {Suspended, revokedSince, protocolRestore, suspendClients(SigningCerts)},
	Enrollments:   {Suspended, revokedSince, protocolRestore, suspendClients(Enrollments)},
	EnrollmentCodes: {Ends, "All enrollment codes that are unused in the backup end, because a client may have used one after " +
		"the backup was created.", protocolRestore, endEnrollmentCodes},
	Invitations: {Ends, "All invitations that are unused in the backup end, because a machine may have joined with one " +
		"after the backup was created.", 1, endInvitations},
	PendingRequests: {Ends, "All requests that were waiting in the backup end, because people may have approved or rejected them " +
		"after the backup was created.", 1, endRequests},
	RecoveryCodes: stay("The restored cluster uses the recovery code with which you opened the backup. " +
		"If you had replaced that code after the backup was created, the restore has undone the replacement, so replace the code " +
		"again."),
	CardsForBackups: stay("If smart cards protect the backups, you need these cards to restore the keys."),
	ExportsOfKeys: {Ends, "Somebody may have exported the keys after the backup was created, and the restored cluster would not " +
		"know that. So Keyferry closes each open export, and lists its keys as possibly exported.",
		ProtocolExports, doubtExports},
}

var afterRemoval = map[Credential]CredentialRule{
	Passwords: stay(ofTheCluster),
	Sessions: stay("A session works only on the node where the person logged in. " +
		"So only the people who were logged in on the removed node have to log in again, on another node."),
	SecondFactors: stay(ofTheCluster),
	APITokens: stay(ofTheCluster + " If an attacker may get the node's disk, or has controlled the node, remove the node with " +
		"`--stolen` instead, which ends all API tokens."),
	SigningTokens: stay(ofTheCluster),
	SigningCerts:  stay(ofTheCluster),
	Enrollments:   stay(ofTheCluster + " Only the node's own enrollments for clients on the nodes end."),
	EnrollmentCodes: stay("A client enrolls at the node that created its enrollment code. " +
		"So if the removed node created a code that is still unused, create a new code for that client on another node."),
	Invitations: {Ends, "Only the invitation with which the removed node had joined ends, so that the node cannot use it to " +
		"join again.", protocolReusedNames, endInvitationOfNode},
	PendingRequests: {Ends, "A request ends if it was made on the removed node or is about that node, because another machine could " +
		"later join under the same name. Other requests stay, but approvals that people gave on the removed node no longer count.",
		protocolReusedNames, endRequestsAboutNode},
	RecoveryCodes:   stay(ofTheCluster),
	CardsForBackups: stay(ofTheCluster),
	ExportsOfKeys: stay("An export belongs to a slot, not to a node. " +
		"The export ends only if the removed node had the slot's last token."),
}

var afterDisabling = map[Credential]CredentialRule{
	Passwords: {Fate: Suspended, Why: "The account's password does not work until the account is enabled again. " +
		"If somebody else may know the password, reset it before you enable the account."},
	Sessions: {Ends, "The account is logged out on all nodes. If the account is enabled again, its owner has to log in again.",
		protocolCredentials, endSessions},
	SecondFactors: {Fate: Suspended, Why: "The account's second factors do not work until the account is enabled again."},
	APITokens: {Ends, "The account's API tokens end, because somebody who had taken over the account may have created or " +
		"copied them.", 1, revokeTokensOf},
	SigningTokens: stay(ofTheSlot),
	SigningCerts:  stay(ofTheSlot),
	Enrollments:   stay(ofTheSlot),
	EnrollmentCodes: {Ends, "The unused enrollment codes that the account has created end, because the account's owner knows " +
		"them.", protocolCredentials, endEnrollmentCodes},
	Invitations: {Ends, "The unused invitations that the account has created end, because the account's owner knows them.",
		protocolCredentials, endInvitations},
	PendingRequests: {Ends, "The requests that the account has made end. " +
		"The account's approvals of other people's requests do not count while the account is disabled.", protocolCredentials, endRequests},
	RecoveryCodes: stay("The recovery code belongs to the cluster, not to an account. " +
		"Replace the code if the account's owner could have copied it."),
	CardsForBackups: stay("The cards belong to the cluster, not to an account. " +
		"If the account's owner still has one of the cards, choose the cards for backups again, without that card."),
	ExportsOfKeys: {Ends, "The exports that the account has opened end, because somebody who had taken over the account may have " +
		"opened them.", ProtocolExports, closeExports},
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
			if in.protocol >= protocolCredentials {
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
	s.withdrawRequests(in.Meta, in.why, func(a Approval) bool { // programs may have tried the secret there while it waited
		return in.protocol >= protocolCredentials && a.declared().secret
	})
}

// endRequestsAboutNode withdraws the requests that name a removed node. The requests that were made on that node are left to
// withdrawNodeRequests, which runs before the node's slots are removed.
func endRequestsAboutNode(s *State, in incident) {
	s.withdrawRequests(in.Meta, "it is about node "+in.node.Name+", which was removed", func(a Approval) bool {
		return slices.Contains(a.declared().nodes, in.node.Name)
	})
}
