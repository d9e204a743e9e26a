package model

import (
	"fmt"
	"strings"
	"time"
)

// Each node stores on its disk what clients have done with keys, and delivers it to the audit log in order, exactly once. A client with
// Client.Record gets an entry for each use. The uses of other clients are counted.

// The acts of the audit entries about the use of keys.
const (
	ActUse      = "signing.use"    // one use
	ActCounts   = "signing.report" // a number of uses without a record
	ActCountGap = "signing.gap"    // a node has crashed, and may have lost counts
	ActUseLimit = "signing.limit"  // a node refuses recorded uses for the rest of the day
)

const (
	// The limits for each node and day in UTC. A node needs 18 days at its limit to displace all other entries from the State.
	MaxClientRecords = 1000 // of one client
	MaxNodeRecords   = 5000 // of all clients

	// MaxUseItems keeps a ReportUses within MaxCommand: the largest item has MaxSignedKeys labels, which JSON may escape.
	MaxUseItems = 25
)

// Further values of KeyUse.Operation, beside those of commands.ReportSigned.Operation.
const (
	Signatures  = "signature"
	Decryptions = "decryption"
)

// A KeyUse is the record of one operation with a key. It has no digest of a plaintext or of a secret result.
type KeyUse struct {
	Time      time.Time `json:"time"` // by the clock of its node
	Client    string    `json:"client"`
	Slot      string    `json:"slot"`
	Key       string    `json:"key"`   // fingerprint
	Label     string    `json:"label"` // as it was then
	Operation string    `json:"operation"`
	Mechanism string    `json:"mechanism"`

	Digest string `json:"digest,omitempty"` // the digest that the client has had signed, in hexadecimal
	Input  string `json:"input,omitempty"`  // or else the SHA-256 of the input
	Result string `json:"result,omitempty"` // the SHA-256 of the result

	BadCiphertext bool `json:"bad_ciphertext,omitempty"` // the client has only learned that its input does not decrypt

	Reason string `json:"reason,omitempty" since:"8"` // for which the client's period was opened
}

func (u *KeyUse) Validate() error {
	return Check(
		CheckTime("the time of the use", u.Time),
		CheckName("name of the client", u.Client),
		CheckLabel(u.Slot),
		CheckFingerprint(u.Key),
		CheckText("key label", u.Label, MaxKeyLabel),
		CheckLine("mechanism", u.Mechanism, MaxKeyType),
		CheckOneOf("operation", u.Operation, Signatures, Decryptions, Encryptions, MACs, Agreements, Wrappings, Unwrappings),
		CheckText("reason", u.Reason, MaxReason),
		Optional(u.Digest, CheckToken("digest", u.Digest)),
		Optional(u.Input, CheckHash("hash of the input", u.Input)),
		Optional(u.Result, CheckHash("hash of the result", u.Result)),
	)
}

// Detail is hashed, and UseTime reads it, so its form is part of the protocol.
func (u *KeyUse) Detail() string {
	text := fmt.Sprintf("%s at %s with key %s by %s", u.Operation, u.Time.UTC().Format(time.RFC3339), u.Label, u.Mechanism)
	if u.Digest != "" {
		text += "; digest " + u.Digest
	}
	if u.Input != "" {
		text += "; input SHA-256 " + u.Input
	}
	if u.Result != "" {
		text += "; result SHA-256 " + u.Result
	}
	if u.BadCiphertext {
		text += "; it does not decrypt"
	}
	if u.Reason != "" {
		text += "; reason: " + u.Reason
	}
	return text
}

// UseTime returns when the key of a recorded use was used, and Entry.Time for other entries. Without a majority, a record reaches the log later.
func UseTime(e Entry) time.Time {
	if e.Act != ActUse {
		return e.Time
	}

	_, rest, _ := strings.Cut(e.Detail, " at ")
	stamp, _, _ := strings.Cut(rest, " ")
	used, err := time.Parse(time.RFC3339, stamp)
	if err != nil { // a view has withheld the detail
		return e.Time
	}
	return used
}

// A UseLimit says that a node has reached MaxClientRecords or MaxNodeRecords.
type UseLimit struct {
	Client string    `json:"client,omitempty"` // empty for MaxNodeRecords
	Until  time.Time `json:"until"`
}

// RecordWords mark a client with Client.Record in the entry that adds or changes it.
const RecordWords = ", with a record of each use"

// ClientRecords reports whether an entry adds or changes a client, and whether that client then has a record of each use.
func ClientRecords(e Entry) (records, sets bool) {
	sets = (e.Act == ActSigningAdd || e.Act == ActSigningChange) && e.Result == Done
	return sets && strings.Contains(e.Detail, RecordWords), sets
}
