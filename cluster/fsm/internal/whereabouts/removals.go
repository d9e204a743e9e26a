package whereabouts

import (
	"cmp"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// This file tracks the keys that are being removed from a token (Inventory.Removing), so that removals on several nodes cannot each rely
// on the copy that the other removes. A copy stops counting when the act that removes it begins. The end of the act proves nothing,
// because a call that has failed may still have removed the key. So the copy counts again only when its node has seen it afterwards.

// BeginRemoval marks the copies that an act removes from the token of its node.
func BeginRemoval(s *state.State, c *commands.BeginAct, m model.Meta) {
	if s.Replays(earlier.LossesUnchecked) {
		return
	}
	if c.Act == model.ActKeyRemoveHere {
		MarkRemoval(s, c, m.Node)
	}
}

// MarkRemoval marks the keys of an act on a node, and reports whether the node lists any of them.
func MarkRemoval(s *state.State, c *commands.BeginAct, node string) (listed bool) {
	for _, k := range c.Keys.Items() {
		if inv := s.Keys[c.Slot][node]; inv.List().Get(k.Fingerprint).Fingerprint != "" {
			inv.Removing = cow.With(inv.Removing, k.Fingerprint, cmp.Or(c.ID, "preview")) // an act has no ID before it is proposed
			s.Keys = cow.With(s.Keys, c.Slot, cow.With(s.Keys[c.Slot], node, inv))
			listed = true
		}
	}
	return listed
}

// SettleRemovals forgets the removals whose result a node has reported: the key is gone, or it has survived the act.
func SettleRemovals(i *model.Inventory, c *commands.ReportKeys) {
	open := func(acts map[string]string) map[string]string {
		rest := maps.Clone(acts)
		maps.DeleteFunc(rest, func(fp, act string) bool { return slices.Contains(c.Remove, fp) || slices.Contains(c.Survived, act) })
		return model.OrNil(rest)
	}

	i.Removing = open(i.Removing)
	i.RemovingAlike = open(i.RemovingAlike)
}

// ForgetRemovals drops, on all nodes, the records that keys were removed there or were released for them.
func ForgetRemovals(s *state.State, slot string, keys map[string]bool) {
	for _, node := range cow.SortedKeys(s.Keys[slot]) {
		inv := s.Keys[slot][node]
		inv.Gone, inv.Released = cow.WithoutAll(inv.Gone, keys), cow.WithoutAll(inv.Released, keys)
		s.Keys = cow.With(s.Keys, slot, cow.With(s.Keys[slot], node, inv))
	}
}
