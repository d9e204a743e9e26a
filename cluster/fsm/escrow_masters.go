package fsm

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
)

// This file manages the master escrow keys, which open the copies in escrow, and selects the one for which new copies are wrapped.

// AddMaster records that a master escrow key was created on the actor's node. The first one of a slot is active, and the
// first slot with one becomes the default.
type AddMaster struct {
	Key    string `json:"key"` // fingerprint
	Slot   string `json:"slot"`
	Label  string `json:"label"`
	Public []byte `json:"public"`
	Active bool   `json:"active,omitempty"`
	RSA    []byte `json:"rsa,omitempty"` // instead of Public
}

func (c *AddMaster) Kind() string { return escrowMaster }
func (c *AddMaster) rules() rules { return scriptable(ofSlot(c.Slot, c.Key), noEffects) }
func (c *AddMaster) describe() (string, string) {
	return "slot/" + c.Slot, clipTo("key "+c.Label+" ("+c.Key+")", maxText)
}

func (c *AddMaster) validate() error {
	switch n := len(c.RSA); {
	case n == 0 && len(c.Public) != pointP521:
		return Errorf(Invalid, "a master escrow key is a key on P-521")
	case n > 0 && (n < minRSA || n > maxRSA || len(c.Public) > 0):
		return Errorf(Invalid, "a master escrow key is either a key on P-521 or an RSA key of 3072 or 4096 bits")
	}
	return check(checkToken("key fingerprint", c.Key), checkLabel(c.Slot), checkText("key label", c.Label, maxKeyLabel))
}

func (c *AddMaster) apply(s *State, m Meta) error {
	slot, _, err := s.seat(c.Slot, m.Node)
	if err != nil {
		return err
	}
	if err := slot.Refuses(m.Actor, UseEscrow); err != nil {
		return err
	}
	if old, there := s.Escrow.Masters[c.Key]; there {
		return refuse("master-exists", clip(old.Label))
	}
	if len(s.Escrow.Masters) >= maxMasters {
		return refuse("escrow-masters-full", len(s.Escrow.Masters))
	}

	first := true
	for _, k := range s.Escrow.Masters {
		first = first && k.Slot != c.Slot
	}

	s.Escrow.Masters = with(s.Escrow.Masters, c.Key, MasterKey{Slot: c.Slot, Label: c.Label, Public: c.Public, RSA: c.RSA, Created: m.Time, By: m.Actor.String()})
	if first || c.Active {
		s.activateMaster(c.Key)
	}
	if s.Escrow.Default == "" && s.mayBeDefault(c.Slot, m.Actor) == nil {
		s.Escrow.Default = c.Slot
	}
	return nil
}

// activateMaster makes a master escrow key the only active one of its slot.
func (s *State) activateMaster(fingerprint string) {
	slot := s.Escrow.Masters[fingerprint].Slot
	masters := make(map[string]MasterKey, len(s.Escrow.Masters))
	for fp, k := range s.Escrow.Masters {
		if k.Slot == slot {
			k.Active = fp == fingerprint
		}
		masters[fp] = k
	}
	s.Escrow.Masters = masters
}

// ActivateMaster selects the master escrow key of its slot that new keys are wrapped for.
type ActivateMaster struct {
	Key string `json:"key"` // fingerprint
}

func (c *ActivateMaster) Kind() string               { return "escrow.activate" }
func (c *ActivateMaster) rules() rules               { return scriptable(ofKey(c.Key), noEffects) }
func (c *ActivateMaster) describe() (string, string) { return "escrow/" + c.Key, "" }
func (c *ActivateMaster) validate() error            { return checkToken("key fingerprint", c.Key) }

func (c *ActivateMaster) apply(s *State, m Meta) error {
	k, there := s.Escrow.Masters[c.Key]
	if !there {
		return refuse("no-master", clip(c.Key))
	}
	slot, err := s.slot(k.Slot)
	if err != nil {
		return err
	}
	if err := slot.Refuses(m.Actor, UseEscrow); err != nil {
		return err
	}
	s.activateMaster(c.Key)
	return nil
}

// RemoveMaster takes a key off the list of master escrow keys. It stays on its tokens as an ordinary key.
type RemoveMaster struct {
	Key string `json:"key"` // fingerprint
}

func (c *RemoveMaster) Kind() string               { return "escrow.master-gone" }
func (c *RemoveMaster) describe() (string, string) { return "escrow/" + c.Key, "" }
func (c *RemoveMaster) validate() error            { return checkToken("key fingerprint", c.Key) }

func (c *RemoveMaster) rules() rules { return scriptable(ofKey(c.Key), effects{access: c.addedAccess}) }

// addedAccess returns the clients that gain the key once it has its ordinary purpose. That matters because the key still opens the copies
// in earlier backups.
func (c *RemoveMaster) addedAccess(s *State, m Meta) []access.Change {
	slot := s.Escrow.Masters[c.Key].Slot
	if s.replays(formerMastersGiveNoAccess) {
		return nil
	}
	if !s.listsKey(slot, c.Key) || s.checkMasterUnused(c.Key) != nil {
		return nil
	}
	ordinary := SetPurpose{Slot: slot, Key: c.Key, Use: kindOfUse(s.heldPurpose(slot, c.Key))}
	return slices.DeleteFunc(ordinary.addedAccess(s, m), func(c access.Change) bool { return c.Way != access.Client })
}

func (c *RemoveMaster) apply(s *State, _ Meta) error {
	if _, there := s.Escrow.Masters[c.Key]; !there {
		return refuse("no-master", clip(c.Key))
	}
	if err := s.checkMasterUnused(c.Key); err != nil {
		return err
	}
	s.Escrow.Masters = without(s.Escrow.Masters, c.Key)
	return nil
}

// SetEscrowSlot selects the slot whose active master escrow key new keys are wrapped for.
type SetEscrowSlot struct {
	Slot string `json:"slot"`
}

func (c *SetEscrowSlot) Kind() string               { return "escrow.default" }
func (c *SetEscrowSlot) describe() (string, string) { return "slot/" + c.Slot, "" }
func (c *SetEscrowSlot) validate() error            { return checkLabel(c.Slot) }

func (c *SetEscrowSlot) rules() rules {
	return scriptable(naming(c.Slot), effects{access: func(s *State, _ Meta) []access.Change { return s.escrowAccess(s.Slots[c.Slot]) }})
}

func (c *SetEscrowSlot) apply(s *State, m Meta) error {
	if err := s.mayBeDefault(c.Slot, m.Actor); err != nil {
		return err
	}
	s.Escrow.Default = c.Slot
	return nil
}

// mayBeDefault refuses a slot that does not allow escrow or has no active master escrow key. It also refuses a slot with a token whose
// security level is too low for the keys of another slot, which could then not be put into escrow.
func (s *State) mayBeDefault(label string, a Actor) error {
	slot, err := s.slot(label)
	if err != nil {
		return err
	}
	if err := slot.Refuses(a, UseEscrow); err != nil {
		return err
	}

	has := false
	for _, k := range s.Escrow.Masters {
		has = has || (k.Slot == label && k.Active)
	}

	if !has {
		return refuse("escrow-no-master", label)
	}

	low := LevelHighest
	for _, seat := range slot.Seats {
		low = min(low, seat.Level)
	}

	for _, other := range sorted(s.Slots) {
		for _, node := range sorted(s.Slots[other].Seats) {
			if high := s.Slots[other].Seats[node].Level; other != label && lowers(high, low) {
				return refuse("escrow-slot-low", label, other, high)
			}
		}
	}
	return nil
}
