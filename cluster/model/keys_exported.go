package model

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
)

// An Exported records that a recipient has a key, or may have it.
type Exported struct {
	Key         string    `json:"key"`                   // fingerprint
	Label       string    `json:"label"`                 // of the key at that time
	Slot        string    `json:"slot"`                  // from which it was exported, or into which it was restored; empty if that is hidden
	Recipient   string    `json:"recipient"`             // the name that the security officer has given the other system
	Fingerprint string    `json:"recipient_fingerprint"` // the SHA-256 of the recipient's public key
	Time        time.Time `json:"time"`                  // of the first success, or else of the first attempt or the opening
	By          string    `json:"by,omitempty"`
	Result      string    `json:"result"` // "done", "started" if none is known to have succeeded, or "unknown" if records were lost while it was open
}

// ExportUnknown is the result of an export that was open when the cluster lost a part of its history.
const ExportUnknown = "unknown"

// ExportResults are the results of a record, from the least to the most certain.
var ExportResults = []string{ExportUnknown, Started, Done}

// Outweighs reports whether e is more certain than another record of the same key and recipient, which may be zero.
func (e Exported) Outweighs(other Exported) bool {
	return slices.Index(ExportResults, e.Result) > slices.Index(ExportResults, other.Result)
}

func (e Exported) Name() string { return ExportedName(e.Key, e.Fingerprint) }

func ExportedName(key, recipient string) string { return key + " " + recipient }

func (e Exported) Validate() error {
	return Check(
		CheckFingerprint(e.Key),
		CheckBlob("key label", e.Label, MaxKeyLabel),
		CheckLabel(e.Slot),
		CheckRecipientName(e.Recipient),
		CheckHash("fingerprint of the recipient", e.Fingerprint),
		CheckInstant("time of the export", e.Time),
		CheckText("exporter", e.By, MaxText),
		CheckOneOf("result of the export", e.Result, ExportResults...),
	)
}

// In returns the record for a slot that gets the key from a backup. A record of another slot says nothing about that one, which may
// have been isolated.
func (e Exported) In(slot string) Exported {
	if e.Slot != slot {
		e.Slot = slot
		e.Label = ""
		e.By = ""
	}
	return e
}

func (e Exported) Grant() access.Grant {
	return access.Grant{Way: access.Exported, Name: e.Recipient, Slot: e.Slot, Recipient: e.Fingerprint, Unconfirmed: e.Result != Done}
}
