package state

import (
	"cmp"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// A client that creates a key with CKA_EXTRACTABLE=false gets a promise: no person or program can take the key from a token. The promise
// holds without sealing while a key domain protects the key, or only the nodes know the slot's codes. Otherwise the key is exposed, and has
// a SealOrder. This file decides which of these applies, and refuses the commands that would expose a key. A non-extractable key gets the same
// promise when its file is imported, because the new copies are extractable.

// Promised reports whether a key was created as non-extractable, by a client or before its import, and no person has decided against that.
func Promised(s *State, label, fp string) bool {
	return s.Unmet[model.DestructionName(label, fp)].Promised
}

// OnlySealed reports whether tokens of a slot have a key, and it is non-extractable on all of them.
func OnlySealed(s *State, label, fp string) bool {
	return s.HasSealedCopy(label, fp) && !s.hasExtractableCopy(label, fp)
}

// CodeKnown reports whether a person or a program may know the code of a token that gets the keys of a slot.
func CodeKnown(s *State, label string) bool {
	for node, seat := range s.Slots[label].Seats {
		if !seat.Waits && s.codeKnown(label, node) {
			return true
		}
	}
	return false
}

// codeKnown reports whether anyone but its node may know the code of a token.
func (s *State) codeKnown(label, node string) bool {
	slot := s.Slots[label]
	seat := slot.Seats[node]
	if seat.Mode != model.Generated || seat.Adopted || s.deliversCodes(label) {
		return true
	}
	return !slot.DeliveryEnded.IsZero() && !seat.CodeSince.After(slot.DeliveryEnded)
}

// deliversCodes reports whether an application gets the codes of a slot.
func (s *State) deliversCodes(label string) bool {
	for _, a := range s.Apps {
		if a.GetsCodes(label) {
			return true
		}
	}
	return false
}

// LastDelivery returns DeliveryEnded for a new slot whose token comes from other slots, and may keep its code.
func (s *State) LastDelivery(origins []model.Slot, m model.Meta) (last time.Time) {
	if s.Protocol() < model.ProtocolPromises {
		return last
	}

	for _, origin := range origins {
		if s.deliversCodes(origin.Label) {
			return m.Time
		}
		if origin.DeliveryEnded.After(last) {
			last = origin.DeliveryEnded
		}
	}
	return last
}

// takeableCopy returns a copy of a key that the code of its token can take, or the zero value.
func (s *State) takeableCopy(label, fp string) model.Held {
	slot := s.Slots[label]
	for _, node := range cow.SortedKeys(s.Keys[label]) {
		if h := s.Keys[label][node].List().Get(fp); slot.CodeTakes(h) {
			return h
		}
	}
	return model.Held{}
}

// exposed reports whether a person or a program could take a key from a token that has it or gets it. key is one of its copies, or one that
// is about to come back.
func (s *State) exposed(label string, key model.Held) bool {
	slot := s.Slots[label]
	for node, seat := range slot.Seats {
		if !s.codeKnown(label, node) {
			continue
		}
		if !seat.Waits || s.Keys[label][node].List().Has(key.Fingerprint) {
			return slot.CodeTakes(key) || s.takeableCopy(label, key.Fingerprint).Extractable
		}
	}
	return false
}

// mayHaveExposedPromises is the part of MayHaveSealOrders for promises.
func (s *State) mayHaveExposedPromises(label string) bool {
	if len(s.Unmet) == 0 || len(s.KnownCodes(label)) == 0 {
		return false
	}

	for _, u := range s.Unmet {
		if u.Promised && u.Slot == label {
			return true
		}
	}
	return false
}

// KnownCodes returns the nodes of a slot for which codeKnown is true, each with whether its token waits for admission.
func (s *State) KnownCodes(label string) map[string]bool {
	waits := map[string]bool{}
	for node, seat := range s.Slots[label].Seats {
		if s.codeKnown(label, node) {
			waits[node] = seat.Waits
		}
	}
	return waits
}

// CheckDisclosure refuses to let people or programs have a code of a slot while a promise depends on its secrecy. An order would not do,
// because it runs only after they have the code, and may wait for a backup.
func (s *State) CheckDisclosure(label string) error {
	var names []string
	for name, u := range s.Unmet {
		if !u.Promised || u.Slot != label {
			continue
		}
		if s.Seals[name].Cause == model.SealForRestore { // its order waits for the tokens that the slot had
			continue
		}

		key := s.takeableCopy(label, u.Key)
		_, destroyed := s.Destruction(label, u.Key)
		if key.Extractable && !destroyed && !s.exposed(label, key) {
			names = append(names, cmp.Or(key.Label, key.Fingerprint))
		}
	}

	if len(names) == 0 {
		return nil
	}

	slices.Sort(names)
	return model.Refuse("code-guards-keys", len(names), label, JoinClipped(names))
}

// CheckActDisclosure is CheckDisclosure for an act that gives a token a code which people have.
func (s *State) CheckActDisclosure(c *commands.BeginAct) error {
	setsMode := c.Act == model.ActSlotCreate || c.Act == model.ActSlotSetMode
	if !setsMode || c.Mode == "" || c.Mode == model.Generated {
		return nil
	}

	if c.Reclaims {
		if err := s.checkFormerDisclosure(c.Slot); err != nil {
			return err
		}
	}
	return s.CheckDisclosure(c.Slot)
}

// checkFormerDisclosure refuses to give people the code of a token that returns to a slot, if it may bring back a key with a promise. The
// slot does not remember whether such a key is extractable, so that is decided once the token is back in generated mode.
func (s *State) checkFormerDisclosure(label string) error {
	var names []string
	for fp, key := range s.Labeled(label).Removed.Keys {
		if !key.Deleted && Promised(s, label, fp) {
			names = append(names, cmp.Or(key.Label, fp))
		}
	}

	if len(names) == 0 {
		return nil
	}

	slices.Sort(names)
	return model.Refuse("code-guards-former-keys", len(names), label, JoinClipped(names))
}

// WouldDisclose reports whether admitting a token would break a promise. A token that is taken over in generated mode has its earlier
// code at first, and keeps that if the change fails.
func (s *State) WouldDisclose(label string, seat model.Seat) bool {
	known := seat.Mode != model.Generated || seat.Adopted
	return known && s.CheckDisclosure(label) != nil
}
