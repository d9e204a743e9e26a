package commands

import (
	"slices"
	"strconv"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// The acts of audit entries that follow from other commands.
const (
	ActClientClosedByEvent = "signing.suspend"  // an event has closed a client
	ActCodeEnded           = "signing.end-code" // an enrollment code has ended with its author's right
	ActVanished            = "key.vanished"     // the last copy of a key is gone
	ActRestored            = "cluster.restore"  // the cluster was restored from a backup
)

// TrailActs lists what apply can write as the act of an audit entry by itself: the kinds of commands, of which the quiet ones stand there
// when they are denied, the end of what takes several, a theft, and those of notes. Acts on an HSM are named by BeginAct.
func TrailActs() []string {
	acts := slices.DeleteFunc(cow.SortedKeys(Kinds), func(kind string) bool { return kind == model.ActKindBeginAct }) // it stands under the act's name
	acts = append(acts, ActOwnerReplaced, ActStolen, model.ActDeleted, model.ActPostponed, ActVanished, model.ActLoss, ActRestored, ActClientClosedByEvent)
	acts = append(acts, model.ActOrderRefused, model.NoteWrongCard, model.ActCountGap, model.ActUseLimit, ActCodeEnded, ActImportKeyEnd)
	return slices.Concat(acts, noteActs, HSMNotes, []string{model.ActKeysGone, model.ActKeysBack, model.ActKeysGivenUp})
}

// AuditObject returns the object that the audit log names for cmd, and whether it records cmd when that succeeds.
func AuditObject(cmd Command) (object string, recorded bool) {
	object, _ = cmd.Describe()
	return object, !Kinds[cmd.Kind()].Quiet
}

// SignAudit is a node's signature under the trail. It carries the statement unread: whoever relies on it
// verifies it. What counts here is that it agrees with the trail.
type SignAudit struct {
	Seq       uint64 `json:"seq"`
	Hash      string `json:"hash"`
	Signer    string `json:"signer"` // CertificateHash of the identity that signed
	Statement string `json:"statement"`
}

func (c *SignAudit) Kind() string { return "audit.sign" }

func (c *SignAudit) Describe() (string, string) {
	return "entry/" + strconv.FormatUint(c.Seq, 10), ""
}

func (c *SignAudit) Validate() error {
	if c.Statement == "" || len(c.Statement) > model.MaxCheckpoint {
		return model.Errorf(model.Invalid, "the signature under the audit trail has %d bytes; 1 to %d are allowed", len(c.Statement), model.MaxCheckpoint)
	}
	return model.Check(
		model.CheckHash("hash", c.Hash),
		model.CheckHash("hash of the identity certificate", c.Signer),
		model.CheckBlob("signature", c.Statement, model.MaxCheckpoint),
	)
}

// HSMNotes are the notes about what happens to an HSM without an order.
var HSMNotes = []string{
	model.NoteTokenErased, model.NoteTokenGone, model.NoteTokenError, model.NoteTokenLocked, model.NoteTokenRefuses,
	model.NoteTokenFinalTry, model.NoteModuleFailed, model.NoteTokenWorks, model.NoteModuleWorks,
}

// wrongSecretActs can be noted only as refused.
var wrongSecretActs = []string{model.NoteWrongToOpen, model.NoteWrongToDrill, model.NoteWrongToConfirm, model.NoteWrongCard, model.NoteWrongEnrollment}

// noteActs are the notes about all else that happens on a node.
var noteActs = []string{
	model.NoteLogin, model.NoteLogout, model.NoteLoginRefused, model.NoteLocked,
	model.NoteShareEntered, model.NoteShareRefused, model.NoteShareExpired,
	model.NoteCodeDiffers, model.NoteAuditDiffers, model.NoteSyslogGap, model.NotePackageRefused,
	model.NoteStays, model.NoteVoteMoved, model.NoteForged, model.NoteForwarded, model.NoteDenied,
	model.NoteRestoreFile, model.NoteRestoreCode, model.NoteRestoreStop,
}

// RecordNote writes an entry about something that happened on the reporting node and that no other
// command tells of. The node vouches for who did it, as it does for the people logged in on it: so a note
// can be made after an account is gone, and about a person who could not log in. It cannot name another
// node. Object and Detail are read by everybody who may view: no secret, and no name that was typed and is
// not that of an account, since people type passwords into the wrong field.
type RecordNote struct {
	Actor  model.Actor `json:"actor"` // whom the entry names
	Act    string      `json:"act"`   // one of noteActs, HSMNotes or wrongSecretActs
	Object string      `json:"object"`
	Result string      `json:"result"` // Done, Refused or Failed
	Detail string      `json:"detail,omitempty"`
}

func (c *RecordNote) Kind() string               { return "note" }
func (c *RecordNote) Describe() (string, string) { return c.Object, c.Detail }

func (c *RecordNote) Validate() error {
	if !slices.Contains(noteActs, c.Act) && !slices.Contains(HSMNotes, c.Act) && (!slices.Contains(wrongSecretActs, c.Act) || c.Result != model.Refused) {
		return model.Errorf(model.Invalid, "there is no note %q", model.Clip(c.Act))
	}
	return model.Check(
		c.Actor.Validate(),
		model.CheckOneOf("result", c.Result, model.Done, model.Refused, model.Failed),
		model.CheckLine("object", c.Object, model.MaxText),
		model.CheckText("detail", c.Detail, model.MaxText),
	)
}
