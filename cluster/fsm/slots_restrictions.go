package fsm

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// A node that returns to the cluster may know restrictions of a slot that the cluster has missed. This file applies them, and never
// loosens a restriction that the slot already has.

// restrictSlot applies restrictions to a slot that no other node has. They only narrow the slot's use, so the word of a node is enough: the
// node could just as well keep its token closed. If the restrictions exclude custodians, an alert says so, and an officer can admit the
// custodians again.
func restrictSlot(s *state.State, slot *model.Slot, r *model.Restrictions, m model.Meta) {
	if r == nil || r.Cluster != s.Cluster.ID {
		return
	}

	record := func(act, detail string) {
		trail.Record(s, m, model.Entry{Act: act, Object: "slot/" + slot.Label, Result: model.Done, Detail: detail + ", as node " + m.Node + " had it before it returned"})
	}

	if r.Isolated && !slot.Isolated {
		slot.Isolated = true
		record(new(commands.SetIsolation).Kind(), "isolated")
	}

	for _, p := range r.Policies {
		if _, set := slot.Policies[p.Act]; set {
			continue
		}
		p.By = m.Actor.String()
		p.Slot = slot.Label
		p.Set = m.Time
		p.Version = s.Index
		givePolicy(s, slot, p, m)
		record(model.ActPolicySet, "its own policy on "+p.Act)
	}

	// If the node's uses and accounts are the newer ones, the slot keeps only the uses and accounts that both sides allow.
	if !r.Settings.Set.After(slot.Settings.Set) {
		return
	}

	p := model.SlotSettings{Name: slot.Settings.Name, Accounts: model.AllAccounts, Set: m.Time, By: m.Actor.String(), Version: s.Index}
	for _, use := range model.Uses() {
		if r.Settings.Allows(use) && slot.Settings.Allows(use) {
			p.Uses = append(p.Uses, use)
		}
	}

	if r.Settings.Restricted() || slot.Settings.Restricted() {
		excluded := func(name string) bool { return !r.Settings.Admits(name) || !slot.Settings.Admits(name) }
		p.Accounts = model.NoAccounts
		if names := slices.DeleteFunc(cow.SortedKeys(s.Accounts), excluded); len(names) > 0 {
			p.Accounts = model.SelectedAccounts
			p.Selected = names
		}
	}

	slot.Settings = p
	record(model.ActSlotSettings, "purposes and accounts limited")
}
