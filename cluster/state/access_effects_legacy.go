package state

import (
	"bytes"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// Before protocol 4, a list said which commands widen access. It must stay as it is, so that older logs replay to the same audit
// hashes and older members decide alike. Add nothing here: see access_widening.go.

// LegacyAccessActs returns the acts that cmd amounts to by that list.
func (s *State) LegacyAccessActs(cmd commands.Command, node string) (acts []string) {
	switch c := cmd.(type) {
	case *commands.PutSplit:
		if p, _ := s.Slots[c.Slot].Newest(); c.Split.Generation != p.Generation { // tokens will get a shared code
			acts = []string{model.ActSlotSetMode}
		}
	case *commands.PutApp:
		if c.App.Delivery.Manual && s.HandsOut(c.App) { // the code is passed on to an application
			acts = []string{model.ActSlotSetMode}
		}
	case *commands.SetSync:
		if c.Sync.Mode == model.Automatic {
			acts = []string{model.ActSyncRelease, model.ActSyncBuild}
		}
	}

	if s.Replays(earlier.NoFurtherActs) {
		return acts
	}
	return append(acts, s.legacyGuardActs(cmd, node)...)
}

// legacyGuardActs is the part of the list that came with protocol 3.
func (s *State) legacyGuardActs(cmd commands.Command, node string) []string {
	switch c := cmd.(type) {
	case *commands.BeginAct:
		if c.Act == model.ActSlotCreate {
			return s.legacyJoinActs(s.Slots[c.Slot], model.Seat{Node: node, Mode: c.Mode})
		}
	case *commands.SetRecoveryCode:
		if !bytes.Equal(c.Public, s.Backup.Code.Public) || len(c.Lock) > 0 {
			return WrapActs
		}
	case *commands.ProtectBackups:
		return WrapActs
	case *commands.AdmitSeat:
		slot := s.Slots[c.Slot]
		return s.legacyJoinActs(slot, slot.Seats[c.Node])
	case *commands.SetLevel:
		if s.levelEnablesCopying(c) {
			return WrapActs
		}
	case *commands.PutSplit:
		return s.legacySplitActs(c)
	case *commands.PutApp:
		if s.HandsOut(c.App) && !s.onlyNarrows(c.App) {
			return []string{model.ActSlotSetMode}
		}
	case *commands.AddClient:
		return []string{model.ActCertificateIssue, model.ActSlotSetMode}
	case *commands.SetTrust:
		if c.Trust && s.trustEnablesCopying(c.Trusted, c.Trusting) {
			return WrapActs
		}
	}

	return nil
}

// legacyJoinActs returns the acts that a new token in a slot amounts to: the token receives keys, and another person has its code.
func (s *State) legacyJoinActs(slot model.Slot, seat model.Seat) (acts []string) {
	others := cow.Without(slot.Seats, seat.Node)
	if s.Replays(earlier.NoFurtherActs) {
		return nil
	}
	if len(others) == 0 || slot.HasSharedCode(seat) {
		return nil
	}

	acts = []string{model.ActSlotCreate}
	if slot.Sync.Mode == model.Automatic && slot.Sync.Takes(seat.Node) {
		acts = append(acts, model.ActSlotSync, model.ActSyncRelease, model.ActSyncBuild)
	}

	held := seat.Mode != model.Generated // whether people know the code of this token or of another one
	for _, other := range others {
		held = held || other.Mode != model.Generated
	}
	if held {
		acts = append(acts, model.ActSlotSetMode)
	}
	return acts
}

// legacySplitActs returns the acts that setting custodians amounts to.
func (s *State) legacySplitActs(c *commands.PutSplit) (acts []string) {
	slot := s.Slots[c.Slot]
	if p, _ := slot.Newest(); c.Split.Generation != p.Generation {
		acts = append(acts, model.ActSlotChangeCode)
	}
	for _, name := range c.Split.Nodes {
		if seat := slot.Seats[name]; seat.Waits {
			acts = append(append(acts, model.ActSeatAdmit), s.legacyJoinActs(slot, seat)...)
		}
	}
	return acts
}

// trustEnablesCopying reports whether keys are copied automatically from one node to another once the receiver trusts the sender.
func (s *State) trustEnablesCopying(from, to string) bool {
	if s.Trusts(to, from) {
		return false
	}
	for _, slot := range s.Slots {
		_, one := slot.Seats[from]
		_, other := slot.Seats[to]
		if one && other && slot.Sync.Mode == model.Automatic && slot.Takes(from) && slot.Takes(to) {
			return true
		}
	}
	return false
}

// onlyNarrows reports whether an application gets the same codes in the same way as before, or fewer.
func (s *State) onlyNarrows(a model.App) bool {
	old := s.Apps[a.Name]
	if !a.Delivery.Manual {
		old.Delivery.Manual = false
	}
	return slices.Equal(a.Slots, old.Slots) && slices.Equal(a.Nodes, old.Nodes) && a.Restart == old.Restart && a.Delivery.Filled() == old.Delivery.Filled()
}

// levelEnablesCopying reports whether the new level lets keys be copied automatically to a token that did not get them before.
func (s *State) levelEnablesCopying(c *commands.SetLevel) bool {
	slot := s.Slots[c.Slot]
	seat, seated := slot.Seats[c.Node]
	if !seated || slot.Sync.Mode != model.Automatic || !slot.Takes(c.Node) {
		return false
	}

	for node, other := range slot.Seats {
		if node == c.Node || !slot.Takes(node) {
			continue
		}
		if (model.LowersLevel(seat.Level, other.Level) && !model.LowersLevel(c.Level, other.Level)) ||
			(model.LowersLevel(other.Level, seat.Level) && !model.LowersLevel(other.Level, c.Level)) {
			return true
		}
	}

	return false
}
