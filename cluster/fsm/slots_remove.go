package fsm

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// This file has the two commands that remove a slot from a node. Neither changes the token. slots_former_tokens.go has what the slot
// remembers about the token afterwards.
//
//   - LeaveSlot is the node's own report, sent once it has left the slot in an act named ActSeatRemove. Permissions, policies and the
//     loss of keys are checked when that act begins: see ../rules/command_acts.go.
//   - RemoveSeat names the node and needs no act. Permissions and policies are checked for the command itself.

func applyLeaveSlot(c *commands.LeaveSlot, s *state.State, m model.Meta) error {
	_, seat, err := s.FindSeat(c.Slot, m.Node)
	if err != nil {
		return err
	}
	if seat.Serial != c.Serial {
		return model.Refuse("token-left", m.Node, c.Slot)
	}

	held := s.Keys[c.Slot][m.Node].WithoutWiped()
	for _, fp := range cow.SortedKeys(held.Gone) {
		held.CancelDeletion(fp)
	}

	removeSeat(s, c.Slot, m.Node, s.Protocol(), m)

	// Remember what was removed from the token, in case the node returns with it: see resumeInventory.
	if _, remains := s.Slots[c.Slot]; remains && len(held.Gone)+len(held.DataGone)+len(held.Keyless.Gone) > 0 {
		left := model.Inventory{Gone: held.Gone, DataGone: held.DataGone, Keyless: model.Objects{Gone: held.Keyless.Gone}, Left: seat.Serial}
		s.Keys = cow.With(s.Keys, c.Slot, cow.With(s.Keys[c.Slot], m.Node, left))
	}

	cancelPendingWork(s, c.Slot, m)
	return nil
}

func applyRemoveSeat(c *commands.RemoveSeat, s *state.State, m model.Meta) error {
	if _, _, err := s.FindSeat(c.Slot, c.Node); err != nil {
		return err
	}
	if err := s.KeepsShared(c.Slot, c.Node, c.GiveUp); err != nil {
		return err
	}
	removeSeat(s, c.Slot, c.Node, s.Protocol(), m)
	return nil
}

// removeSeat drops the token of a node from a slot, if it has one, and the node's inventory. With its last token, the slot leaves
// State.Slots. protocol is the cluster's protocol before the command.
func removeSeat(s *state.State, label, node string, protocol int, m model.Meta) {
	slot := s.Slots[label]
	if _, ok := slot.Seats[node]; !ok {
		if _, left := s.Keys[label][node]; left {
			dropInventory(s, label, node)
		}
		return
	}
	if slot = s.WithSeatRetired(slot, node, m); len(slot.Seats) == 0 {
		recordRemovedSlot(s, slot, protocol)
		s.Slots, s.Keys = cow.Without(s.Slots, label), cow.Without(s.Keys, label)
		// The roles for the label stay as long as the removed slot is remembered: see State.Labeled.
		ends := earlier.SlotsEndWithTokens.AppliesIn(protocol)
		if ends || s.Labeled(label).Label == "" {
			releaseLabel(s, label, m)
		}
		pruneAcceptances(s, label)
		forgetClients(s, m, func(c model.Client) bool { return c.Slot == label }) // another slot may get its name
		return
	}
	if len(slot.Custody) > 0 {
		slot.Leaves(node)
		s.ForgetSplits(&slot)
	}
	s.Slots = cow.With(s.Slots, label, slot)
	dropInventory(s, label, node)
}

// dropInventory forgets what a node holds in a slot. A slot that nobody has listed has no entry: a snapshot has none of it, and
// the hash would be another one after a restart.
func dropInventory(s *state.State, label, node string) {
	if held := cow.Without(s.Keys[label], node); len(held) > 0 {
		s.Keys = cow.With(s.Keys, label, held)
	} else {
		s.Keys = cow.Without(s.Keys, label)
	}
	pruneAcceptances(s, label)
}

// releaseLabel ends the roles for a label that no longer stands for a slot, because another slot may get it.
func releaseLabel(s *state.State, label string, m model.Meta) {
	ungrant(s, label)
	ungrantAPITokens(s, label, m)
}

// cancelPendingWork ends the packages and destruction orders that wait for the token of a node that has left a slot. A key that
// appears there later is still destroyed.
func cancelPendingWork(s *state.State, slot string, m model.Meta) {
	for _, id := range cow.SortedKeys(s.Packages) {
		p := s.Packages[id]
		_, received := p.Receipts[m.Node]
		_, refused := p.Refusals[m.Node]
		if p.Slot != slot || received || refused || !m.Time.Before(p.Expires) || !slices.Contains(p.Receivers, m.Node) {
			continue
		}
		p.Refusals = cow.With(p.Refusals, m.Node, model.Refusal{Node: m.Node, Time: m.Time, Reason: "slot " + slot + " was removed from node " + m.Node})
		s.Packages = cow.With(s.Packages, id, p)
	}

	for _, name := range cow.SortedKeys(s.Destroyed) {
		d := s.Destroyed[name]
		if n, asked := d.Nodes[m.Node]; asked && d.Slot == slot && n.Time.IsZero() {
			d.Nodes = cow.Without(d.Nodes, m.Node)
			s.Destroyed = cow.With(s.Destroyed, name, d)
		}
	}
}

// resumeInventory handles a node that returns to a slot. If its token is the same, keys that were removed from it are not sent again.
func resumeInventory(s *state.State, slot, node, serial string) {
	held, left := s.Keys[slot][node]
	switch {
	case !left:
	case held.Left == serial:
		held.Left = ""
		s.Keys = cow.With(s.Keys, slot, cow.With(s.Keys[slot], node, held))
	default:
		dropInventory(s, slot, node)
	}
}
