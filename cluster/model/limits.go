package model

import "time"

// The general limits of the state machine, each with its reason. The counts are checked when a command is applied, so
// changing one of those needs a new Protocol; the others are checked before a command is proposed.
const (
	// MaxCommand bounds one log entry. Raft sends entries and heartbeats over the same connections, and
	// hashicorp/raft warns that entries above 512 KiB may delay heartbeats: 1 MiB leaves room for one
	// large package record and no more.
	MaxCommand = 1 << 20

	// MaxRecord bounds one line of a snapshot. An Inventory has several lists by fingerprint, each of up to 3 MB for MaxKeys.
	MaxRecord = 32 << 20

	// MaxSnapshot bounds a snapshot. 200 nodes that hold 5,000 keys in each of 4 slots fill about 1 GiB.
	MaxSnapshot = 4 << 30

	// MaxNodes is twice what the product is planned for (100). It also bounds the edges of trust, with the
	// removed ones: one for each pair of members, of 150 bytes.
	MaxNodes = 200

	// MaxInvites bounds one-time codes that have not expired, used or not. People hand them out one by one.
	MaxInvites = 100

	// MaxInviteLife: a code that nobody used within a day was forgotten.
	MaxInviteLife = 24 * time.Hour

	// MaxSlots is ten times what is planned for per node (20), with room for slots that differ by node.
	MaxSlots = 1000

	// MaxKeys bounds the keys of one slot on one node: four times what is planned for (5,000). Copying
	// the map of that many keys on a report takes about a millisecond.
	MaxKeys = 20_000

	// MaxTraits bounds the attributes of a key that have no field of their own. They have about 10 bytes, and 45 where
	// a key has all of them: each key on each node has some, and 200 nodes with 20,000 keys hold them in memory.
	MaxTraits = 64

	// maxStored bounds a digest that only tells whether something has changed.
	maxStored = 16

	// maxGone bounds the keys of one slot that are remembered as removed on one node: a whole slot as planned for.
	maxGone = 5000

	// MaxData bounds the public data objects of one slot on one node that are listed, and MaxDataName each of their names
	// there: applications keep a few, and a report of all must fit in MaxCommand.
	MaxData     = 500
	MaxDataName = 100

	// MaxDestroyed bounds the keys that are remembered as destroyed everywhere: two slots as planned for.
	MaxDestroyed = 10_000

	// MaxVanished bounds the keys that are remembered as vanished: all keys of a full slot.
	MaxVanished = MaxKeys

	// MaxAccepted bounds the keys that are accepted as staying where they are, likewise.
	MaxAccepted = 10_000

	// MaxReport bounds the keys in one ReportKeys: at the usual 330 bytes a key, two thirds of MaxCommand. What this program
	// sends has half as many at most, and no more than MaxReportSize bytes of keys with long names.
	MaxReport     = 2000
	MaxReportSize = MaxCommand / 2

	// MaxBeside bounds the certificates that are counted beside a key, and MaxLoose the incomplete objects of a token.
	MaxBeside = 1000
	MaxLoose  = 1 << 20

	// MaxPackages is how many packages are remembered; the oldest are forgotten first.
	MaxPackages = 2000

	// MaxPackageKeys bounds the keys of one package: a whole slot as planned for. As hexadecimal SHA-256
	// that is 335 kB of the command.
	MaxPackageKeys = 5000

	// MaxAccounts and MaxApps are far more than one team and one appliance have.
	MaxAccounts = 200
	MaxApps     = 500

	// MaxClients bounds the programs that have digests signed, and MaxClientKeys the keys that one of them names: with more, all
	// keys of a slot are meant. MaxClientYears is how long one lasts at most, and maxPerMinute more than a node can sign.
	MaxClients     = 500
	MaxClientKeys  = 50
	MaxClientYears = 5
	maxPerMinute   = 1_000_000

	// MaxOwnAPITokens bounds the API tokens of one account, and MaxAPITokens those of all: each request is compared with every one.
	// With MaxAPITokenSlots in each role, an account stays within 2 MiB.
	MaxOwnAPITokens  = 20
	MaxAPITokens     = 500
	MaxAPITokenSlots = 100

	// MaxAPITokenLife is a year, even a leap year. An expired token is kept for keepExpiredAPITokens, so that its user is told why it fails.
	MaxAPITokenLife      = 366 * 24 * time.Hour
	keepExpiredAPITokens = 30 * 24 * time.Hour

	// MaxSignedKeys bounds the audit entries of one hour, program and node.
	MaxSignedKeys = 20

	// MaxFullName bounds a person's name: a line in a table.
	MaxFullName = 100

	// MaxAfter bounds the applications that one waits for. Where more are named, one that comes last will do.
	MaxAfter = 20

	// MaxRunTook bounds the milliseconds that a restart is said to have taken: a day.
	MaxRunTook = 24 * 60 * 60 * 1000

	// MaxRunTries bounds how often a restart is said to be tried.
	MaxRunTries = 100

	// MaxApprovals bounds requests for approval, open and ended; the oldest that has ended is forgotten
	// first. MaxAsked bounds the open ones of one person, so that nobody fills the list for the others.
	MaxApprovals = 500
	MaxAsked     = 20

	// ApprovalLife: who has not approved within three days will not.
	ApprovalLife = 3 * 24 * time.Hour

	// MaxApprovalData bounds a command that waits for approval: an application with a thousand slots.
	MaxApprovalData = 64 << 10

	// MaxActKeys bounds the keys that an act on an HSM names.
	MaxActKeys = MaxPackageKeys

	// MaxApprovalAct bounds an act on an HSM that waits for approval: it names each of MaxPackageKeys keys, with a label of
	// usual length. Once the request has ended, no more than MaxApprovalData is kept.
	MaxApprovalAct = MaxCommand * 3 / 4

	// MaxVotes bounds the people who approved one act: more than any policy asks for.
	MaxVotes = 20

	// MaxReason bounds why somebody rejected a request; it becomes a part of a line.
	MaxReason = 300

	// MaxActs bounds acts that have begun and not ended. A node that crashed may leave some behind.
	MaxActs = 1000

	// MaxAudit is how many audit entries the cluster keeps at hand; when there are more, the oldest
	// tenth is forgotten (Seq goes on, so that the gap shows). Older entries belong in syslog or a file:
	// a trail that fills memory would stop the node some day.
	MaxAudit = 100_000

	// MaxCheckpoints is how many signatures under the audit trail are kept. They come every ten minutes, or
	// every 500 entries, from each node; at this number half of the older ones go. With 700 bytes each
	// they stay small beside the trail.
	MaxCheckpoints = 2000

	// MaxCheckpoint bounds one of them: a JWS with a P-521 signature and a payload of 300 bytes has 750.
	MaxCheckpoint = 2 << 10

	// MaxLabel is the size of CK_TOKEN_INFO.label (PKCS#11 v3.1, section 3.2).
	MaxLabel = 32

	// MaxTokenSerial is twice the size of CK_TOKEN_INFO.serialNumber, for modules that show more.
	MaxTokenSerial = 32

	// MaxCode is the largest length of an authentication code that a token may ask for.
	MaxCode = 1024

	// MaxRotation is ten years, in days: who wants a code to live longer wants no rotation.
	MaxRotation = 3650

	// maxRequestID bounds the id of a request; NewID makes 26 characters.
	maxRequestID = 64

	// MaxText bounds a line that people read: a reason, a detail, a version.
	MaxText = 500

	// MaxUnkept bounds the line that says what a token did not keep; with the numbers of a receipt it has to fit into one.
	MaxUnkept = 350

	// maxURL bounds an address or URL.
	maxURL = 500

	// MaxStatement bounds a signed statement (JWS) that the cluster carries without reading it. A
	// statement with a hybrid post-quantum key is about 5 kB; the proof of a large import is longer.
	MaxStatement = 64 << 10

	// MaxCertificate bounds a DER certificate. One with a P-521 key and signature has about 700 bytes.
	MaxCertificate = 8 << 10

	// MaxPast bounds the identity keys before the present one that the cluster knows of a node, and the owners
	// before the present one. With a new key each year it reaches back longer than certificates are good for.
	MaxPast = 16

	// MaxStolen bounds the stolen nodes that are remembered: as many as there can be nodes.
	MaxStolen = MaxNodes

	// MaxForced bounds how many times a node was forced to rule that are remembered, the newest. A cluster to which that
	// happens twice has other troubles.
	MaxForced = 16

	// MaxForceVotes bounds those who agree to it: a policy asks for ten at most, and the console for one more.
	MaxForceVotes = MaxNodes

	// MaxStolenKeys bounds the keys that are listed of one of them: 20 slots as planned for (5,000 keys each).
	MaxStolenKeys = 100_000

	// MaxStolenSerials bounds the tokens of it that are barred: with 32 bytes each they stay one line of a snapshot.
	MaxStolenSerials = 1000

	// LeaseTime is how long one person can change the settings of the cluster without saying that they still do:
	// enough to look something up, and short for others to wait when it is forgotten.
	LeaseTime = 5 * time.Minute

	// maxClockLimit is in seconds: beyond five minutes packages are refused anyway.
	maxClockLimit = 5 * 60

	// maxSessionIdle is in minutes: a session lasts a working day at most.
	maxSessionIdle = 8 * 60

	// maxPackageLife is in hours, 90 days: the keys that packages are sealed to are replaced each year.
	maxPackageLife = 90 * 24

	// maxNotice bounds what stands above the form to log in, in bytes.
	maxNotice = 500

	// MaxFactors bounds the passkeys and the certificates of an account, each: more than the devices of one
	// person.
	MaxFactors = 10

	// MaxCredential bounds the id of a passkey (WebAuthn level 3, section 4: credential id).
	MaxCredential = 1023

	// maxClientData bounds what a browser and a device add to a signature by a passkey.
	maxClientData = 2048

	// MaxPublicKey bounds a COSE_Key: one with RSA 4096 has about 530 bytes.
	MaxPublicKey = 1024

	// MaxFactorName bounds what people call a passkey or a certificate.
	MaxFactorName = 64

	// MaxIssuer bounds the name of an issuer in DER: its parts have at most 64 characters each (RFC 5280,
	// appendix A), and some have twenty.
	MaxIssuer = 2 << 10

	// Sizes of the salt and the sealed secret of one-time passwords: a secret of 20 bytes, the nonce and the
	// tag make 48.
	MinSalt, maxSalt     = 16, 64
	minSealed, MaxSealed = 32, 128

	// MaxLock bounds how long a node can lock an account: its clock may be wrong.
	MaxLock = 24 * time.Hour

	// MaxHash bounds an encoded password hash; argon2id with default sizes has about 100 bytes.
	MaxHash = 256

	// MaxHolders bounds the custodians of one slot. A share is sealed to each, at 2.4 kB in a record of
	// the snapshot; more people than that do not meet after a power cut.
	MaxHolders = 20

	// MaxSplits bounds the generations of a slot's shared code that are remembered. There are as many as
	// tokens that differ: a node that was away keeps the old code until its custodians come again.
	MaxSplits = 8

	// MaxGeneration bounds how often a shared code is changed.
	MaxGeneration = 1_000_000

	// MaxSealedShare bounds a share as HPKE seals it: a key encapsulation of 1,665 bytes and 82 more.
	MaxSealedShare = 4 << 10

	// MaxCustodianKey bounds the public half of a custodian's key: 1,665 bytes.
	MaxCustodianKey = 4 << 10

	// MaxSealedKey bounds a custodian's private half, sealed and in text; it has about 150 bytes.
	MaxSealedKey = 512

	// MaxKeyID is the hexadecimal form of a 256 byte CKA_ID; modules in use make 4 to 64 bytes.
	MaxKeyID = 512

	// MaxKeyLabel bounds CKA_LABEL, which PKCS#11 does not bound.
	MaxKeyLabel = 255

	// MaxKeyType bounds what people call the type of a key: "EC P-384".
	MaxKeyType = 64
)

// Limits of what is remembered of removed tokens. Nothing is dropped to make room: that would be a way to lose guards.
// New slots and tokens are refused instead.
const (
	MaxRemoved       = 1000
	MaxRemovedTokens = 1000
	MaxRemovedKeys   = 5 * MaxKeys
)

// A Capacity says how full one of the state's bounded lists is.
type Capacity struct {
	Refusal string // the code with which a command is refused when the list is full; empty if no command is refused
	Slot    string // set if each slot has such a list
	Name    string // what it lists, in the plural
	Used    int
	Limit   int
	WayOut  string // how to make room
}

// NearlyFull reports whether four fifths are used. Programs are refused only later: see state.WithoutReserve.
func (c Capacity) NearlyFull() bool { return c.Used*5 >= c.Limit*4 }
