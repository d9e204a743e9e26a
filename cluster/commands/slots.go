package commands

import (
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
)

const (
	ActSlotForget  = "slot.forget"
	ActSlotIsolate = "slot.isolate"
)

// PutSeat gives the node where the actor works a token in a slot, or changes it. The first seat makes
// the slot.
type PutSeat struct {
	Slot string     `json:"slot"`
	Seat model.Seat `json:"seat"`           // Node, Since, By, Waits, Adopted, Level and OldCode are set by apply
	Sync string     `json:"sync,omitempty"` // mode of the SyncPolicy of a slot that this makes; empty: ByHand

	Officer model.Officer `json:"officer,omitzero"` // of a token that was created for a domain

	Restrictions *model.Restrictions `json:"restrictions,omitempty"` // for a slot without other tokens
	WentBack     bool                `json:"went_back,omitempty"`    // the node's data is older than the last change of the mode
}

func (c *PutSeat) Kind() string { return "seat.put" }

func (c *PutSeat) Describe() (string, string) {
	return "slot/" + c.Slot, "token " + c.Seat.Serial + " of " + c.Seat.Module + ", mode " + c.Seat.Mode
}

func (c *PutSeat) Validate() error {
	seat := &c.Seat
	if len(c.Officer.Key) > 0 {
		if err := c.Officer.Validate(); err != nil {
			return err
		}
	}
	return model.Check(
		model.CheckLabel(c.Slot),
		model.CheckLine("module name", seat.Module, 64),
		model.CheckLine("token serial", seat.Serial, model.MaxTokenSerial),
		model.CheckOneOf("mode", seat.Mode, model.Generated, model.Manual, model.Shared),
		checkSeat(seat.State, seat.Reason, seat.Receiver),
		model.CheckRange("shortest code", seat.MinCode, 0, model.MaxCode),
		model.CheckRange("longest code", seat.MaxCode, seat.MinCode, model.MaxCode),
		seat.CodeFacts.Validate(),
		seat.Wrapping.Validate(),
		checkOrigins(seat.From),
		model.CheckRange("generation", seat.Generation, 0, model.MaxGeneration),
		model.CheckRange("next generation", seat.Next, 0, model.MaxGeneration),
		checkRestrictions(c.Restrictions, c.Slot),
		model.CheckOneOf("way in which keys travel", c.Sync, "", model.Automatic, model.OnApproval, model.ByHand),
	)
}

func checkSeat(state model.SeatState, reason, receiver string) error {
	return model.Check(
		model.CheckOneOf("state", string(state), string(model.Active), string(model.Down), string(model.Broken)),
		model.CheckText("reason", reason, model.MaxText),
		model.CheckBlob("receiver statement", receiver, model.MaxStatement),
	)
}

func checkOrigins(ids model.List[string]) error {
	return model.Check(
		model.CheckEach(ids.Items(), func(id string) error { return model.CheckLine("ID of a slot", id, model.MaxText) }),
		model.CheckRange("number of slots that keys come from", len(ids.Items()), 0, model.MaxSlots+model.MaxRemoved),
	)
}

func checkRestrictions(r *model.Restrictions, label string) error {
	if r == nil {
		return nil
	}
	return model.Check(
		model.CheckRange("number of policies", len(r.Policies), 0, len(model.SlotActs)),
		model.CheckEach(r.Policies, func(p model.Policy) error {
			return (&SetPolicy{Slot: label, Act: p.Act, Needs: p.Needs, Role: p.Role}).Validate()
		}),
	)
}

// ReportSeat is a node's word on the state of its token in a slot.
type ReportSeat struct {
	Slot     string          `json:"slot"`
	State    model.SeatState `json:"state"`
	Reason   string          `json:"reason,omitempty"`
	Receiver string          `json:"receiver,omitempty"` // empty: as it was
	Next     int             `json:"next,omitempty"`     // generation of the shared code that the token may have by now
	model.CodeFacts
	model.Wrapping

	Software bool `json:"software,omitempty"` // its keys are files; false: as it was

	NoDestroy bool `json:"no_destroy,omitempty"` // its module cannot destroy keys; false: as it was
	NoSeal    bool `json:"no_seal,omitempty"`    // its module does not enforce CKA_EXTRACTABLE; false: as it was

	Manual bool `json:"manual,omitempty"` // CodeSince is that of a code which people have
}

func (c *ReportSeat) Kind() string               { return "seat.report" }
func (c *ReportSeat) Describe() (string, string) { return "slot/" + c.Slot, string(c.State) }

