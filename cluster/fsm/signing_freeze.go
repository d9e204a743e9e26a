package fsm

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// A PKCS#11 client can set CKA_MODIFIABLE=false on a new key pair. This file orders the nodes to do that on their tokens.

func applyFreezeKey(c *commands.FreezeKey, s *state.State, m model.Meta) error {
	if _, err := s.RunningAct(c.Act, c.Slot, m, model.ActKeyFreeze); err != nil {
		return err
	}
	if err := s.CheckFreeze(c.Slot, c.Key, m.Time); err != nil {
		return err
	}

	neverSeal(s, c.Slot, c.Key)
	for _, node := range c.Nodes {
		inv, err := s.InventoryToOrder(c.Slot, node, m)
		if err != nil {
			return err
		}
		inv.Freezing = cow.With(inv.Freezing, c.Key, s.Index)
		if inv.OrderBytes() > model.MaxOrderBytes {
			return model.Refuse("orders-full", node, c.Slot)
		}
		s.Keys = cow.With(s.Keys, c.Slot, cow.With(s.Keys[c.Slot], node, inv))
	}

	return nil
}
