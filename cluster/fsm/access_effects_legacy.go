package fsm

import (
	"bytes"
	"slices"
)

// Before protocol 4, a list said which commands widen access. It must stay as it is, so that older logs replay to the same audit
// hashes and older members decide alike. Add nothing here: see access_widening.go.

// legacyAccessActs returns the acts that cmd amounts to by that list.
func (s *State) legacyAccessActs(cmd Command, node string) (acts []string) {
	switch c := cmd.(type) {
	case *PutSplit:
		if p, _ := s.Slots[c.Slot].Newest(); c.Split.Generation != p.Generation { // tokens will get a shared code
			acts = []string{slotSetMode}
		}
	case *PutApp:
		if c.App.Delivery.Manual && s.handsOut(c.App) { // the code is passed on to an application
			acts = []string{slotSetMode}
		}
	case *SetSync:
		if c.Sync.Mode == Automatic {
			acts = []string{syncRelease, syncBuild}
		}
	}

	if s.replays(noFurtherActs) {
		return acts
	}
	return append(acts, s.legacyGuardActs(cmd, node)...)
}

// legacyGuardActs is the part of the list that came with protocol 3.
func (s *State) legacyGuardActs(cmd Command, node string) []string {
	switch c := cmd.(type) {
	case *BeginAct:
		if c.Act == slotCreate {
			return s.legacyJoinActs(s.Slots[c.Slot], Seat{Node: node, Mode: c.Mode})
		}
	case *SetRecoveryCode:
		if !bytes.Equal(c.Public, s.Backup.Code.Public) || len(c.Lock) > 0 {
			return wrapActs
		}
	case *ProtectBackups:
		return wrapActs
	case *AdmitSeat:
		slot := s.Slots[c.Slot]
		return s.legacyJoinActs(slot, slot.Seats[c.Node])
	case *SetLevel:
		if s.levelEnablesCopying(c) {
			return wrapActs
		}
	case *PutSplit:
		return s.legacySplitActs(c)
	case *PutApp:
		if s.handsOut(c.App) && !s.onlyNarrows(c.App) {
			return []string{slotSetMode}
		}
	case *AddSigningClient:
		return []string{certificateIssue, slotSetMode}
	case *SetTrust:
		if c.Trust && s.trustEnablesCopying(c.Trusted, c.Trusting) {
			return wrapActs
		}
	}

	return nil
}

// legacyJoinActs returns the acts that a new token in a slot amounts to: the token receives keys, and another person has its code.
func (s *State) legacyJoinActs(slot Slot, seat Seat) (acts []string) {
	others := without(slot.Seats, seat.Node)
	if s.replays(noFurtherActs) {
		return nil
	}
	if len(others) == 0 || slot.hasSharedCode(seat) {
		return nil
	}

	acts = []string{slotCreate}
	if slot.Sync.Mode == Automatic && slot.Sync.Takes(seat.Node) {
		acts = append(acts, slotSync, syncRelease, syncBuild)
	}

	held := seat.Mode != Generated // whether people know the code of this token or of another one
	for _, other := range others {
		held = held || other.Mode != Generated
	}
	if held {
		acts = append(acts, slotSetMode)
	}
	return acts
}

// legacySplitActs returns the acts that setting custodians amounts to.
func (s *State) legacySplitActs(c *PutSplit) (acts []string) {
	slot := s.Slots[c.Slot]
	if p, _ := slot.Newest(); c.Split.Generation != p.Generation {
		acts = append(acts, slotChangeCode)
	}
	for _, name := range c.Split.Nodes {
		if seat := slot.Seats[name]; seat.Waits {
			acts = append(append(acts, seatAdmit), s.legacyJoinActs(slot, seat)...)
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
		if one && other && slot.Sync.Mode == Automatic && slot.Takes(from) && slot.Takes(to) {
			return true
		}
	}
	return false
}

// onlyNarrows reports whether an application gets the same codes in the same way as before, or fewer.
func (s *State) onlyNarrows(a App) bool {
	old := s.Apps[a.Name]
	if !a.Delivery.Manual {
		old.Delivery.Manual = false
	}
	return slices.Equal(a.Slots, old.Slots) && slices.Equal(a.Nodes, old.Nodes) && a.Restart == old.Restart && a.Delivery.filled() == old.Delivery.filled()
}

// levelEnablesCopying reports whether the new level lets keys be copied automatically to a token that did not get them before.
func (s *State) levelEnablesCopying(c *SetLevel) bool {
	slot := s.Slots[c.Slot]
	seat, seated := slot.Seats[c.Node]
	if !seated || slot.Sync.Mode != Automatic || !slot.Takes(c.Node) {
		return false
	}

	for node, other := range slot.Seats {
		if node == c.Node || !slot.Takes(node) {
			continue
		}
		if (lowers(seat.Level, other.Level) && !lowers(c.Level, other.Level)) || (lowers(other.Level, seat.Level) && !lowers(other.Level, c.Level)) {
			return true
		}
	}

	return false
}
