package fsm

import (
	"slices"
	"time"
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

	Partition Partition `json:"partition,omitzero"` // what it is for, and who uses it

	Vacant []Vacancy `json:"vacant,omitempty"` // tokens that were lost in a restore and are not replaced yet
	Former Former    `json:"former,omitzero"`  // tokens that have left it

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

	Waits bool `json:"waits,omitempty"` // no keys are copied to or from the token until it is admitted: see slots_guards.go

	// Adopted marks a token in generated mode that somebody has brought, until a security officer accepts it. It counts as one whose code
	// people have: they may have its SO PIN, or a session that is still open.
	Adopted bool `json:"adopted,omitempty"`

	Level    int  `json:"level,omitempty"`    // the security level, 1 to 3; 0 if none is set: see slots_levels.go
	Software bool `json:"software,omitempty"` // the node reports that the keys are files, so Level is 1

	NoDestroy bool `json:"no_destroy,omitempty"` // the node reports that the module cannot destroy keys
	NoSeal    bool `json:"no_seal,omitempty"`    // the node reports that the module does not enforce CKA_EXTRACTABLE

	From List[string] `json:"from,omitzero"` // IDs of the slots whose keys the token had when it was added: see keys_origins.go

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

func (w *Wrapping) validate() error {
	return check(checkText("domain", w.Domain, maxText), checkText("why it is in no domain", w.NoDomain, maxText),
		checkText("family", w.Family, maxText), checkText("wrapping key", w.WrappingKey, maxText), checkText("why it lacks that", w.NoWrappingKey, maxText),
		checkText("kinds not sent", w.NotSent, maxText), checkText("kinds not received", w.NotReceived, maxText),
		checkText("kinds not backed up", w.NotBackedUp, maxText),
		checkText("schemes to send", w.Sends, maxText), checkText("schemes to receive", w.Opens, maxText),
		checkText("types of ML-DSA keys", w.MLDSA, maxText), checkText("relay", w.Relay, maxText), checkText("key ring", w.KeyRing, maxText), checkBlob("receiver statement for RSA", w.ReceiverRSA, maxStatement))
}

func (f *CodeFacts) validate() error {
	return check(checkInstant("the last change of the code", f.CodeSince), checkInstant("the last activation", f.Opened),
		checkText("who activated", f.OpenedBy, maxText), checkText("who deactivated", f.ClosedBy, maxText))
}

// checkInstant is checkTime for an instant that may not have been.
func checkInstant(what string, t time.Time) error {
	if t.IsZero() {
		return nil
	}
	return checkTime(what, t)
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

// PutSeat gives the node where the actor works a token in a slot, or changes it. The first seat makes
// the slot.
type PutSeat struct {
	Slot string `json:"slot"`
	Seat Seat   `json:"seat"`           // Node, Since, By, Waits, Adopted, Level and OldCode are set by apply
	Sync string `json:"sync,omitempty"` // mode of the SyncPolicy of a slot that this makes; empty: ByHand

	Officer Officer `json:"officer,omitzero"` // of a token that was created for a domain

	Restrictions *Restrictions `json:"restrictions,omitempty"` // for a slot without other tokens
	WentBack     bool          `json:"went_back,omitempty"`    // the node's data is older than the last change of the mode
}

func (c *PutSeat) Kind() string { return "seat.put" }

func (c *PutSeat) rules() rules { // the result of an act; the token waits if that was not approved
	return scriptable(ofSlot(c.Slot), effects{access: addsNoAccess, loss: anyLoss})
}

func (c *PutSeat) describe() (string, string) {
	return "slot/" + c.Slot, "token " + c.Seat.Serial + " of " + c.Seat.Module + ", mode " + c.Seat.Mode
}

// Validate reports what the cluster would refuse in the command, whatever its state.
func (c *PutSeat) Validate() error { return c.validate() }

func (c *PutSeat) validate() error {
	seat := &c.Seat
	if len(c.Officer.Key) > 0 {
		if err := c.Officer.validate(); err != nil {
			return err
		}
	}
	return check(checkLabel(c.Slot), checkLine("module name", seat.Module, 64), checkLine("token serial", seat.Serial, maxSerial),
		checkOneOf("mode", seat.Mode, Generated, Manual, Shared), checkSeat(seat.State, seat.Reason, seat.Receiver),
		checkRange("shortest code", seat.MinCode, 0, maxCode), checkRange("longest code", seat.MaxCode, seat.MinCode, maxCode), seat.CodeFacts.validate(), seat.Wrapping.validate(), checkOrigins(seat.From),
		checkRange("generation", seat.Generation, 0, maxGeneration), checkRange("next generation", seat.Next, 0, maxGeneration),
		c.Restrictions.validate(c.Slot), checkOneOf("way in which keys travel", c.Sync, "", Automatic, OnApproval, ByHand))
}

func checkSeat(state SeatState, reason, receiver string) error {
	return check(checkOneOf("state", string(state), string(Active), string(Down), string(Broken)),
		checkText("reason", reason, maxText), checkBlob("receiver statement", receiver, maxStatement))
}

func (c *PutSeat) apply(s *State, m Meta) error {
	old, seated := s.Slots[c.Slot].Seats[m.Node]
	slot, seat, err := c.place(s, m)
	if err != nil {
		return err
	}
	seat.Adopted = s.adopted(c.Slot, seat, old, m)
	seat.Waits = (!seated || old.Serial != seat.Serial || old.Waits) && (s.mustWait(slot, seat, m) || s.wouldDisclose(c.Slot, seat))
	seat.Waits = seat.Waits || c.WentBack && seated && seat.Mode != old.Mode && !s.choosesMode(c.Slot, m.Node)
	if seat.Mode != Shared && old.Mode == Shared {
		slot.leaves(m.Node)
	}
	if s.keepOfficer(&slot, m.Node, c.Officer); seat.Waits {
		s.putSeat(slot, seat)
	} else {
		s.putAdmittedSeat(slot, seat)
	}
	return nil
}

// place returns the seat as it is to be, and its slot, which does not have it yet.
func (c *PutSeat) place(s *State, m Meta) (Slot, Seat, error) {
	seat := c.Seat
	seat.Node, seat.Since, seat.By, seat.Level, seat.Adopted = m.Node, m.Time, m.Actor.String(), 0, false
	slot, there := s.Slots[c.Slot]
	for _, label := range sorted(s.Slots) {
		if other, ok := s.Slots[label].Seats[m.Node]; ok && label != c.Slot && other.Serial == seat.Serial {
			return slot, seat, refuse("token-elsewhere", other.Serial, label)
		}
	}
	if !there && len(s.Slots) >= maxSlots {
		return slot, seat, refuse("slots-full", len(s.Slots))
	}
	old, seated := slot.Seats[m.Node]
	seat.OldCode = old.OldCode && old.Serial == seat.Serial && old.CodeSince.Equal(seat.CodeSince)
	if seated && old.State == seat.State {
		seat.Since = old.Since
	}
	if seated && old.Serial == seat.Serial {
		seat.Level, seat.From, seat.Adopted = old.Level, old.From, old.Adopted
		if len(slot.Seats) == 1 {
			s.restrict(&slot, c.Restrictions, m)
		}
		return slot, seat, nil
	}
	created, _ := s.creatingAct(c.Slot, m.Node)
	seat.From = ListOf(slices.Compact(slices.Sorted(slices.Values(append(seat.From.Items(), created.From.Items()...))))...)
	origins := s.withIDs(seat.From.Items())
	if !there {
		slot = s.newSlot(c.Slot, origins, m)
		if !slices.ContainsFunc(origins, func(o Slot) bool { return o.Label != c.Slot }) { // whose guards it would not inherit then
			s.restrict(&slot, c.Restrictions, m)
		}
		narrows := c.Sync == ByHand && slot.Sync.Mode != "" && slot.Created.Equal(m.Time) // the policy of an origin with another label
		free := !s.GuardsTravel() && len(slot.Policies) == 0
		if c.Sync != "" && c.Sync != slot.Sync.Mode && (narrows || free) { // else it begins by hand, and another way is asked for
			slot.Sync = SyncPolicy{Mode: c.Sync, Set: m.Time, By: m.Actor.String(), Version: s.Index}
		}
	}
	if seated { // what the other token held was not removed from this one
		if !s.replays(removedTokensForgotten) {
			slot = s.withSeatRetired(slot, m.Node, m)
		}
		s.dropInventory(c.Slot, m.Node)
	} else {
		s.resumeInventory(c.Slot, m.Node, seat.Serial)
	}
	s.inheritVacancy(&slot, &seat)
	s.restoreTokenHistory(&slot, &seat, origins, created)
	return slot, seat, nil
}

// putSeat stores seat in slot.
func (s *State) putSeat(slot Slot, seat Seat) {
	if seat.Software {
		seat.Level = LevelSoftware
	}
	slot.Seats = with(slot.Seats, seat.Node, seat)
	if len(slot.Custody) > 0 {
		s.forgetSplits(&slot)
	}
	s.Slots = with(s.Slots, slot.Label, slot)
}

// ReportSeat is a node's word on the state of its token in a slot.
type ReportSeat struct {
	Slot     string    `json:"slot"`
	State    SeatState `json:"state"`
	Reason   string    `json:"reason,omitempty"`
	Receiver string    `json:"receiver,omitempty"` // empty: as it was
	Next     int       `json:"next,omitempty"`     // generation of the shared code that the token may have by now
	CodeFacts
	Wrapping

	Software bool `json:"software,omitempty"` // its keys are files; false: as it was

	NoDestroy bool `json:"no_destroy,omitempty"` // its module cannot destroy keys; false: as it was
	NoSeal    bool `json:"no_seal,omitempty"`    // its module does not enforce CKA_EXTRACTABLE; false: as it was

	Manual bool `json:"manual,omitempty"` // CodeSince is that of a code which people have
}

func (c *ReportSeat) Kind() string               { return "seat.report" }
func (c *ReportSeat) rules() rules               { return report(naming(c.Slot)) }
func (c *ReportSeat) describe() (string, string) { return "slot/" + c.Slot, string(c.State) }

func (c *ReportSeat) validate() error {
	return check(checkLabel(c.Slot), checkSeat(c.State, c.Reason, c.Receiver), c.CodeFacts.validate(), c.Wrapping.validate(), checkRange("next generation", c.Next, 0, maxGeneration))
}

func (c *ReportSeat) apply(s *State, m Meta) error {
	slot, seat, err := s.seat(c.Slot, m.Node)
	if err != nil {
		return err
	}
	old := seat
	seat.State, seat.Reason, seat.CodeFacts, seat.Wrapping, seat.Next = c.State, c.Reason, c.CodeFacts, c.Wrapping, c.Next
	seat.Software, seat.NoDestroy = seat.Software || c.Software, seat.NoDestroy || c.NoDestroy
	seat.NoSeal = seat.NoSeal || c.NoSeal
	if !s.replays(keptCodesNeedNoAdmission) {
		if seat.Kept && !old.Kept && !s.choosesMode(c.Slot, m.Node) {
			seat.Waits = true
		}
	}
	if c.Manual && seat.Mode == Manual && c.CodeSince.Before(old.CodeSince) { // a snapshot may have brought a replaced code back
		seat.Waits = true
	}
	if c.Manual && seat.Mode == Manual && c.CodeSince.After(old.CodeSince) {
		if seat.OldCode = false; !old.OldCode { // else it has caught up
			slot.markOldCodes(m.Node)
		}
	}
	if c.Next > 0 {
		if _, ok := slot.Generation(c.Next); !ok { // before the token has a code that nobody could rebuild
			return refuse("generation-gone", c.Slot, c.Next)
		}
	}
	if c.Receiver != "" {
		seat.Receiver = c.Receiver
	}
	if seat == old {
		return nil
	}
	if seat.CodeRefused && !old.CodeRefused {
		s.record(m, Entry{Act: NoteCodeDiffers, Object: "slot/" + c.Slot, Result: Failed,
			Detail: "the token of node " + m.Node + " does not take the stored code: another program has changed it; it is not tried again"})
	}
	if seat.State != old.State {
		seat.Since = m.Time
		detail := string(old.State) + " to " + string(seat.State)
		if seat.Reason != "" {
			detail += ": " + seat.Reason
		}
		s.record(m, Entry{Act: c.Kind(), Object: "slot/" + c.Slot, Result: Done, Detail: detail})
	}
	s.putSeat(slot, seat)
	return nil
}

// markOldCodes marks the other manual tokens when a node has changed its code. The State cannot compare codes, so it follows the changes.
func (s *Slot) markOldCodes(changed string) {
	same := s.SameTokens()[changed]
	for node, seat := range s.Seats {
		if node != changed && seat.Mode == Manual && !seat.Kept && !slices.Contains(same, node) {
			seat.OldCode = true
			s.Seats = with(s.Seats, node, seat)
		}
	}
}

// SetRotation says after how many days nodes replace the generated codes of a slot.
type SetRotation struct {
	Slot string `json:"slot"`
	Days int    `json:"days"` // 0: never
}

func (c *SetRotation) Kind() string { return "slot.rotation" }

func (c *SetRotation) rules() rules {
	if c.Days > 0 { // nodes immediately replace older codes
		return scriptable(naming(c.Slot), effects{also: []string{slotRotate}})
	}
	return scriptable(naming(c.Slot), noEffects)
}

func (c *SetRotation) describe() (string, string) {
	if c.Days == 0 {
		return "slot/" + c.Slot, "never"
	}
	return "slot/" + c.Slot, "every " + plural(c.Days, "day")
}

func (c *SetRotation) validate() error {
	return check(checkLabel(c.Slot), checkRange("days between two changes of a code", c.Days, 0, maxRotation))
}

func (c *SetRotation) apply(s *State, m Meta) error {
	slot, err := s.slot(c.Slot)
	if err != nil {
		return err
	}
	slot.RotateEvery, slot.RotateSince = c.Days, m.Time
	s.Slots = with(s.Slots, c.Slot, slot)
	return nil
}

// dropInventory forgets what a node holds in a slot. A slot that nobody has listed has no entry: a snapshot has none of it, and
// the hash would be another one after a restart.
func (s *State) dropInventory(label, node string) {
	if held := without(s.Keys[label], node); len(held) > 0 {
		s.Keys = with(s.Keys, label, held)
	} else {
		s.Keys = without(s.Keys, label)
	}
	s.pruneAcceptances(label)
}
