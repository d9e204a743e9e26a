package fsm

// This file has credentialRules: for each event, what becomes of each kind of credential, and why.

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
	APITokens: {Ends, "All API tokens end, because scripts may have sent them to the stolen node.", noEarlierRule, revokeTokensOf},
	SigningTokens: {Ends, "All client secrets end, because HTTPS clients may have sent them to the stolen node. " +
		"Revoke each client that had a secret, and add it again to get a new secret.", credentialsOutliveEvents, suspendClients(SigningTokens)},
	SigningCerts: stay("A client's private key never reaches a node, so the thief does not have it."),
	Enrollments: stay("A client's private key never reaches a node, so the thief does not have it. " +
		"But if an attacker has controlled the node while it ran, find the clients that enrolled or renewed their certificates there. " +
		"Enroll these clients again with new enrollment codes, and give new PINs to the clients that ran on the stolen node."),
	EnrollmentCodes: {Ends, "All unused enrollment codes end, because the stolen node may have displayed them, or received them " +
		"from a client.", credentialsOutliveEvents, endEnrollmentCodes},
	Invitations: {Ends, "All unused invitations end, because the stolen node may have displayed them.", noEarlierRule, endInvitations},
	PendingRequests: {Ends, "A request ends if it was made on the stolen node, is about that node, or would create an API token, a " +
		"client secret or an enrollment code. " +
		"Other requests stay, but approvals that people gave on the stolen node no longer count.",
		noEarlierRule, endRequestsOfThief},
	RecoveryCodes: stay("No node stores the recovery code. " +
		"Replace the code if somebody entered it on the stolen node while an attacker controlled that node."),
	CardsForBackups: stay("A card's private key never leaves the card, so the thief does not have it."),
	ExportsOfKeys:   {Ends, "All open exports end, because an attacker who controlled the stolen node may have opened them.", exportsOutliveEvents, closeExports},
}

var afterForcedRecovery = map[Credential]CredentialRule{
	Passwords: stay("People must be able to log in to repair the cluster. " +
		"But the remaining node may have missed a change, such as the removal of an account. " +
		"So an alert stays until you have checked the accounts."),
	Sessions: {Ends, "The remaining node may have missed a change that ended a session, such as the disabling of an account. " +
		"So everybody is logged out, except the people who force the recovery.",
		credentialsOutliveEvents, endSessions},
	SecondFactors: stay("Ending the second factors would leave the accounts protected only by passwords. " +
		"When you check the accounts after the recovery, also check their second factors."),
	APITokens:     {Ends, missedRevocation, noEarlierRule, revokeTokensOf},
	SigningTokens: {Suspended, missedRevocation, credentialsOutliveEvents, suspendClients(SigningTokens)},
	SigningCerts:  {Suspended, missedRevocation, credentialsOutliveEvents, suspendClients(SigningCerts)},
	Enrollments:   {Suspended, missedRevocation, credentialsOutliveEvents, suspendClients(Enrollments)},
	EnrollmentCodes: {Ends, "All unused enrollment codes end, because a client may already have used one without the remaining " +
		"node learning of that.", credentialsOutliveEvents, endEnrollmentCodes},
	Invitations: {Ends, "All unused invitations end, because a machine may already have joined with one without the " +
		"remaining node learning of that.", consentOutlivesNodes, endInvitations},
	PendingRequests: {Ends, "All waiting requests end, because a request may already have been carried out, rejected or withdrawn " +
		"without the remaining node learning of that.", credentialsOutliveEvents, endRequests},
	RecoveryCodes: {Fate: Suspended, Why: "Somebody may have replaced the recovery code without the remaining node learning of that. " +
		"The code that this node knows still opens backups. " +
		"But Keyferry shows all keys as not backed up until you have entered that code, to prove that you still have it."},
	CardsForBackups: {Fate: Suspended, Why: "Somebody may have replaced the cards without the remaining node learning of that. " +
		"The cards that this node knows still open backups. " +
		"But Keyferry shows all keys as not backed up until you have checked that the cluster lists the right cards."},
	ExportsOfKeys: {Ends, "Somebody may have exported the keys on another node, without the remaining node learning of that. " +
		"So Keyferry closes each open export, and lists its keys as possibly exported.",
		exportsOutliveEvents, doubtExports},
}

