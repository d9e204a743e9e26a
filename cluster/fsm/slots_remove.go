package fsm

import (
	"slices"
	"strings"
)

// This file has the two commands that remove a slot from a node. Neither changes the token. slots_former_tokens.go has what the slot
// remembers about the token afterwards.
//
//   - LeaveSlot is the node's own report, sent once it has left the slot in an act named seatRemove. Permissions, policies and the loss of keys
//     are checked when that act begins: see BeginAct.rules.
//   - RemoveSeat names the node and needs no act. Permissions and policies are checked for the command itself.

// seatRemove is the act of removing a slot from a node. RemoveSeat has the same name, so one policy covers both.
const seatRemove = "seat.remove"

// LeaveSlot is a node's report that a slot was removed from it. The token is left unchanged, and may still have its keys.
type LeaveSlot struct {
	Slot   string `json:"slot"`
	Serial string `json:"serial"` // of the token that it had
}

func (c *LeaveSlot) Kind() string               { return "seat.leave" }
func (c *LeaveSlot) rules() rules               { return report(naming(c.Slot)) }
func (c *LeaveSlot) describe() (string, string) { return "slot/" + c.Slot, "" }
func (c *LeaveSlot) validate() error {
	return check(checkLabel(c.Slot), checkLine("token serial", c.Serial, maxSerial))
}

func (c *LeaveSlot) apply(s *State, m Meta) error {
	_, seat, err := s.seat(c.Slot, m.Node)
	if err != nil {
		return err
	}
	if seat.Serial != c.Serial {
		return refuse("token-left", m.Node, c.Slot)
	}

	held := s.Keys[c.Slot][m.Node].withoutWiped()
	for _, fp := range sorted(held.Gone) {
		held.cancelDeletion(fp)
	}

	s.removeSeat(c.Slot, m.Node, s.Protocol(), m)

	// Remember what was removed from the token, in case the node returns with it: see resumeInventory.
	if _, remains := s.Slots[c.Slot]; remains && len(held.Gone)+len(held.DataGone)+len(held.Keyless.Gone) > 0 {
		left := Inventory{Gone: held.Gone, DataGone: held.DataGone, Keyless: Objects{Gone: held.Keyless.Gone}, Left: seat.Serial}
		s.Keys = with(s.Keys, c.Slot, with(s.Keys[c.Slot], m.Node, left))
	}

	s.cancelPendingWork(c.Slot, m)
	return nil
}

// RemoveSeat takes the token of a node out of a slot. The token itself stays as it is, and its guards are remembered:
// see slots_former_tokens.go.
type RemoveSeat struct {
	Slot   string `json:"slot"`
	Node   string `json:"node"`
	GiveUp bool   `json:"give_up,omitempty"` // also where the token has a code that custodians share: its keys are lost
}

func (c *RemoveSeat) Kind() string { return seatRemove }

func (c *RemoveSeat) rules() rules {
	return scriptable(ofSlot(c.Slot).on(c.Node), effects{removes: seats{slot: c.Slot, node: c.Node}, loss: lossRules{onlyFinal: true}})
}

func (c *RemoveSeat) describe() (string, string) {
	return "slot/" + c.Slot, strings.TrimSuffix("node/"+c.Node+": "+givenUp(c.GiveUp), ": ")
}

func (c *RemoveSeat) validate() error {
	return check(checkLabel(c.Slot), checkName("node name", c.Node))
}

func (c *RemoveSeat) apply(s *State, m Meta) error {
	if _, _, err := s.seat(c.Slot, c.Node); err != nil {
		return err
	}
	if err := s.keepsShared(c.Slot, c.Node, c.GiveUp); err != nil {
		return err
	}
	s.removeSeat(c.Slot, c.Node, s.Protocol(), m)
	return nil
}

// removeSeat drops the token of a node from a slot, if it has one, and the node's inventory. With its last token, the slot leaves
// State.Slots. protocol is the cluster's protocol before the command.
func (s *State) removeSeat(label, node string, protocol int, m Meta) {
	slot := s.Slots[label]
	if _, ok := slot.Seats[node]; !ok {
		if _, left := s.Keys[label][node]; left {
			s.dropInventory(label, node)
		}
		return
	}
	if slot = s.withSeatRetired(slot, node, m); len(slot.Seats) == 0 {
		s.recordRemovedSlot(slot, protocol)
		s.Slots, s.Keys = without(s.Slots, label), without(s.Keys, label)
		// The roles for the label stay as long as the removed slot is remembered: see slots_lasting.go.
		ends := slotsEndWithTokens.appliesIn(protocol)
		if ends || s.Labeled(label).Label == "" {
			s.releaseLabel(label, m)
		}
		s.pruneAcceptances(label)
		s.forgetSigning(func(c SigningClient) bool { return c.Slot == label }) // another slot may get its name
		return
	}
	if len(slot.Custody) > 0 {
		slot.leaves(node)
		s.forgetSplits(&slot)
	}
	s.Slots = with(s.Slots, label, slot)
	s.dropInventory(label, node)
}

// cancelPendingWork ends the packages and destruction orders that wait for the token of a node that has left a slot. A key that
// appears there later is still destroyed.
func (s *State) cancelPendingWork(slot string, m Meta) {
	for _, id := range sorted(s.Packages) {
		p := s.Packages[id]
		_, received := p.Receipts[m.Node]
		_, refused := p.Refusals[m.Node]
		if p.Slot != slot || received || refused || !m.Time.Before(p.Expires) || !slices.Contains(p.Receivers, m.Node) {
			continue
		}
		p.Refusals = with(p.Refusals, m.Node, Refusal{Node: m.Node, Time: m.Time, Reason: "slot " + slot + " was removed from node " + m.Node})
		s.Packages = with(s.Packages, id, p)
	}

	for _, name := range sorted(s.Destroyed) {
		d := s.Destroyed[name]
		if n, asked := d.Nodes[m.Node]; asked && d.Slot == slot && n.Time.IsZero() {
			d.Nodes = without(d.Nodes, m.Node)
			s.Destroyed = with(s.Destroyed, name, d)
		}
	}
}

// resumeInventory handles a node that returns to a slot. If its token is the same, keys that were removed from it are not sent again.
func (s *State) resumeInventory(slot, node, serial string) {
	held, left := s.Keys[slot][node]
	switch {
	case !left:
	case held.Left == serial:
		held.Left = ""
		s.Keys = with(s.Keys, slot, with(s.Keys[slot], node, held))
	default:
		s.dropInventory(slot, node)
	}
}
