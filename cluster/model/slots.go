package model

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/internal/cow"
)

// A Slot is a named place for keys, with a token in the HSM of each node that takes part.
type Slot struct {
	Label       string          `json:"label"`
	Created     time.Time       `json:"created"`
	Seats       map[string]Seat `json:"seats"`                  // its tokens, by node
	RotateEvery int             `json:"rotate_every,omitempty"` // days after which nodes replace generated codes; 0: never
	RotateSince time.Time       `json:"rotate_since,omitzero"`  // when that was set
	Custody     []Split         `json:"custody,omitempty"`      // the codes that custodians share, the newest generation last
	Sync        SyncPolicy      `json:"sync"`                   // how keys get to the nodes that lack them

	Settings SlotSettings `json:"partition,omitzero"` // what it is for, and who uses it

	Vacant  []Vacancy    `json:"vacant,omitempty"` // tokens that were lost in a restore and are not replaced yet
	Removed RemovedParts `json:"former,omitzero"`  // tokens that have left it

	Isolated bool              `json:"isolated,omitempty"` // only security officers, auditors and accounts whose role names it see it
	Policies map[string]Policy `json:"policies,omitempty"` // its own, by action; they add to those of the cluster

	Domain   Domain             `json:"domain,omitzero"`    // its key domain: see domains.go
	Officers map[string]Officer `json:"officers,omitempty"` // by node: sealed SO PINs; left out of lists

	WrappingKeys []WrappingKey `json:"wrapping_keys,omitempty"` // those that it has had, the latest last

	DeliveryEnded time.Time `json:"delivery_ended,omitzero" since:"8"` // when an application last ceased to get its codes; it may know older ones
}

// A Seat is the token that one node has in a slot.
type Seat struct {
	Node     string    `json:"node"`
	Module   string    `json:"module"` // name of the PKCS#11 module on that node
	Serial   string    `json:"serial"` // the serial number of the token, which identifies it; slot numbers are never used
	Mode     string    `json:"mode"`   // who has the code: the node (Generated), people (Manual) or custodians (Shared)
	State    SeatState `json:"state"`
	Reason   string    `json:"reason,omitempty"`   // why it is in this state, for people
	Since    time.Time `json:"since"`              // when the state began
	By       string    `json:"by"`                 // who last changed it
	Receiver string    `json:"receiver,omitempty"` // the signed statement (JWS) of the keys that receive packages
	MinCode  int       `json:"min_code"`           // the minimum length of the token's code
	MaxCode  int       `json:"max_code"`           // the maximum length of the token's code
	CodeFacts
	Wrapping

	Generation int `json:"generation,omitempty"` // the generation of the shared code that the token has
	Next       int `json:"next,omitempty"`       // the generation that it is getting, or may have got before the node stopped

	Waits bool `json:"waits,omitempty"` // no keys are copied to or from the token until it is admitted: see cluster/state/slots_guards.go

	// Adopted marks a token in generated mode that somebody has brought, until a security officer accepts it. It counts as one whose code
	// people have: they may have its SO PIN, or a session that is still open.
	Adopted bool `json:"adopted,omitempty"`

	Level    int  `json:"level,omitempty"`    // the security level, 1 to 3; 0 if none is set: see slots_levels.go
	Software bool `json:"software,omitempty"` // the node reports that the keys are files, so Level is 1

	Consent Consent `json:"consent,omitempty" since:"8"` // of a software token: whether it gets keys from HSMs without a security level

	// KnownTo names the applications that have got the present code, and no longer get it. "*" stands for one whose name was not recorded.
	KnownTo List[string] `json:"known_to,omitzero" since:"8"`

	NoDestroy bool `json:"no_destroy,omitempty"` // the node reports that the module cannot destroy keys
	NoSeal    bool `json:"no_seal,omitempty"`    // the node reports that the module does not enforce CKA_EXTRACTABLE

	From List[string] `json:"from,omitzero"` // IDs of the slots whose keys the token had when it was added: see cluster/state/keys_origins.go

	OldCode bool `json:"old_code,omitempty"` // the manual code was changed on another node, and not here since
}

// CodeFacts is what a node tells of the authentication code of a seat: never the code, only what has
// become of it. Instants are by the clock of that node.
type CodeFacts struct {
	CodeSince   time.Time `json:"code_since,omitzero"`    // when the code was last changed through Keyferry; zero if never
	CodeRefused bool      `json:"code_refused,omitempty"` // the token refuses the stored code, which is not tried again
	Opened      time.Time `json:"opened,omitzero"`        // when the slot was last activated
	OpenedBy    string    `json:"opened_by,omitempty"`    // who last activated it
	ClosedBy    string    `json:"closed_by,omitempty"`    // who has deactivated the slot; empty if it is open, or closed for another reason
	Kept        bool      `json:"kept,omitempty"`         // stored mode: the node has stored the code that people know, and activates the slot with it
	NoToken     bool      `json:"no_token,omitempty"`     // the slot is closed, and the HSM did not show its token at the last attempt
}

