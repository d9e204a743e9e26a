package fsm

import (
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm/internal/whereabouts"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// This file has the commands that let a key be copied when it otherwise would not be: a person releases it, or allows it back on a node
// from which it was removed, or a receiver refuses the package in which it was under way.

func applyReleaseKeys(c *commands.ReleaseKeys, s *state.State, m model.Meta) error {
	if _, err := s.FindSlot(c.Slot); err != nil {
		return err
	}

	for _, node := range c.Nodes {
		if _, _, err := s.FindSeat(c.Slot, node); err != nil {
			return err
		}

		for _, fp := range c.Keys {
			if !s.HeldElsewhere(c.Slot, fp, node) {
				return model.Refuse("nothing-to-release", node, model.Clip(fp), c.Slot)
			}
		}

		inv := s.Keys[c.Slot][node]
		if len(inv.Released)+len(c.Keys) > model.MaxKeys {
			return model.Refuse("released-full", len(inv.Released), node)
		}
		inv.Released = withTimes(inv.Released, c.Keys, m.Time)
		s.Keys = cow.With(s.Keys, c.Slot, cow.With(s.Keys[c.Slot], node, inv))
	}

	return nil
}

// withTimes returns a copy of m in which each of keys has the time at.
func withTimes(m map[string]time.Time, keys []string, at time.Time) map[string]time.Time {
	c := make(map[string]time.Time, len(m)+len(keys))
	for k, v := range m {
		c[k] = v
	}
	for _, k := range keys {
		c[k] = at
	}
	return c
}

func applyRestoreKeys(c *commands.RestoreKeys, s *state.State, m model.Meta) error {
	if _, _, err := s.FindSeat(c.Slot, c.Node); err != nil {
		return err
	}

	inv := s.Keys[c.Slot][c.Node]
	for _, fp := range c.Keys {
		if _, gone := inv.Gone[fp]; !gone {
			return model.Refuse("not-removed", model.Clip(fp), c.Slot, c.Node)
		}
		inv.Gone = cow.Without(inv.Gone, fp)
	}

	inv.Released = withTimes(inv.Released, c.Keys, m.Time)
	s.Keys = cow.With(s.Keys, c.Slot, cow.With(s.Keys[c.Slot], c.Node, inv))
	whereabouts.KeepCopies(s, c.Slot, c.Keys...)
	return nil
}

func applyRefusePackage(c *commands.RefusePackage, s *state.State, m model.Meta) error {
	p, err := s.PackageFor(c.Package, m.Node)
	if err != nil {
		return err
	}
	if _, done := p.Receipts[m.Node]; done {
		return model.Refuse("package-answered", m.Node, p.ID)
	}
	p.Refusals = cow.With(p.Refusals, m.Node, model.Refusal{Node: m.Node, Time: m.Time, Reason: c.Reason})
	s.Packages = cow.With(s.Packages, p.ID, p)
	return nil
}
