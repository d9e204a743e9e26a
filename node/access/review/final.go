package review

import (
	"cmp"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
)

func (c *comparison) compareSettings(label string) {
	was := c.Before.Slots[label]
	is := c.After.Slots[label]
	if is.Label == "" { // it keeps them without tokens
		return
	}

	c.comparePolicies(" in slot "+label, was.Policies, is.Policies)
	if is.Sync.Deletions > 0 && was.Sync.Deletions == 0 {
		c.add(Keys, "Slot "+label, "A key that a program deletes on one node will be destroyed on all.")
	}

	waiting := slices.DeleteFunc(sorted(is.Seats), func(node string) bool {
		seat, _ := c.seatAfter(label, node)
		return !unattended(was.Seats[node]) || unattended(seat)
	})
	if len(waiting) > 0 {
		c.add(Next, "Slot "+label, "Stays closed after each restart of %s, until people activate it.", text.Some(waiting, maxNames))
	}
}

func (c *comparison) compareCluster() {
	if c.Act == "certificate.revoke" {
		c.add(Final, "The certificate is revoked", "This cannot be undone: %s.", c.Detail)
		c.add(Next, "Sign and publish a new CRL", "Programs accept the certificate until they have it.")
	}

	if act, _ := c.Command.(*commands.BeginAct); act != nil && act.Revokes.Entry.Serial != "" {
		r := act.Revokes.Entry
		c.add(Final, "The certificate is revoked", "This cannot be undone: serial number %s, subject %s.", r.Serial, cmp.Or(r.Subject, "not known"))
		c.add(Next, "Publish the new CRL", "Programs accept the certificate until they have it.")
	}

	for _, node := range sorted(c.Before.Nodes) {
		if _, stays := c.After.Nodes[node]; stays {
			continue
		}

		if remove, _ := c.Command.(*commands.RemoveNode); remove != nil && remove.Stolen {
			c.add(Final, "Node "+node, "Its HSM can never join again. All API tokens, client secrets and enrollment codes end at once.")
		} else {
			c.add(Final, "Node "+node, "Leaves the cluster, and needs a new invitation to come back. Its HSM keeps its keys.")
		}

		if loss := OwnerKeyLoss(c.Before, c.peers, node); loss != "" {
			c.add(Final, "Owner key", "%s", loss)
		}
		if left := sorted(c.After.Nodes); len(left) == 1 {
			c.add(Next, "Only "+left[0]+" remains", "If it fails, programs stop signing, and its keys are at best in backups.")
		}
		if away := slices.DeleteFunc(slices.Clone(c.offline), func(other string) bool { return other == node }); 2*len(away) >= len(c.After.Nodes) {
			c.warn("The cluster may lose its majority, because these nodes are offline: " + text.Some(away, maxNames) + ".")
		}
	}

	was := c.Before.Backup
	is := c.After.Backup
	if was.Cards.Need == 0 && is.Cards.Need > 0 {
		c.add(Final, "Backups need smart cards", "The recovery code alone never again opens the keys in new backups. Older backups still open as before.")
		for _, label := range c.After.Labels() {
			if c.After.Slots[label].WrappingKey().ID != "" {
				c.add(Keys, "Backups of slot "+label, "The cards do not protect keys under its wrapping key: its shares open them, with the recovery code.")
			}
		}
	}

	if choice, _ := c.Command.(*commands.ProtectBackups); choice != nil {
		holders := slices.Compact(slices.Sorted(slices.Values(choice.Holders)))
		c.add(Keys, "New backups", "Their keys open only with the recovery code and the cards of %d of these people: %s.", choice.Need, text.And(holders))
	}

	if was.Code.Digest() != "" && was.Code.Digest() != is.Code.Digest() {
		c.add(Keys, "Earlier backups", "They open only with the previous recovery code. Keep that paper until Keyferry says that you may destroy it.")
	}
	if c.Waits {
		c.add(Next, "Approval", "The action waits until other people have approved it.")
	}
}

// OwnerKeyLoss says that the owner key leaves the cluster if a member is removed, or may. Otherwise it returns "".
func OwnerKeyLoss(s *state.State, peers Peers, node string) string {
	const effect = "Without it, no node can join or renew its certificate until you replace the owner."
	for other := range s.Nodes {
		if has, _ := peers.HoldsOwner(other); has && other != node {
			return ""
		}
	}

	_, member := s.Nodes[node]
	switch holds, known := peers.HoldsOwner(node); {
	case member && holds:
		return "Only " + node + " has it. " + effect
	case member && !known:
		return "No other online node has it, so " + node + " may. " + effect
	}
	return ""
}

// listNodesLeftOut names the tokens that an action for some nodes leaves as they are.
func (c *comparison) listNodesLeftOut() {
	if !slices.Contains([]string{"slot.set-mode", "slot.change-code", "slot.deactivate"}, c.Act) {
		return
	}
	left := slices.DeleteFunc(sorted(c.Before.Slots[c.Slot].Seats), func(node string) bool {
		return slices.Contains(c.Nodes, node) && !slices.Contains(c.offline, node)
	})
	if len(left) > 0 {
		c.add(Next, "Other nodes", "Nothing changes on %s.", text.Some(left, maxNames))
	}
}
