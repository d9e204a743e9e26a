// Package earlier lists the rules of the state machine that releases have replaced.
//
// The log stores commands, and apply computes the hashed audit entries from them. So a replaced rule is part of the stored data: an
// entry must meet the rule of its time whenever it is replayed. These are the rules from before model.MinProtocol. They never change,
// and no new command meets them, except those that complete an upgrade: see state.CheckProtocol.
package earlier

// A Rule is a rule that has been replaced. Its value is the first protocol without it.
type Rule int

// None applies in no protocol.
const None Rule = 0

// AppliesIn reports whether r is a rule of a protocol.
func (r Rule) AppliesIn(protocol int) bool { return protocol < int(r) }

// The rules that protocol 2 has replaced.
const (
	KeysWrittenPerNode Rule = 2 // the canonical form describes a key again for each node that has it
)

// The rules that protocol 3 has replaced.
const (
	ActsOmitPolicies        Rule = 3 // a running act does not record which policies it has passed
	CredentialsLackAuthor   Rule = 3 // a password or a login certificate does not record who has set it
	LeadersReencodeCommands Rule = 3 // a leader may encode a forwarded command to other bytes than its sender
	NoFurtherActs           Rule = 3 // a command meets no policy for removing tokens, or for adding one to a slot
	RefusalsAsSentences     Rule = 3 // a refusal is recorded as its sentence, and not as a code; see Sentences
	RequestsOmitActs        Rule = 3 // a request for approval does not store the act that it is for
	SendRacesLogged         Rule = 3 // a package that is refused because another node was faster gets an audit entry
	VotesOutliveNodes       Rule = 3 // votes and requests still count after their node is removed
)

// The rules that protocol 4 has replaced.
const (
	AccessByList                    Rule = 4 // a fixed list says which commands widen access; see cluster/state/access_effects_legacy.go
	AdmissionOverwritesNode         Rule = 4 // a repeated admission replaces the record of a connected node
	ApproversMayCreateRequesters    Rule = 4 // an approver may gain another officer's account without meeting the policy
	CertificateDeletionsUnconfirmed Rule = 4 // the deletion of a key's certificates is followed without a confirmation
	ClientsLackVersion              Rule = 4 // a new client has no version
	ConsentOutlivesNodes            Rule = 4 // invitations, requests and shares stay after their node is removed or left behind
	EscrowUnverified                Rule = 4 // a copy is put into escrow without the act that has created and verified it
	NamesCountAsCopies              Rule = 4 // a key that matches only by its names counts as a copy
	RecoveryDropsPurpose            Rule = 4 // the package of a key from escrow does not have the key's purpose
	RemovedTokensForgotten          Rule = 4 // removed tokens and slots are not remembered, so keys have no origins
	SecondShareAllowed              Rule = 4 // a person can get a second share with the backup card of another
	SignerSlotUnchecked             Rule = 4 // an approver of a certificate needs no role for the slot of the CA key
	TakeoverNeedsRoles              Rule = 4 // taking over an account without roles meets no further policy
	TheftsCoverOnlyTokens           Rule = 4 // a theft exposes only the keys on the node's tokens, and such a token may come back at once
)

// The rules that protocol 5 has replaced.
const (
	ActsOmitKeyChanges         Rule = 5 // a running act does not record how it changes a key
	AddressesExclusive         Rule = 5 // a member cannot take the recorded address of another
	ApprovalsIgnoreClientKeys  Rule = 5 // an approval is not bound to the keys that a client gains
	ClientCertificatesUnmarked Rule = 5 // the order for a certificate does not say that a client has brought it
	ClientsCheckedLate         Rule = 5 // a new client is checked only after its approval
	CredentialsOutliveEvents   Rule = 5 // most credentials stay after the model.Events
	DestructionsAnonymous      Rule = 5 // an order to destroy a key does not say who gave it, and drops the key's certificate records at once
	KeptKeysUnmarked           Rule = 5 // a decision to keep keys is not noted for the tokens that are closed
	ListsLackReserve           Rule = 5 // programs can fill the lists of acts and of destroyed keys, and leave no room for people
	OnlyFollowedOrdersPruned   Rule = 5 // only the orders that follow deletions are ever forgotten
	OrdersOmitClient           Rule = 5 // the order for a certificate does not name its client and node
	PackagesEndDestructions    Rule = 5 // the package from a backup ends an order to destroy its key, and not the receipt
	PackagesOutliveNodes       Rule = 5 // a package still counts for a later node with the name of its receiver
	ReportsSetPurposes         Rule = 5 // each node's report sets the purpose of its copy, and may loosen it
	SecretKeysGiveNoAccess     Rule = 5 // a secret key does not count as access for a client
	VanishedKeysUnrecorded     Rule = 5 // a key that leaves its last token is not recorded
)

