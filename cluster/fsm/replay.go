package fsm

// The log stores commands, and apply computes the hashed audit entries from them. So a rule that a release has replaced is part of the
// stored data: an entry must meet the rule of its time whenever it is replayed. This file lists the rules from before MinProtocol.
// They never change, and no new command meets them, except those that complete an upgrade: see CheckProtocol.

// An earlierRule is a rule that has been replaced. Its value is the first protocol without it.
type earlierRule int

// noEarlierRule applies in no protocol.
const noEarlierRule earlierRule = 0

// appliesIn reports whether r is a rule of a protocol.
func (r earlierRule) appliesIn(protocol int) bool { return protocol < int(r) }

// replays reports whether r applies to the next log entry.
func (s *State) replays(r earlierRule) bool { return r.appliesIn(s.Protocol()) }

// KeepsCommandBytes reports whether the next log entry has its command in the bytes that its sender wrote.
func (s *State) KeepsCommandBytes() bool { return !s.replays(leadersReencodeCommands) }

// The rules that protocol 2 has replaced.
const (
	keysWrittenPerNode earlierRule = 2 // the canonical form describes a key again for each node that has it
)

// The rules that protocol 3 has replaced.
const (
	actsOmitPolicies        earlierRule = 3 // a running act does not record which policies it has passed
	credentialsLackAuthor   earlierRule = 3 // a password or a login certificate does not record who has set it
	leadersReencodeCommands earlierRule = 3 // a leader may encode a forwarded command to other bytes than its sender
	noFurtherActs           earlierRule = 3 // a command meets no policy for removing tokens, or for adding one to a slot
	refusalsAsSentences     earlierRule = 3 // a refusal is recorded as its sentence, and not as a code; see refusals_legacy.go
	requestsOmitActs        earlierRule = 3 // a request for approval does not store the act that it is for
	sendRacesLogged         earlierRule = 3 // a package that is refused because another node was faster gets an audit entry
	votesOutliveNodes       earlierRule = 3 // votes and requests still count after their node is removed
)

// The rules that protocol 4 has replaced.
const (
	accessByList                    earlierRule = 4 // a fixed list says which commands widen access; see access_effects_legacy.go
	admissionOverwritesNode         earlierRule = 4 // a repeated admission replaces the record of a connected node
	approversMayCreateRequesters    earlierRule = 4 // an approver may gain another officer's account without meeting the policy
	certificateDeletionsUnconfirmed earlierRule = 4 // the deletion of a key's certificates is followed without a confirmation
	clientsLackVersion              earlierRule = 4 // a new client has no version
	consentOutlivesNodes            earlierRule = 4 // invitations, requests and shares stay after their node is removed or left behind
	escrowUnverified                earlierRule = 4 // a copy is put into escrow without the act that has created and verified it
	namesCountAsCopies              earlierRule = 4 // a key that matches only by its names counts as a copy
	recoveryDropsPurpose            earlierRule = 4 // the package of a key from escrow does not have the key's purpose
	removedTokensForgotten          earlierRule = 4 // removed tokens and slots are not remembered, so keys have no origins
	secondShareAllowed              earlierRule = 4 // a person can get a second share with the backup card of another
	signerSlotUnchecked             earlierRule = 4 // an approver of a certificate needs no role for the slot of the CA key
	takeoverNeedsRoles              earlierRule = 4 // taking over an account without roles meets no further policy
	theftsCoverOnlyTokens           earlierRule = 4 // a theft exposes only the keys on the node's tokens, and such a token may come back at once
)