func (c *ReportSeat) Validate() error {
	return model.Check(
		model.CheckLabel(c.Slot),
		checkSeat(c.State, c.Reason, c.Receiver),
		c.CodeFacts.Validate(),
		c.Wrapping.Validate(),
		model.CheckRange("next generation", c.Next, 0, model.MaxGeneration),
	)
}

// SetRotation says after how many days nodes replace the generated codes of a slot.
type SetRotation struct {
	Slot string `json:"slot"`
	Days int    `json:"days"` // 0: never
}

func (c *SetRotation) Kind() string { return "slot.rotation" }

func (c *SetRotation) Describe() (string, string) {
	if c.Days == 0 {
		return "slot/" + c.Slot, "never"
	}
	return "slot/" + c.Slot, "every " + model.Plural(c.Days, "day")
}

func (c *SetRotation) Validate() error {
	return model.Check(model.CheckLabel(c.Slot), model.CheckRange("days between two changes of a code", c.Days, 0, model.MaxRotation))
}

// AdmitSeat admits a waiting token to its slot.
type AdmitSeat struct {
	Slot   string `json:"slot"`
	Node   string `json:"node"`
	Serial string `json:"serial"` // of the token that its author saw
}

func (c *AdmitSeat) Kind() string { return model.ActSeatAdmit }

func (c *AdmitSeat) Describe() (string, string) {
	return "slot/" + c.Slot, "node/" + c.Node + ", token " + c.Serial
}

func (c *AdmitSeat) Validate() error {
	return model.Check(model.CheckLabel(c.Slot), model.CheckName("node name", c.Node), model.CheckLine("token serial", c.Serial, model.MaxTokenSerial))
}

// SetLevel sets the security level of a node's token.
type SetLevel struct {
	Slot   string `json:"slot"`
	Node   string `json:"node"`
	Serial string `json:"serial"` // of the token that its author saw
	Level  int    `json:"level"`  // 0: not set
}

func (c *SetLevel) Kind() string { return model.ActSeatLevel }

func (c *SetLevel) Describe() (string, string) {
	return "slot/" + c.Slot, "node/" + c.Node + ", token " + c.Serial + ": " + formatLevel(c.Level)
}

func (c *SetLevel) Validate() error {
	return model.Check(
		model.CheckLabel(c.Slot),
		model.CheckName("node name", c.Node),
		model.CheckLine("token serial", c.Serial, model.MaxTokenSerial),
		model.CheckRange("security level", c.Level, 0, model.LevelHighest),
	)
}

func formatLevel(level int) string {
	return [...]string{"none", "level 1", "level 2", "level 3"}[level]
}

// LeaveSlot is a node's report that a slot was removed from it. The token is left unchanged, and may still have its keys.
type LeaveSlot struct {
	Slot   string `json:"slot"`
	Serial string `json:"serial"` // of the token that it had
}

func (c *LeaveSlot) Kind() string               { return "seat.leave" }
func (c *LeaveSlot) Describe() (string, string) { return "slot/" + c.Slot, "" }

func (c *LeaveSlot) Validate() error {
	return model.Check(model.CheckLabel(c.Slot), model.CheckLine("token serial", c.Serial, model.MaxTokenSerial))
}

// RemoveSeat takes the token of a node out of a slot. The token itself stays as it is, and its guards are remembered:
// see model.RemovedParts.
type RemoveSeat struct {
	Slot   string `json:"slot"`
	Node   string `json:"node"`
	GiveUp bool   `json:"give_up,omitempty"` // also where the token has a code that custodians share: its keys are lost
}

func (c *RemoveSeat) Kind() string { return model.ActSeatRemove }

func (c *RemoveSeat) Describe() (string, string) {
	return "slot/" + c.Slot, strings.TrimSuffix("node/"+c.Node+": "+givenUp(c.GiveUp), ": ")
}

func (c *RemoveSeat) Validate() error {
	return model.Check(model.CheckLabel(c.Slot), model.CheckName("node name", c.Node))
}

// ForgetSlot drops what is remembered of the removed slots and tokens with a label. If such a token comes back, it is like any other.
type ForgetSlot struct {
	Slot string `json:"slot"`
}

func (c *ForgetSlot) Kind() string    { return ActSlotForget }
func (c *ForgetSlot) Validate() error { return model.CheckLabel(c.Slot) }

func (c *ForgetSlot) Describe() (string, string) {
	return "slot/" + c.Slot, "the guards of its removed tokens"
}