// The rules that protocol 6 has replaced.
const (
	BackupsEndWithNodes        Rule = 6 // the backups that a node has reported are forgotten with it
	ConfirmationsLast          Rule = 6 // a confirmation stays when its facts change
	EarlierBackupKeysForgotten Rule = 6 // a replaced recovery code or set of cards is not remembered
	EntriesLackScope           Rule = 6 // audit entries do not name their slots and keys
	FirstReportsMayBeCopies    Rule = 6 // a key in a token's first report counts as copied if a package was sent there
	RemovedMastersGiveNoAccess Rule = 6 // removing a master escrow key does not count as new access for clients
	KeptCodesNeedNoAdmission   Rule = 6 // a token stays admitted when its node begins to keep its code
	LateCommandsAlert          Rule = 6 // a command that crosses the removal of its node raises an alert
	LossesUnchecked            Rule = 6 // commands are not checked for the keys that they lose, only for too few custodians
	LostCertificatesUnrecorded Rule = 6 // a key that loses its last certificate is not recorded
	NoStandIns                 Rule = 6 // a lost node that is back fills another node's vacancy with its new token
	RollbacksUnrecorded        Rule = 6 // a backup that shows a rollback of the cluster is not recorded
	ShortCRLs                  Rule = 6 // a revocation list has at most 4,000 entries, and an import 3,000
	SlotApproversRemovable     Rule = 6 // an account can be removed although the policy of a slot needs it
	SlotsEndWithTokens         Rule = 6 // a slot ends with its last token, and a new token begins another slot with its label
	SpareCodesGiveNoAccess     Rule = 6 // creating a spare code does not count as new access
	WaitingTokensRecover       Rule = 6 // a token that waits for admission can recover a key from escrow
)

// The rules that protocol 7 has replaced.
const (
	ClientEntriesOmitKeys     Rule = 7 // the audit entries about a client do not name its keys
	CRLImportsForgotten       Rule = 7 // the record of a revocation list does not remember its last import, or holds that have ended
	ExportsOutliveEvents      Rule = 7 // the model.Events do not concern exports
	IdentitiesForgotten       Rule = 7 // the identity keys of removed nodes are not remembered
	LookalikesCountAsCopies   Rule = 7 // the copy on a token that may be the same one makes up for a copy that is being removed
	LostKeysUnlogged          Rule = 7 // keys that vanish from one token get no audit entry
	NameClaimsExpire          Rule = 7 // a person's act loses its claim to a key's names after some time
	NodeLossesUnchecked       Rule = 7 // the removal of a node is checked for losses only if its request has a loss ID
	PoliciesCheckedLate       Rule = 7 // an impossible policy is refused only after its approval
	ProtectionsLostInRestore  Rule = 7 // keys and tokens that come back after a restore do not regain their protection or custodians
	RefusedActsSpendApprovals Rule = 7 // an act that is refused does not return its approval
	RemovalsCoverAllCopies    Rule = 7 // the removal of a last copy also explains the loss of a copy that was out of reach
	RemovedTokensNotStolen    Rule = 7 // a theft does not cover removed tokens, or a node that a forced recovery has left behind
	SealOrdersUnrecorded      Rule = 7 // the orders to make keys non-extractable are not stored
)

// The rules that protocol 8 has replaced.
const (
	ApprovedCommandsUntracked Rule = 8 // a command that its last approval carries out withdraws no orders, and confirms no lost certificates
	DenialsUnlimited          Rule = 8 // each denied command gets an audit entry, however many there are
	HandoutsOutliveRights     Rule = 8 // what a person has handed out ends only with their account, and a request outlives its object and its policy
	TokensRequestNothing      Rule = 8 // an API token cannot ask for an account, a client or a period
	VotesOutliveResets        Rule = 8 // the approvals of an account count again after a reset of its password
)