// The rules that protocol 5 has replaced.
const (
	actsOmitKeyChanges         earlierRule = 5 // a running act does not record how it changes a key
	addressesExclusive         earlierRule = 5 // a member cannot take the recorded address of another
	approvalsIgnoreClientKeys  earlierRule = 5 // an approval is not bound to the keys that a client gains
	clientCertificatesUnmarked earlierRule = 5 // the order for a certificate does not say that a client has brought it
	clientsCheckedLate         earlierRule = 5 // a new client is checked only after its approval
	credentialsOutliveEvents   earlierRule = 5 // most credentials stay after the events in credentials.go
	destructionsAnonymous      earlierRule = 5 // an order to destroy a key does not say who gave it, and drops the key's certificate records at once
	keptKeysUnmarked           earlierRule = 5 // a decision to keep keys is not noted for the tokens that are closed
	listsLackReserve           earlierRule = 5 // programs can fill the lists of acts and of destroyed keys, and leave no room for people
	onlyFollowedOrdersPruned   earlierRule = 5 // only the orders that follow deletions are ever forgotten
	ordersOmitClient           earlierRule = 5 // the order for a certificate does not name its client and node
	packagesEndDestructions    earlierRule = 5 // the package from a backup ends an order to destroy its key, and not the receipt
	packagesOutliveNodes       earlierRule = 5 // a package still counts for a later node with the name of its receiver
	reportsSetPurposes         earlierRule = 5 // each node's report sets the purpose of its copy, and may loosen it
	secretKeysGiveNoAccess     earlierRule = 5 // a secret key does not count as access for a client
	vanishedKeysUnrecorded     earlierRule = 5 // a key that leaves its last token is not recorded
)

// The rules that protocol 6 has replaced.
const (
	backupsEndWithNodes        earlierRule = 6 // the backups that a node has reported are forgotten with it
	confirmationsLast          earlierRule = 6 // a confirmation stays when its facts change
	earlierBackupKeysForgotten earlierRule = 6 // a replaced recovery code or set of cards is not remembered
	entriesLackScope           earlierRule = 6 // audit entries do not name their slots and keys
	firstReportsMayBeCopies    earlierRule = 6 // a key in a token's first report counts as copied if a package was sent there
	formerMastersGiveNoAccess  earlierRule = 6 // removing a master escrow key does not count as new access for clients
	keptCodesNeedNoAdmission   earlierRule = 6 // a token stays admitted when its node begins to keep its code
	lateCommandsAlert          earlierRule = 6 // a command that crosses the removal of its node raises an alert
	lossesUnchecked            earlierRule = 6 // commands are not checked for the keys that they lose, only for too few custodians
	lostCertificatesUnrecorded earlierRule = 6 // a key that loses its last certificate is not recorded
	noStandIns                 earlierRule = 6 // a lost node that is back fills another node's vacancy with its new token
	rollbacksUnrecorded        earlierRule = 6 // a backup that shows a rollback of the cluster is not recorded
	shortCRLs                  earlierRule = 6 // a revocation list has at most 4,000 entries, and an import 3,000
	slotApproversRemovable     earlierRule = 6 // an account can be removed although the policy of a slot needs it
	slotsEndWithTokens         earlierRule = 6 // a slot ends with its last token, and a new token begins another slot with its label
	spareCodesGiveNoAccess     earlierRule = 6 // creating a spare code does not count as new access
	waitingTokensRecover       earlierRule = 6 // a token that waits for admission can recover a key from escrow
)

// The rules that protocol 7 has replaced.
const (
	clientEntriesOmitKeys     earlierRule = 7 // the audit entries about a client do not name its keys
	crlImportsForgotten       earlierRule = 7 // the record of a revocation list does not remember its last import, or holds that have ended
	exportsOutliveEvents      earlierRule = 7 // the events in credentials.go do not concern exports
	formerTokensNotStolen     earlierRule = 7 // a theft does not cover removed tokens, or a node that a forced recovery has left behind
	identitiesForgotten       earlierRule = 7 // the identity keys of removed nodes are not remembered
	lookalikesCountAsCopies   earlierRule = 7 // the copy on a token that may be the same one makes up for a copy that is being removed
	lostKeysUnlogged          earlierRule = 7 // keys that vanish from one token get no audit entry
	nameClaimsExpire          earlierRule = 7 // a person's act loses its claim to a key's names after some time
	nodeLossesUnchecked       earlierRule = 7 // the removal of a node is checked for losses only if its request has a loss ID
	policiesCheckedLate       earlierRule = 7 // an impossible policy is refused only after its approval
	protectionsLostInRestore  earlierRule = 7 // keys and tokens that come back after a restore do not regain their protection or custodians
	refusedActsSpendApprovals earlierRule = 7 // an act that is refused does not return its approval
	removalsCoverAllCopies    earlierRule = 7 // the removal of a last copy also explains the loss of a copy that was out of reach
	sealOrdersUnrecorded      earlierRule = 7 // the orders to make keys non-extractable are not stored
)
