package fsm

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// A PKCS#11 client can change the subject and the dates of a key, and take usages from it. Synchronization passes on no attributes of a key
// that a node has already, so this file orders the nodes to repeat the change on their tokens. It also remembers the change, because the key
// can come back as it was: with an old copy of a token, with a token that was away, or from an older package or backup.

func applyOrderAttributes(c *commands.OrderAttributes, s *state.State, m model.Meta) error {
	within := model.ActKeyDescribe
	if c.Order.Revoke != 0 {
		within = model.ActKeyRestrict
	}
	if _, err := s.RunningAct(c.Act, c.Slot, m, within); err != nil {
		return err
	}

	for _, node := range c.Nodes {
		inv, err := s.InventoryToOrder(c.Slot, node, m)
		if err != nil {
			return err
		}

		if !inv.List().Has(c.Key) { // it gets its order with the key
			continue
		}

		inv.Attributes = cow.With(inv.Attributes, c.Key, model.PendingChange{Index: s.Index})
		if inv.OrderBytes() > model.MaxOrderBytes {
			return model.Refuse("orders-full", node, c.Slot)
		}
		s.Keys = cow.With(s.Keys, c.Slot, cow.With(s.Keys[c.Slot], node, inv))
	}

	rememberChange(s, c, m.Node)
	return nil
}

// rememberChange adds an order of the node source to the AttributeRecord of its key.
func rememberChange(s *state.State, c *commands.OrderAttributes, source string) {
	name := model.DestructionName(c.Slot, c.Key)
	earlier := s.AttributeRecords[name]
	sources := slices.Concat(earlier.Sources, []string{source})
	slices.Sort(sources)

	change := model.AttributeRecord{Slot: c.Slot, Key: c.Key, Order: earlier.Order.Then(c.Order), Sources: slices.Compact(sources)}
	s.AttributeRecords = cow.With(s.AttributeRecords, name, change)
	if len(s.AttributeRecords) > model.KeptAttributeRecords {
		maps.DeleteFunc(s.AttributeRecords, func(_ string, r model.AttributeRecord) bool {
			return !s.RemembersKey(r.Slot, r.Key)
		})
	}
}

// trackAttributes repeats the changes that a command may have shown to be undone, and forgets those of destroyed keys.
func trackAttributes(s, before *state.State, cmd commands.Command, m model.Meta) {
	if len(s.AttributeRecords) == 0 {
		return
	}

	if report, reports := cmd.(*commands.ReportKeys); reports {
		repeatChanges(s, report, before.Keys[report.Slot][m.Node], m.Node)
	}
	if !cow.Same(s.Destroyed, before.Destroyed) {
		forgetChangesOfDestroyed(s)
	}
}

// repeatChanges orders a node to change those keys of its report again that are new on its token, or have other attributes than in its
// earlier inventory. The report has only digests of some attributes, so the node finds out itself whether anything is left to do.
func repeatChanges(s *state.State, report *commands.ReportKeys, earlier model.Inventory, node string) {
	inv := s.Keys[report.Slot][node]
	orders := map[string]model.PendingChange{}
	for _, now := range report.Put {
		change, changed := s.AttributeRecords[model.DestructionName(report.Slot, now.Fingerprint)]
		if !changed || !s.FollowsChange(node, change) {
			continue
		}

		// A node with an order reports its own work. It may have done that without the key, so a new key always needs a new order.
		was, listed := earlier.List().Lookup(now.Fingerprint)
		_, pending := inv.Attributes[now.Fingerprint]
		if !listed || (!pending && change.Order.MayBeUndone(was, now)) {
			orders[now.Fingerprint] = model.PendingChange{Index: s.Index}
		}
	}
	if len(orders) == 0 {
		return
	}

	all := map[string]model.PendingChange{}
	maps.Copy(all, inv.Attributes)
	maps.Copy(all, orders)
	inv.Attributes = all
	s.Keys = cow.With(s.Keys, report.Slot, cow.With(s.Keys[report.Slot], node, inv))
}

// forgetChangesOfDestroyed ends the changes of keys that all nodes have destroyed. So a person can get a usage back with a backup.
func forgetChangesOfDestroyed(s *state.State) {
	ended := map[string]bool{}
	for name, change := range s.AttributeRecords {
		if d, ordered := s.Destruction(change.Slot, change.Key); ordered && d.Open() == 0 {
			ended[name] = true
		}
	}
	s.AttributeRecords = model.OrNil(cow.WithoutAll(s.AttributeRecords, ended))
}
