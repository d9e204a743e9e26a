package model

// Acts of notes: what happens on one node and changes nothing that is replicated. The set is closed, so
// that the names in the trail stay few enough to filter and to alert on.
const (
	NoteLogin        = "session.begin"     // a person logged in
	NoteLogout       = "session.end"       // a session ended: by its person, by another, by time
	NoteLoginRefused = "session.refused"   // a wrong password, code or key
	NoteLocked       = "account.locked"    // too many wrong attempts
	NoteShareEntered = "share.entered"     // a custodian gave their part of a code
	NoteShareRefused = "share.refused"     // a wrong passphrase, or a part that does not fit
	NoteShareExpired = "share.expired"     // too few parts came in time
	NoteCodeDiffers  = "slot.code-differs" // another program changed the code of a token
	NoteAuditDiffers = "audit.differs"     // the trail is not the one that this node signed
	NoteSyslogGap    = "syslog.gap"        // entries were forgotten before the sink took them

	NotePackageRefused = "package.refused" // brought, looked at, or to be imported
	NoteStays          = "cluster.stay"    // a node that was left behind goes on with its generation of the cluster
	NoteVoteMoved      = "node.vote-moved" // a node loses its vote: it was away for long, or is being removed
	NoteForged         = "node.forged"     // the log has a command in a node's name that it did not send

	NoteForwarded = "session.forward" // a person who is logged in on another node sent a form to this one
	NoteDenied    = "access.denied"   // a request was refused for lack of permission; since protocol 8
)

// The acts in which somebody can enter a wrong secret that no act records.
const (
	NoteWrongToOpen     = "backup.open"
	NoteWrongToDrill    = "backup.drill"
	NoteWrongToConfirm  = ActRecoveryCode
	NoteWrongCard       = "card.refused"
	NoteWrongEnrollment = "signing.enroll"
)

// The notes about what people give to the restore of a cluster.
const (
	NoteRestoreFile = "restore.add-file"
	NoteRestoreCode = "restore.unlock" // the node keeps a recovery code in memory
	NoteRestoreStop = "restore.stop"
)
