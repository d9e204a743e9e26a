package fsm

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func applySetSlotSettings(c *commands.SetSlotSettings, s *state.State, m model.Meta) error {
	slot, err := s.FindSlot(c.Slot)
	if err != nil {
		return err
	}

	for _, label := range cow.SortedKeys(s.Slots) {
		if c.Name != "" && label != c.Slot && (label == c.Name || s.Slots[label].Settings.Name == c.Name) {
			return model.Refuse("slot-name-taken", c.Name, label)
		}
	}

	for _, name := range c.Selected {
		if _, there := s.Accounts[name]; !there {
			return model.Refuse("no-account", name)
		}
	}

	p := model.SlotSettings{Name: c.Name, Accounts: c.Accounts, Selected: slices.Sorted(slices.Values(c.Selected)), Set: m.Time,
		By: m.Actor.String(), Version: s.Index}
	for _, use := range model.Uses() {
		if slices.Contains(c.Uses, use) {
			p.Uses = append(p.Uses, use)
		}
	}

	slot.Settings = p
	s.Slots = cow.With(s.Slots, c.Slot, slot)
	return nil
}

func applySetIsolation(c *commands.SetIsolation, s *state.State) error {
	slot, err := s.FindSlot(c.Slot)
	if err != nil {
		return err
	}
	for _, master := range s.Escrow.Masters {
		if c.Isolated && master.Slot == c.Slot {
			return model.Refuse("isolated-escrow", c.Slot)
		}
	}
	slot.Isolated = c.Isolated
	s.Slots = cow.With(s.Slots, c.Slot, slot)
	return nil
}

func applySetRotation(c *commands.SetRotation, s *state.State, m model.Meta) error {
	slot, err := s.FindSlot(c.Slot)
	if err != nil {
		return err
	}
	slot.RotateEvery, slot.RotateSince = c.Days, m.Time
	s.Slots = cow.With(s.Slots, c.Slot, slot)
	return nil
}

func applySetLevel(c *commands.SetLevel, s *state.State) error {
	slot, seat, err := s.FindSeat(c.Slot, c.Node)
	if err != nil {
		return err
	}
	seat, possible := state.WithLevel(seat, c.Level)
	switch {
	case seat.Serial != c.Serial:
		return model.Refuse("token-replaced", c.Node, c.Slot)
	case !possible:
		return model.Refuse("level-software", c.Node, c.Slot)
	}
	putSeat(s, slot, seat)
	return nil
}

func applySetWrappingKey(c *commands.SetWrappingKey, s *state.State, m model.Meta) error {
	slot, err := s.FindSlot(c.Slot)
	if err != nil {
		return err
	}

	id := fmt.Sprintf("%.16x", sha256.Sum256(slices.Concat([]byte(c.Name), c.Public, c.Blob)))
	var keys []model.WrappingKey
	for _, k := range slot.WrappingKeys {
		k.Ended = true
		if k.ID != id {
			keys = append(keys, k)
		}
	}

	switch {
	case c.Name == "":
	case slot.Domain.ID != "":
		return model.Refuse("wrapping-key-in-domain", c.Slot)
	case len(keys) >= commands.MaxWrappingKeys:
		return model.Refuse("wrapping-keys-full", c.Slot, len(keys))
	default:
		keys = append(keys, model.WrappingKey{ID: id, Name: c.Name, Holders: c.Holders, Public: c.Public, Blob: c.Blob, Set: m.Time, By: m.Actor.String()})
	}

	slot.WrappingKeys = keys
	s.Slots = cow.With(s.Slots, c.Slot, slot)
	return nil
}
