package state

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// EscrowVerifiers returns the nodes that may verify the copies for a master escrow key, sorted. Any node can claim to have
// a key, so its token must also be admitted to the slot.
func (s *State) EscrowVerifiers(master string) []string {
	slot := s.Escrow.Masters[master].Slot
	return slices.DeleteFunc(s.HoldersOf(slot, master), func(node string) bool { return s.Slots[slot].Seats[node].Waits })
}

// EscrowVerdict returns the verification status of a copy.
func (s *State) EscrowVerdict(e model.Escrowed) model.EscrowVerdict {
	if e.Confirmed() {
		return model.EscrowVerified
	}
	for _, c := range e.Checks {
		if c.Problem != "" {
			return model.EscrowFailed
		}
	}
	if _, own := e.Checks[e.Node]; own && !slices.ContainsFunc(s.EscrowVerifiers(e.Master), func(node string) bool { return node != e.Node }) {
		return model.EscrowSelfVerified
	}
	return model.EscrowUnverified
}

// FailedEverywhere reports whether a copy has failed on every node that can open it, and has passed on none.
func (s *State) FailedEverywhere(e model.Escrowed) bool {
	for _, c := range e.Checks {
		if c.Problem == "" {
			return false
		}
	}
	return len(e.Checks) > 0 && !slices.ContainsFunc(s.EscrowVerifiers(e.Master), func(node string) bool { return e.Checks[node].Problem == "" })
}

// GuardsCopies reports whether a policy guards the removal of copies from escrow.
func (s *State) GuardsCopies(label string) bool {
	return s.Covers(label, model.ActKeyDestroy) || s.Covers(label, model.ActKeyRemoveHere)
}

// CheckReplaceEscrowed refuses to replace the copy of a key where a policy guards its removal, unless the copy has failed. While a
// failure is not certain, the new copy must be for the same master escrow key: a node that lies could have chosen another one.
func (s *State) CheckReplaceEscrowed(fingerprint string) error {
	old, kept := s.Escrow.Keys[fingerprint]
	if !kept || !s.GuardsCopies(old.Slot) || s.FailedEverywhere(old) || (s.EscrowVerdict(old) == model.EscrowFailed && old.Master == s.Escrow.ActiveMaster()) {
		return nil
	}
	return model.Refuse("escrow-guarded", model.Clip(old.Label))
}

// FindEscrowAct finds the running act that may add a copy to escrow. An act that creates a key cannot name it in advance, so it may add
// any key that is newer than the act.
func (s *State) FindEscrowAct(fingerprint string, e model.Escrowed, m model.Meta) (newer model.Act, found bool) {
	for _, id := range cow.SortedKeys(s.Acts) {
		switch act := s.Acts[id]; {
		case act.Master != e.Master || act.Node != m.Node || act.Actor != m.Actor || act.Object != "slot/"+e.Slot: // the act is about something else
		case act.Escrows == fingerprint:
			return act, true
		case act.Escrows == "" && !found && !s.knewKey(fingerprint, act.Started):
			newer = act
			found = true
		}
	}
	return newer, found
}

// knewKey reports whether a key is in escrow, or was on some token before a time.
func (s *State) knewKey(fingerprint string, before time.Time) bool {
	for _, slot := range s.Keys {
		for _, inv := range slot {
			h, has := inv.List().Lookup(fingerprint)
			if _, had := inv.Gone[fingerprint]; had || (has && h.Since.Before(before)) {
				return true
			}
		}
	}
	_, kept := s.Escrow.Keys[fingerprint]
	return kept
}
