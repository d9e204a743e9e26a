package fsm

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// This file manages the master escrow keys, which open the copies in escrow, and selects the one for which new copies are wrapped.

func applyAddMaster(c *commands.AddMaster, s *state.State, m model.Meta) error {
	slot, _, err := s.FindSeat(c.Slot, m.Node)
	if err != nil {
		return err
	}
	if err := slot.Refuses(m.Actor, model.UseEscrow); err != nil {
		return err
	}
	if old, there := s.Escrow.Masters[c.Key]; there {
		return model.Refuse("master-exists", model.Clip(old.Label))
	}
	if len(s.Escrow.Masters) >= commands.MaxMasters {
		return model.Refuse("escrow-masters-full", len(s.Escrow.Masters))
	}

	first := true
	for _, k := range s.Escrow.Masters {
		first = first && k.Slot != c.Slot
	}

	s.Escrow.Masters = cow.With(s.Escrow.Masters, c.Key,
		model.MasterKey{Slot: c.Slot, Label: c.Label, Public: c.Public, RSA: c.RSA, Created: m.Time, By: m.Actor.String()})
	if first || c.Active {
		activateMaster(s, c.Key)
	}
	if s.Escrow.Default == "" && s.MayBeDefault(c.Slot, m.Actor) == nil {
		s.Escrow.Default = c.Slot
	}
	return nil
}

// activateMaster makes a master escrow key the only active one of its slot.
func activateMaster(s *state.State, fingerprint string) {
	slot := s.Escrow.Masters[fingerprint].Slot
	masters := make(map[string]model.MasterKey, len(s.Escrow.Masters))
	for fp, k := range s.Escrow.Masters {
		if k.Slot == slot {
			k.Active = fp == fingerprint
		}
		masters[fp] = k
	}
	s.Escrow.Masters = masters
}

func applyActivateMaster(c *commands.ActivateMaster, s *state.State, m model.Meta) error {
	k, there := s.Escrow.Masters[c.Key]
	if !there {
		return model.Refuse("no-master", model.Clip(c.Key))
	}
	slot, err := s.FindSlot(k.Slot)
	if err != nil {
		return err
	}
	if err := slot.Refuses(m.Actor, model.UseEscrow); err != nil {
		return err
	}
	activateMaster(s, c.Key)
	return nil
}

func applyRemoveMaster(c *commands.RemoveMaster, s *state.State) error {
	if _, there := s.Escrow.Masters[c.Key]; !there {
		return model.Refuse("no-master", model.Clip(c.Key))
	}
	if err := s.CheckMasterUnused(c.Key); err != nil {
		return err
	}
	s.Escrow.Masters = cow.Without(s.Escrow.Masters, c.Key)
	return nil
}

func applySetEscrowSlot(c *commands.SetEscrowSlot, s *state.State, m model.Meta) error {
	if err := s.MayBeDefault(c.Slot, m.Actor); err != nil {
		return err
	}
	s.Escrow.Default = c.Slot
	return nil
}
