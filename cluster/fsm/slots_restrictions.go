package fsm

import "slices"

// A node that returns to the cluster may know restrictions of a slot that the cluster has missed. This file applies them, and never
// loosens a restriction that the slot already has.

// Restrictions are the settings that limit the use of a slot. A returning node sends them with its token (PutSeat).
type Restrictions struct {
	Cluster   string    `json:"cluster"` // its ID: the names of accounts mean nothing in another cluster
	Partition Partition `json:"partition,omitzero"`
	Isolated  bool      `json:"isolated,omitempty"`
	Policies  []Policy  `json:"policies,omitempty"`
}

// RestrictionsOf returns the restrictions of a slot, or nil if it has none.
func (s *State) RestrictionsOf(label string) *Restrictions {
	slot := s.Labeled(label)
	if slot.Partition.Version == 0 && !slot.hasOwnRules() {
		return nil
	}
	return &Restrictions{s.Cluster.ID, slot.Partition, slot.Isolated, slot.ownPolicies()}
}

func (r *Restrictions) validate(label string) error {
	if r == nil {
		return nil
	}
	return check(checkRange("number of policies", len(r.Policies), 0, len(slotActs)), checkEach(r.Policies, func(p Policy) error {
		return (&SetPolicy{Slot: label, Act: p.Act, Needs: p.Needs, Role: p.Role}).validate()
	}))
}

// restrict applies restrictions to a slot that no other node has. They only narrow the slot's use, so the word of a node is enough: the
// node could just as well keep its token closed. If the restrictions exclude custodians, an alert says so, and an officer can admit the
// custodians again.
func (s *State) restrict(slot *Slot, r *Restrictions, m Meta) {
	if r == nil || r.Cluster != s.Cluster.ID {
		return
	}

	record := func(act, detail string) {
		s.record(m, Entry{Act: act, Object: "slot/" + slot.Label, Result: Done, Detail: detail + ", as node " + m.Node + " had it before it returned"})
	}

	if r.Isolated && !slot.Isolated {
		slot.Isolated = true
		record(new(SetIsolation).Kind(), "isolated")
	}

	for _, p := range r.Policies {
		if _, set := slot.Policies[p.Act]; set {
			continue
		}
		p.By = m.Actor.String()
		p.Slot = slot.Label
		p.Set = m.Time
		p.Version = s.Index
		s.givePolicy(slot, p, m)
		record(policySet, "its own policy on "+p.Act)
	}

	// If the node's uses and accounts are the newer ones, the slot keeps only the uses and accounts that both sides allow.
	if !r.Partition.Set.After(slot.Partition.Set) {
		return
	}

	p := Partition{Name: slot.Partition.Name, Accounts: AllAccounts, Set: m.Time, By: m.Actor.String(), Version: s.Index}
	for _, use := range Uses() {
		if r.Partition.Allows(use) && slot.Partition.Allows(use) {
			p.Uses = append(p.Uses, use)
		}
	}

	if r.Partition.restricted() || slot.Partition.restricted() {
		excluded := func(name string) bool { return !r.Partition.Admits(name) || !slot.Partition.Admits(name) }
		p.Accounts = NoAccounts
		if names := slices.DeleteFunc(sorted(s.Accounts), excluded); len(names) > 0 {
			p.Accounts = SelectedAccounts
			p.Selected = names
		}
	}

	slot.Partition = p
	record(slotPartition, "purposes and accounts limited")
}
