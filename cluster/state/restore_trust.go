package state

import (
	"cmp"
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// A node that joins trusts all members, and all trust it. So a restore records where the lost cluster had limited that trust.

// limitedTrust returns whom the nodes of a slot trust. It leaves out the nodes that refuse nobody.
func (s *State) limitedTrust(slot model.Slot) (grants []model.LostGrant) {
	for _, node := range cow.SortedKeys(slot.Seats) {
		if slices.ContainsFunc(s.Trust[node], func(e model.Edge) bool { return e.Node != node && !e.Holds() }) {
			grants = append(grants, model.LostGrant{Way: string(access.Trust), Name: node, Members: model.ListOf(s.TrustedBy(node)...)})
		}
	}
	return grants
}

// lostTrust reports whether a node of the lost cluster trusted another one.
func lostTrust(lost model.LostAccess, trusting, trusted string) bool {
	return !slices.ContainsFunc(lost.Grants, func(g model.LostGrant) bool {
		return g.Way == string(access.Trust) && g.Name == trusting && !slices.Contains(g.Members.Items(), trusted)
	})
}

// DistrustedBeforeRestore reports whether an unfinished restore has recorded that a node with one name refused a node with another.
func (s *State) DistrustedBeforeRestore(trusting, trusted string) bool {
	if !s.Unfinished() || !slices.Contains(s.Backup.After.Nodes, trusted) {
		return false
	}

	for _, slot := range s.Backup.After.Slots {
		if !lostTrust(slot.Access, trusting, trusted) {
			return true
		}
	}
	return false
}

// widerTrust compares the trust of the nodes in pairs with that of the lost nodes that they stand for.
func (s *State) widerTrust(lost model.LostAccess, pairs map[string]model.LostToken) (changes []access.Change) {
	for _, node := range cow.SortedKeys(pairs) {
		added := slices.DeleteFunc(s.TrustedBy(node), func(trusted string) bool {
			return trusted == node || lostTrust(lost, pairs[node].Node, cmp.Or(pairs[trusted].Node, trusted))
		})
		if len(added) > 0 {
			changes = append(changes, access.Change{Grant: access.Grant{Way: access.Trust, Node: node, Members: added}})
		}
	}
	return changes
}
