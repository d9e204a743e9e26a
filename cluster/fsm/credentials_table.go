package fsm

import (
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// This file has credentialRules: for each event, what becomes of each kind of credential, and why.

// stay returns the rule for credentials that an event leaves as they are.
func stay(why string) state.CredentialRule { return state.CredentialRule{Fate: model.Stays, Why: why} }

const (
	missedRevocation = "Somebody may have revoked one of these credentials on another node, without the remaining node " +
		"learning of that."
	revokedSince = "Somebody may have revoked one of these credentials after the backup was created, and the restored " +
		"cluster would not know that."
	ofTheCluster = "These credentials belong to the whole cluster, so they keep working on the remaining nodes."
	ofTheSlot    = "A client belongs to its slot, and keeps working when the account that added it is disabled or removed. " +
		"Revoke each client whose secret or private key the account's owner could have copied."
)

var credentialRules = map[model.Event]map[model.Credential]state.CredentialRule{
	model.NodeStolen:      afterTheft,
	model.ForcedRecovery:  afterForcedRecovery,
	model.ClusterRestored: afterRestore,
	model.NodeRemoved:     afterRemoval,
	model.AccountDisabled: afterDisabling,
}

var afterTheft = map[model.Credential]state.CredentialRule{
	model.Passwords: stay("Ending all passwords would lock everybody out. " +
		"But the stolen node has the hashes of all passwords, and has seen the passwords that people entered on it. " +
		"So have people change their passwords."),
	model.Sessions: stay("A session works only on the node where the person logged in, so the thief cannot use the sessions on " +
		"other nodes."),
	model.SecondFactors: stay("The stolen node has only the public keys of passkeys. " +
		"It has the secrets of authenticator apps only in encrypted form, each under its account's password."),
	model.APITokens: {Fate: model.Ends, Why: "All API tokens end, because scripts may have sent them to the stolen node.",
		Unless: earlier.None, Apply: revokeTokensOf},
	model.SigningTokens: {Fate: model.Ends, Why: "All client secrets end, because HTTPS clients may have sent them to the stolen node. " +
		"Revoke each client that had a secret, and add it again to get a new secret.", Unless: earlier.CredentialsOutliveEvents,
		Apply: suspendClients(model.SigningTokens)},
	model.SigningCerts: stay("A client's private key never reaches a node, so the thief does not have it."),
	model.Enrollments: stay("A client's private key never reaches a node, so the thief does not have it. " +
		"But if an attacker has controlled the node while it ran, find the clients that enrolled or renewed their certificates there. " +
		"Enroll these clients again with new enrollment codes, and give new PINs to the clients that ran on the stolen node."),
	model.EnrollmentCodes: {Fate: model.Ends, Why: "All unused enrollment codes end, because the stolen node may have displayed them, or received them " +
		"from a client.", Unless: earlier.CredentialsOutliveEvents, Apply: endEnrollmentCodes},
	model.Invitations: {Fate: model.Ends, Why: "All unused invitations end, because the stolen node may have displayed them.",
		Unless: earlier.None, Apply: endInvitations},
	model.PendingRequests: {Fate: model.Ends, Why: "A request ends if it was made on the stolen node, is about that node, or would create an API token, a " +
		"client secret or an enrollment code. " +
		"Other requests stay, but approvals that people gave on the stolen node no longer count.",
		Unless: earlier.None, Apply: endRequestsOfThief},
	model.RecoveryCodes: stay("No node stores the recovery code. " +
		"Replace the code if somebody entered it on the stolen node while an attacker controlled that node."),
	model.CardsForBackups: stay("A card's private key never leaves the card, so the thief does not have it."),
	model.ExportsOfKeys: {Fate: model.Ends, Why: "All open exports end, because an attacker who controlled the stolen node may have opened them.",
		Unless: earlier.ExportsOutliveEvents, Apply: closeExports},
}

var afterForcedRecovery = map[model.Credential]state.CredentialRule{
	model.Passwords: stay("People must be able to log in to repair the cluster. " +
		"But the remaining node may have missed a change, such as the removal of an account. " +
		"So an alert stays until you have checked the accounts."),
	model.Sessions: {Fate: model.Ends, Why: "The remaining node may have missed a change that ended a session, such as the disabling of an account. " +
		"So everybody is logged out, except the people who force the recovery.",
		Unless: earlier.CredentialsOutliveEvents, Apply: endSessions},
	model.SecondFactors: stay("Ending the second factors would leave the accounts protected only by passwords. " +
		"When you check the accounts after the recovery, also check their second factors."),
	model.APITokens:     {Fate: model.Ends, Why: missedRevocation, Unless: earlier.None, Apply: revokeTokensOf},
	model.SigningTokens: {Fate: model.Suspended, Why: missedRevocation, Unless: earlier.CredentialsOutliveEvents, Apply: suspendClients(model.SigningTokens)},
	model.SigningCerts:  {Fate: model.Suspended, Why: missedRevocation, Unless: earlier.CredentialsOutliveEvents, Apply: suspendClients(model.SigningCerts)},
	model.Enrollments:   {Fate: model.Suspended, Why: missedRevocation, Unless: earlier.CredentialsOutliveEvents, Apply: suspendClients(model.Enrollments)},
	model.EnrollmentCodes: {Fate: model.Ends, Why: "All unused enrollment codes end, because a client may already have used one without the remaining " +
		"node learning of that.", Unless: earlier.CredentialsOutliveEvents, Apply: endEnrollmentCodes},
	model.Invitations: {Fate: model.Ends, Why: "All unused invitations end, because a machine may already have joined with one without the " +
		"remaining node learning of that.", Unless: earlier.ConsentOutlivesNodes, Apply: endInvitations},
	model.PendingRequests: {Fate: model.Ends, Why: "All waiting requests end, because a request may already have been carried out, rejected or withdrawn " +
		"without the remaining node learning of that.", Unless: earlier.CredentialsOutliveEvents, Apply: endRequests},
	model.RecoveryCodes: {Fate: model.Suspended, Why: "Somebody may have replaced the recovery code without the remaining node learning of that. " +
		"The code that this node knows still opens backups. " +
		"But Keyferry shows all keys as not backed up until you have entered that code, to prove that you still have it."},
	model.CardsForBackups: {Fate: model.Suspended, Why: "Somebody may have replaced the cards without the remaining node learning of that. " +
		"The cards that this node knows still open backups. " +
		"But Keyferry shows all keys as not backed up until you have checked that the cluster lists the right cards."},
	model.ExportsOfKeys: {Fate: model.Ends, Why: "Somebody may have exported the keys on another node, without the remaining node learning of that. " +
		"So Keyferry closes each open export, and lists its keys as possibly exported.",
		Unless: earlier.ExportsOutliveEvents, Apply: doubtExports},
}

var afterRestore = map[model.Credential]state.CredentialRule{
	model.Passwords: {Fate: model.Suspended, Why: "The backup may have accounts that were removed after it was created. " +
		"So the restore disables all accounts, except those of the people who carry out the restore.",
		Unless: earlier.None, Apply: disableOtherAccounts},
	model.Sessions: {Fate: model.Ends, Why: "Sessions existed only on the lost nodes. " +
		"The people who carry out the restore have to log in again afterwards.", Unless: earlier.None, Apply: endSessions},
	model.SecondFactors: {Fate: model.Suspended, Why: "A second factor cannot be used while its account is disabled, and works again when a security officer " +
		"enables the account."},
	model.APITokens:     {Fate: model.Ends, Why: revokedSince, Unless: earlier.None, Apply: revokeTokensOf},
	model.SigningTokens: {Fate: model.Suspended, Why: revokedSince, Unless: earlier.None, Apply: suspendClients(model.SigningTokens)},
	model.SigningCerts:  {Fate: model.Suspended, Why: revokedSince, Unless: earlier.None, Apply: suspendClients(model.SigningCerts)},
	model.Enrollments:   {Fate: model.Suspended, Why: revokedSince, Unless: earlier.None, Apply: suspendClients(model.Enrollments)},
	model.EnrollmentCodes: {Fate: model.Ends, Why: "All enrollment codes that are unused in the backup end, because a client may have used one after " +
		"the backup was created.", Unless: earlier.None, Apply: endEnrollmentCodes},
	model.Invitations: {Fate: model.Ends, Why: "All invitations that are unused in the backup end, because a machine may have joined with one " +
		"after the backup was created.", Unless: earlier.None, Apply: endInvitations},
	model.PendingRequests: {Fate: model.Ends, Why: "All requests that were waiting in the backup end, because people may have approved or rejected them " +
		"after the backup was created.", Unless: earlier.None, Apply: endRequests},
	model.RecoveryCodes: stay("The restored cluster uses the recovery code with which you opened the backup. " +
		"If you had replaced that code after the backup was created, the restore has undone the replacement, so replace the code " +
		"again."),
	model.CardsForBackups: stay("If smart cards protect the backups, you need these cards to restore the keys."),
	model.ExportsOfKeys: {Fate: model.Ends, Why: "Somebody may have exported the keys after the backup was created, and the restored cluster would not " +
		"know that. So Keyferry closes each open export, and lists its keys as possibly exported.",
		Unless: earlier.None, Apply: doubtExports},
}

var afterRemoval = map[model.Credential]state.CredentialRule{
	model.Passwords: stay(ofTheCluster),
	model.Sessions: stay("A session works only on the node where the person logged in. " +
		"So only the people who were logged in on the removed node have to log in again, on another node."),
	model.SecondFactors: stay(ofTheCluster),
	model.APITokens: stay(ofTheCluster + " If an attacker may get the node's disk, or has controlled the node, remove the node with " +
		"`--stolen` instead, which ends all API tokens."),
	model.SigningTokens: stay(ofTheCluster),
	model.SigningCerts:  stay(ofTheCluster),
	model.Enrollments:   stay(ofTheCluster + " Only the node's own enrollments for clients on the nodes end."),
	model.EnrollmentCodes: stay("A client enrolls at the node that created its enrollment code. " +
		"So if the removed node created a code that is still unused, create a new code for that client on another node."),
	model.Invitations: {Fate: model.Ends, Why: "Only the invitation with which the removed node had joined ends, so that the node cannot use it to " +
		"join again.", Unless: earlier.ConsentOutlivesNodes, Apply: endInvitationOfNode},
	model.PendingRequests: {Fate: model.Ends, Why: "A request ends if it was made on the removed node or is about that node, because another machine could " +
		"later join under the same name. Other requests stay, but approvals that people gave on the removed node no longer count.",
		Unless: earlier.ConsentOutlivesNodes, Apply: endRequestsAboutNode},
	model.RecoveryCodes:   stay(ofTheCluster),
	model.CardsForBackups: stay(ofTheCluster),
	model.ExportsOfKeys: stay("An export belongs to a slot, not to a node. " +
		"The export ends only if the removed node had the slot's last token."),
}

// What the account has handed out ends by the rule in handouts.go.
var afterDisabling = map[model.Credential]state.CredentialRule{
	model.Passwords: {Fate: model.Suspended, Why: "The account's password does not work until the account is enabled again. " +
		"If somebody else may know the password, reset it before you enable the account."},
	model.Sessions: {Fate: model.Ends, Why: "The account is logged out on all nodes. If the account is enabled again, its owner has to log in again.",
		Unless: earlier.CredentialsOutliveEvents, Apply: endSessions},
	model.SecondFactors: {Fate: model.Suspended, Why: "The account's second factors do not work until the account is enabled again."},
	model.APITokens: {Fate: model.Ends, Why: "The account's API tokens end, because somebody who had taken over the account may have created or " +
		"copied them.", Unless: earlier.None, Apply: revokeTokensOf},
	model.SigningTokens: stay(ofTheSlot),
	model.SigningCerts:  stay(ofTheSlot),
	model.Enrollments:   stay(ofTheSlot),
	model.EnrollmentCodes: {Fate: model.Ends, Why: "The unused enrollment codes that the account has created end, because the account's owner knows " +
		"them.", Unless: earlier.CredentialsOutliveEvents, Apply: untilRightsCount(endEnrollmentCodes)},
	model.Invitations: {Fate: model.Ends, Why: "The unused invitations that the account has created end, because the account's owner knows them.",
		Unless: earlier.CredentialsOutliveEvents, Apply: untilRightsCount(endInvitations)},
	model.PendingRequests: {Fate: model.Ends, Why: "The requests that the account has made end. " +
		"The account's approvals of other people's requests do not count while the account is disabled.",
		Unless: earlier.CredentialsOutliveEvents, Apply: untilRightsCount(endRequests)},
	model.RecoveryCodes: stay("The recovery code belongs to the cluster, not to an account. " +
		"Replace the code if the account's owner could have copied it."),
	model.CardsForBackups: stay("The cards belong to the cluster, not to an account. " +
		"If the account's owner still has one of the cards, choose the cards for backups again, without that card."),
	model.ExportsOfKeys: {Fate: model.Ends, Why: "The exports that the account has opened end, because somebody who had taken over the account may have " +
		"opened them.", Unless: earlier.ExportsOutliveEvents, Apply: untilRightsCount(closeExports)},
}
