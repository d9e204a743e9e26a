package fsm

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm/internal/whereabouts"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func applySetSync(c *commands.SetSync, s *state.State, m model.Meta) error {
	slot, err := s.FindSlot(c.Slot)
	if err != nil {
		return err
	}
	for _, name := range c.Sync.Nodes {
		if _, ok := s.Nodes[name]; !ok {
			return model.Refuse("no-such-node", name, c.Slot)
		}
	}
	n := len(c.Sync.Nodes)
	if n == 0 {
		n = len(slot.Seats)
	}
	if c.Sync.Ready > n {
		return model.Refuse("never-ready", state.LegacyCount(n, model.Plural(n, "node")), c.Slot, c.Sync.Ready)
	}
	slot.Sync = c.Sync
	slot.Sync.Set, slot.Sync.By, slot.Sync.Version = m.Time, m.Actor.String(), s.Index
	s.Slots = cow.With(s.Slots, c.Slot, slot)
	whereabouts.PruneDeletions(s, c.Slot)
	return nil
}
