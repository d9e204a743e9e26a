package model

import (
	"slices"
	"time"
)

// An Entry is one record of the audit log. Entries are written only when commands are applied.
type Entry struct {
	Seq    uint64    `json:"seq"` // the sequence number, from 1 without gaps; a log that begins later was shortened
	Time   time.Time `json:"time"`
	Node   string    `json:"node"` // the node on which the actor acted
	Actor  Actor     `json:"actor"`
	Act    string    `json:"act"`              // the kind of action, such as "slot.activate"
	Object string    `json:"object"`           // what it is about, such as "slot/payments" or "node/node2"
	Result string    `json:"result"`           // Started, Done, Refused or Failed
	Detail string    `json:"detail,omitempty"` // for people; with a Reason, what that means
	ActID  string    `json:"act_id,omitempty"` // the same in the entries for the start and the end of an action
	Alert  string    `json:"alert,omitempty"`  // the kind of security alert, such as AlertDenied or AlertLockout; empty if it is none
	Reason string    `json:"reason,omitempty"` // a code for why it was refused; see Sentence
	Values string    `json:"values,omitempty"` // the values that the message for Reason mentions
	Scope
	Hash string `json:"hash"` // the hash of this entry and the one before; see cluster/fsm/AUDIT.md
}

// Alerts: what breaks a rule, or shows that somebody tried.
const (
	AlertDenied       = "denied"          // somebody did what they may not
	AlertLockout      = "lockout"         // too many wrong attempts to log in
	AlertCodeDiffers  = "code-differs"    // another program changed a code
	AlertTrail        = "trail-differs"   // a node's trail is not the one that it signed
	AlertGap          = "gap"             // entries are gone that should have been sent on
	AlertSelfApproval = "self-approval"   // somebody tried to approve what they had asked for
	AlertMisuse       = "approval-misuse" // an approval was used for something else, or twice
	AlertForged       = "forged"          // a node is named for what it did not send
	AlertLoss         = "keys-lost"       // a token has lost most of its keys at once
	AlertEscrow       = "escrow-failed"   // a copy in escrow does not open, or is not what it is listed as
)

// Results of an act.
const (
	Started = "started"
	Done    = "done"
	Refused = "refused" // not permitted, or not possible; nothing was changed
	Failed  = "failed"  // tried, and did not work
)

// Word fills in the Detail that is not replicated.
func (e *Entry) Word() {
	if e.Reason != "" {
		e.Detail = Sentence(e.Reason, e.Values)
	}
}

// Act is an act on an HSM that is under way. It replicates nothing by itself, so the audit trail needs
// to know of it before it begins.
type Act struct {
	ID      string    `json:"id"`
	Node    string    `json:"node"`
	Actor   Actor     `json:"actor"`
	Act     string    `json:"act"`
	Object  string    `json:"object"`
	Started time.Time `json:"started"`

	Passed List[string] `json:"passed,omitzero"` // acts whose policies others have approved it under

	Recovers string `json:"recovers,omitempty"` // fingerprint of the key that it takes from escrow

	From     List[string] `json:"from,omitzero"`      // IDs of the slots whose token or keys it brings
	Reclaims bool         `json:"reclaims,omitempty"` // see commands.BeginAct
	Token    string       `json:"token,omitempty"`    // likewise

	Master  string `json:"master,omitempty"`  // fingerprint of the master escrow key for which it may still list a copy
	Escrows string `json:"escrows,omitempty"` // fingerprint of that key; empty: the one that it creates

	Claims List[string] `json:"claims,omitzero"` // see commands.BeginAct

	Changes KeyChange `json:"changes,omitzero"`
	Domain  bool      `json:"domain,omitempty"` // see commands.BeginAct

	Scope Scope `json:"scope,omitzero"` // of its first audit entry, for the last

	Exports string `json:"exports,omitempty"` // the name of its record in State.Exported
}

// An ActKey names a key to those who approve an act on it.
type ActKey struct {
	Fingerprint string `json:"fp"`
	Label       string `json:"label"`
	ID          string `json:"id,omitempty"` // in hexadecimal; only of a key from a backup
}

// A Scope names what an audit entry is about, so that no program has to read its detail.
type Scope struct {
	Scoped  bool         `json:"scoped,omitempty"`  // whether the next fields are filled in; false in entries from before protocol 6
	Slots   List[string] `json:"slots,omitzero"`    // the labels of its slots
	Keys    List[string] `json:"keys,omitzero"`     // the fingerprints of its first 16 keys; one that signs for another is last
	Related string       `json:"related,omitempty"` // a second object: "package/ID", or "certificate/SUBJECT" of another key
}

// The beginnings of Scope.Related.
const (
	RelatedPackage     = "package/"
	RelatedCertificate = "certificate/"
	RelatedSignature   = "signature/" // of a recorded signature; its SHA-256 follows
)

// Every node has MaxAudit entries in memory, and each must fit a syslog message.
const (
	MaxEntryKeys = 16
	MaxRelated   = 200
)

// NewScope returns a Scope without empty and repeated names.
func NewScope(slots []string, keys ...string) Scope { return Scope{}.With(slots, keys...) }

// With returns the Scope with further slots and keys, as far as its limits allow.
func (sc Scope) With(slots []string, keys ...string) Scope {
	sc.Slots, sc.Keys = extended(sc.Slots, slots, MaxSlots+MaxRemoved), extended(sc.Keys, keys, MaxEntryKeys)
	return sc
}

// extended returns l with the items of more that are new and not empty, up to limit items in all.
func extended(l List[string], more []string, limit int) List[string] {
	items := l.Items()
	for _, item := range more {
		if item != "" && len(items) < limit && !slices.Contains(items, item) {
			items = append(items, item)
		}
	}
	return ListOf(items...)
}

func (sc Scope) Validate() error {
	return Check(CheckEach(sc.Slots.Items(), CheckLabel), CheckEach(sc.Keys.Items(), CheckFingerprint), CheckText("related object", sc.Related, MaxText))
}