// Wrapping is how a token exchanges keys with others, where that is not by ECDH alone.
type Wrapping struct {
	Sends       string `json:"sends,omitempty"`        // schemes by which it wraps keys for others, separated by spaces; ECDH if empty
	Opens       string `json:"opens,omitempty"`        // schemes by which it unwraps keys from others; ECDH if empty
	ReceiverRSA string `json:"receiver_rsa,omitempty"` // a second statement of receiving keys, for senders that wrap keys with RSA

	MLDSA string `json:"ml_dsa,omitempty"` // types of ML-DSA keys that it has received in its self-test, separated by spaces

	Relay string `json:"relay,omitempty"` // where it needs the admin token for backups: "software" if that is, "refused" if it cannot help

	KeyRing string `json:"key_ring,omitempty"` // of a token in a cloud service: nodes with the same one see the same keys

	Domain   string `json:"domain,omitempty"`    // the check value of the key domain that it has proved to be in
	NoDomain string `json:"no_domain,omitempty"` // or why that has failed

	Family        string `json:"family,omitempty"`          // of devices that can share a wrapping key of their owner
	WrappingKey   string `json:"wrapping_key,omitempty"`    // the ID of the slot's wrapping key, if it has proved to have that
	NoWrappingKey string `json:"no_wrapping_key,omitempty"` // or why that has failed

	NotSent        string `json:"not_sent,omitempty"`        // kinds of keys that it has not exported in its self-test, separated by commas
	NotReceived    string `json:"not_received,omitempty"`    // those that it has not imported
	NotBackedUp    string `json:"not_backed_up,omitempty"`   // those that it has not wrapped and opened again
	NoCertificates bool   `json:"no_certificates,omitempty"` // it has stored no certificate, so its node keeps them
}

func (w *Wrapping) Validate() error {
	return Check(
		CheckText("domain", w.Domain, MaxText),
		CheckText("why it is in no domain", w.NoDomain, MaxText),
		CheckText("family", w.Family, MaxText),
		CheckText("wrapping key", w.WrappingKey, MaxText),
		CheckText("why it lacks that", w.NoWrappingKey, MaxText),
		CheckText("kinds not sent", w.NotSent, MaxText),
		CheckText("kinds not received", w.NotReceived, MaxText),
		CheckText("kinds not backed up", w.NotBackedUp, MaxText),
		CheckText("schemes to send", w.Sends, MaxText),
		CheckText("schemes to receive", w.Opens, MaxText),
		CheckText("types of ML-DSA keys", w.MLDSA, MaxText),
		CheckText("relay", w.Relay, MaxText),
		CheckText("key ring", w.KeyRing, MaxText),
		CheckBlob("receiver statement for RSA", w.ReceiverRSA, MaxStatement),
	)
}

func (f *CodeFacts) Validate() error {
	return Check(
		CheckInstant("the last change of the code", f.CodeSince),
		CheckInstant("the last activation", f.Opened),
		CheckText("who activated", f.OpenedBy, MaxText),
		CheckText("who deactivated", f.ClosedBy, MaxText),
	)
}

// Authentication modes.
const (
	Generated = "generated" // the node made the code and keeps it
	Manual    = "manual"    // people keep the code
	Shared    = "shared"    // manual, m of n: the code exists only as shares of custodians
)

// SeatState is whether applications can use the token.
type SeatState string

// States of a seat.
const (
	Active SeatState = "active"
	Down   SeatState = "down"   // waits to be activated
	Broken SeatState = "failed" // does not work; the reason says why
)

// MarkOldCodes marks the other manual tokens when a node has changed its code. The State cannot compare codes, so it follows the changes.
func (s *Slot) MarkOldCodes(changed string) {
	same := s.SameTokens()[changed]
	for node, seat := range s.Seats {
		if node != changed && seat.Mode == Manual && !seat.Kept && !slices.Contains(same, node) {
			seat.OldCode = true
			s.Seats = cow.With(s.Seats, node, seat)
		}
	}
}

// Takes reports whether keys of the slot are copied to and from a node.
func (s Slot) Takes(node string) bool { return s.Sync.Takes(node) && !s.Seats[node].Waits }

// Outside returns the message that explains how to admit the waiting token of a node.
func Outside(slot, node string) string {
	return Refuse("outside", node, slot).Message
}

// HasSharedCode reports whether a token has the code of custodians who were set for it.
func (s Slot) HasSharedCode(seat Seat) bool {
	p, split := s.Generation(seat.Generation)
	return seat.Mode == Shared && split && slices.Contains(p.Nodes, seat.Node)
}

// IsDeactivated reports whether a person has deactivated a slot on some node.
func (s Slot) IsDeactivated() bool {
	for _, seat := range s.Seats {
		if seat.ClosedBy != "" {
			return true
		}
	}
	return false
}

// IsClosedEverywhere reports whether a person has deactivated a slot, and no admitted token of it is active.
func (s Slot) IsClosedEverywhere() bool {
	for _, seat := range s.Seats {
		if seat.State == Active && !seat.Waits {
			return false
		}
	}
	return s.IsDeactivated()
}
