package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"strings"
	"time"
)

// Each node stores on its disk what clients have done with keys, and delivers it to the audit log in order, exactly once. A client with
// SigningClient.Record gets an entry for each use. The uses of other clients are counted.

// The acts of the audit entries about the use of keys.
const (
	ActUse      = "signing.use"    // one use
	ActCounts   = "signing.report" // a number of uses without a record
	ActCountGap = "signing.gap"    // a node has crashed, and may have lost counts
	ActUseLimit = "signing.limit"  // a node refuses recorded uses for the rest of the day
)

// RelatedSignature begins the Scope.Related of a recorded signature. Its SHA-256 follows.
const RelatedSignature = "signature/"

// The limits for each node and day in UTC. A node needs 18 days at its limit to displace all other entries from the State.
const (
	MaxClientRecords = 1000 // of one client
	MaxNodeRecords   = 5000 // of all clients
)

// MaxUseItems keeps a ReportUses within MaxCommand: the largest item has MaxSignedKeys labels, which JSON may escape.
const MaxUseItems = 25

// Further values of KeyUse.Operation, beside those of ReportSigned.Operation.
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
}

func (u *KeyUse) validate() error {
	return check(checkTime("the time of the use", u.Time), checkName("name of the client", u.Client), checkLabel(u.Slot), checkFingerprint(u.Key),
		checkText("key label", u.Label, maxKeyLabel), checkLine("mechanism", u.Mechanism, maxKeyType),
		checkOneOf("operation", u.Operation, Signatures, Decryptions, Encryptions, MACs, Agreements, Wrappings, Unwrappings),
		optional(u.Digest, checkToken("digest", u.Digest)), optional(u.Input, checkHash("hash of the input", u.Input)),
		optional(u.Result, checkHash("hash of the result", u.Result)))
}

// detail is hashed, and UseTime reads it, so its form is part of the protocol.
func (u *KeyUse) detail() string {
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

func (u *KeyUse) apply(s *State, m Meta) {
	scope := NewScope(s.existing([]string{u.Slot}), u.Key)
	if u.Operation == Signatures {
		scope.Related = RelatedSignature + u.Result
	}

	result := Done
	if u.BadCiphertext {
		result = Failed
	}

	m.Actor = Actor{Kind: ByClient, Name: u.Client}
	s.record(m, Entry{Act: ActUse, Object: "signing-client/" + u.Client, Result: result, Detail: u.detail(), Scope: scope})

	if c, there := s.SigningClients[u.Client]; there && u.Operation == Signatures {
		c.Signed = with(c.Signed, m.Node, Signed{Count: c.Signed[m.Node].Count + 1, Last: m.Time})
		s.SigningClients = with(s.SigningClients, c.Name, c)
	}
}

// A UseLimit says that a node has reached MaxClientRecords or MaxNodeRecords.
type UseLimit struct {
	Client string    `json:"client,omitempty"` // empty for MaxNodeRecords
	Until  time.Time `json:"until"`
}

func (l *UseLimit) apply(s *State, m Meta) {
	object := "node/" + m.Node
	who := "all clients with a record"
	if l.Client != "" {
		object = "signing-client/" + l.Client
		who = "the client"
	}

	s.record(m, Entry{Act: ActUseLimit, Object: object, Result: Refused, Alert: AlertDenied,
		Detail: fmt.Sprintf("the daily limit of recorded uses is reached: %s refuses %s until %s", m.Node, who, l.Until.UTC().Format(time.RFC3339))})
}

// A UseItem is one thing that a node has to deliver. Exactly one field is set besides ID.
type UseItem struct {
	ID     string        `json:"id"` // NewID
	Use    *KeyUse       `json:"use,omitempty"`
	Counts *ReportSigned `json:"counts,omitempty"`
	Limit  *UseLimit     `json:"limit,omitempty"`
	Gap    time.Time     `json:"gap,omitzero"` // when the node last stored its counts before a crash
}

func (i UseItem) validate() error {
	var parts []error
	if i.Use != nil {
		parts = append(parts, i.Use.validate())
	}
	if i.Counts != nil {
		parts = append(parts, i.Counts.validate())
	}
	if i.Limit != nil {
		parts = append(parts, optional(i.Limit.Client, checkName("name of the client", i.Limit.Client)))
	}
	if !i.Gap.IsZero() {
		parts = append(parts, nil)
	}

	if len(parts) != 1 {
		return Errorf(Invalid, "an item has a use, counts, a limit or a gap: one of them")
	}
	return cmp.Or(checkToken("item id", i.ID), parts[0])
}

// ReportUses delivers a node's next items. It applies only if After is the last item that the cluster has from that node, so a node can
// repeat it after a crash or a lost answer. The IDs are random, because a disk that returns to a snapshot would use numbers again.
type ReportUses struct {
	After string    `json:"after,omitempty"` // see State.Delivered
	Items []UseItem `json:"items"`
}

func (c *ReportUses) Kind() string               { return ActUse }
func (c *ReportUses) rules() rules               { return report(noScope) }
func (c *ReportUses) describe() (string, string) { return "signing-clients", "" }

func (c *ReportUses) validate() error {
	return check(checkRange("the number of items", len(c.Items), 1, MaxUseItems), checkEach(c.Items, UseItem.validate),
		optional(c.After, checkToken("item id", c.After)))
}

// apply also records the uses of a client that was revoked in the meantime.
func (c *ReportUses) apply(s *State, m Meta) error {
	if c.After != s.Delivered[m.Node] {
		return refuse("uses-delivered", m.Node)
	}

	for _, item := range c.Items {
		switch {
		case item.Use != nil:
			item.Use.apply(s, m)
		case item.Limit != nil:
			item.Limit.apply(s, m)
		case item.Counts != nil:
			if err := item.Counts.apply(s, m); err != nil {
				return err
			}
		default:
			s.record(m, Entry{Act: ActCountGap, Object: "node/" + m.Node, Result: Failed,
				Detail: "the node stopped unexpectedly, and last stored its counts at " + item.Gap.UTC().Format(time.RFC3339) +
					": later uses of keys may be missing from them"})
		}
		s.Delivered = with(s.Delivered, m.Node, item.ID)
	}

	if len(s.Delivered) > 2*maxNodes { // until then, a removed node that joins again repeats nothing
		s.Delivered = maps.Clone(s.Delivered)
		maps.DeleteFunc(s.Delivered, func(node, _ string) bool { return s.Nodes[node].Name == "" })
	}
	return nil
}

const recordWords = ", with a record of each use"

// describeRecord continues the audit entry that adds or changes a client.
func describeRecord(record bool) string {
	if record {
		return recordWords
	}
	return ""
}

// ClientRecords reports whether an entry adds or changes a client, and whether that client then has a record of each use.
func ClientRecords(e Entry) (records, sets bool) {
	sets = (e.Act == signingAdd || e.Act == signingChange) && e.Result == Done
	return sets && strings.Contains(e.Detail, recordWords), sets
}

// LosesUses reports whether records of uses may have been lost with the event of an entry, because a node had not delivered them, or the
// cluster has returned to a backup. recording says whether an earlier entry shows a client with a record. A restore or a forced recovery
// counts without that, because it may also have lost the entry that switched the record on.
func LosesUses(e Entry, recording bool) bool {
	return e.Result == Done && (e.Act == actRestored || e.Act == new(ForceRule).Kind() || (recording && e.Act == "node.remove"))
}