var afterRestore = map[Credential]CredentialRule{
	Passwords: {Suspended, "The backup may have accounts that were removed after it was created. " +
		"So the restore disables all accounts, except those of the people who carry out the restore.",
		noEarlierRule, disableOtherAccounts},
	Sessions: {Ends, "Sessions existed only on the lost nodes. " +
		"The people who carry out the restore have to log in again afterwards.", noEarlierRule, endSessions},
	SecondFactors: {Fate: Suspended, Why: "A second factor cannot be used while its account is disabled, and works again when a security officer " +
		"enables the account."},
	APITokens:     {Ends, revokedSince, noEarlierRule, revokeTokensOf},
	SigningTokens: {Suspended, revokedSince, noEarlierRule, suspendClients(SigningTokens)},
	SigningCerts:  {Suspended, revokedSince, noEarlierRule, suspendClients(SigningCerts)},
	Enrollments:   {Suspended, revokedSince, noEarlierRule, suspendClients(Enrollments)},
	EnrollmentCodes: {Ends, "All enrollment codes that are unused in the backup end, because a client may have used one after " +
		"the backup was created.", noEarlierRule, endEnrollmentCodes},
	Invitations: {Ends, "All invitations that are unused in the backup end, because a machine may have joined with one " +
		"after the backup was created.", noEarlierRule, endInvitations},
	PendingRequests: {Ends, "All requests that were waiting in the backup end, because people may have approved or rejected them " +
		"after the backup was created.", noEarlierRule, endRequests},
	RecoveryCodes: stay("The restored cluster uses the recovery code with which you opened the backup. " +
		"If you had replaced that code after the backup was created, the restore has undone the replacement, so replace the code " +
		"again."),
	CardsForBackups: stay("If smart cards protect the backups, you need these cards to restore the keys."),
	ExportsOfKeys: {Ends, "Somebody may have exported the keys after the backup was created, and the restored cluster would not " +
		"know that. So Keyferry closes each open export, and lists its keys as possibly exported.",
		noEarlierRule, doubtExports},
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
		"join again.", consentOutlivesNodes, endInvitationOfNode},
	PendingRequests: {Ends, "A request ends if it was made on the removed node or is about that node, because another machine could " +
		"later join under the same name. Other requests stay, but approvals that people gave on the removed node no longer count.",
		consentOutlivesNodes, endRequestsAboutNode},
	RecoveryCodes:   stay(ofTheCluster),
	CardsForBackups: stay(ofTheCluster),
	ExportsOfKeys: stay("An export belongs to a slot, not to a node. " +
		"The export ends only if the removed node had the slot's last token."),
}

var afterDisabling = map[Credential]CredentialRule{
	Passwords: {Fate: Suspended, Why: "The account's password does not work until the account is enabled again. " +
		"If somebody else may know the password, reset it before you enable the account."},
	Sessions: {Ends, "The account is logged out on all nodes. If the account is enabled again, its owner has to log in again.",
		credentialsOutliveEvents, endSessions},
	SecondFactors: {Fate: Suspended, Why: "The account's second factors do not work until the account is enabled again."},
	APITokens: {Ends, "The account's API tokens end, because somebody who had taken over the account may have created or " +
		"copied them.", noEarlierRule, revokeTokensOf},
	SigningTokens: stay(ofTheSlot),
	SigningCerts:  stay(ofTheSlot),
	Enrollments:   stay(ofTheSlot),
	EnrollmentCodes: {Ends, "The unused enrollment codes that the account has created end, because the account's owner knows " +
		"them.", credentialsOutliveEvents, endEnrollmentCodes},
	Invitations: {Ends, "The unused invitations that the account has created end, because the account's owner knows them.",
		credentialsOutliveEvents, endInvitations},
	PendingRequests: {Ends, "The requests that the account has made end. " +
		"The account's approvals of other people's requests do not count while the account is disabled.", credentialsOutliveEvents, endRequests},
	RecoveryCodes: stay("The recovery code belongs to the cluster, not to an account. " +
		"Replace the code if the account's owner could have copied it."),
	CardsForBackups: stay("The cards belong to the cluster, not to an account. " +
		"If the account's owner still has one of the cards, choose the cards for backups again, without that card."),
	ExportsOfKeys: {Ends, "The exports that the account has opened end, because somebody who had taken over the account may have " +
		"opened them.", exportsOutliveEvents, closeExports},
}
