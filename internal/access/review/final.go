package review

import (
	"cmp"
	"slices"

	"github.com/keyferry/keyferry/internal/cluster/fsm"
	"github.com/keyferry/keyferry/internal/sys/text"
)

// declared has the consequences that two states do not show, by action.
var declared = map[string][]Consequence{
	"key.destroy":         {{Final, "The key is destroyed", "Only a backup or escrow can bring it back, and its backups may be deleted from now on."}},
	"key.remove-here":     {{Final, "The key is deleted from this token", "It comes back only from another node, a backup or escrow."}},
	"keys.confirm-loss":   {{Final, "The keys are given up", "Their last backups may be deleted from now on."}},
	"deletions.confirm":   {{Final, "The keys are destroyed on the other nodes", "Only a backup or escrow can bring them back."}},
	"destructions.forget": {{Final, "The orders to destroy are forgotten", "Those keys can come back."}},
	"slot.forget":         {{Final, "The protections of the removed tokens are forgotten", "Their keys can come back into any slot."}},
	"account.remove":      {{Final, "The account is deleted", "So are its second factors, its API tokens and its shares as a custodian."}},
	"escrow.master-gone":  {{Final, "The master escrow key is no longer listed", "No key can be kept in escrow for it."}},
	"destination.remove":  {{Keys, "The destination gets no more backups", "Its files stay, but no longer count as backups."}},
}

func (c *comparison) compareSettings(label string) {
	was := c.Before.Slots[label]
	is := c.After.Slots[label]
	if is.Label == "" { // it keeps them without tokens
		return
	}

	c.comparePolicies(" in slot "+label, was.Policies, is.Policies)
	if is.Isolated && !was.Isolated {
		c.add(Programs, "Slot "+label, "People and API tokens can use it only with a role that names it.")
	}
	if is.Sync.Seal && !was.Sync.Seal {
		c.add(Final, "Slot "+label, "Its keys become non-extractable. No further node or backup can get them after that.")
	}

	for _, name := range sorted(c.After.SigningClients) {
		if c.After.SigningClients[name].SealsIn(label) && !c.Before.SigningClients[name].SealsIn(label) {
			c.add(Final, "Client "+name, "Keys that it creates or has created with CKA_EXTRACTABLE=false become non-extractable once they are "+
				"copied and backed up. No further node or backup can get them after that.")
			if unable := slices.DeleteFunc(sorted(is.Seats), func(node string) bool { return is.Seats[node].Family == "" }); len(unable) > 0 {
				c.add(Keys, "Slot "+label, "Keys stay extractable on %s, where the HSM cannot change that.", text.Some(unable, maxNames))
			}
		}
	}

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
	if loss, _ := c.Command.(*fsm.ConfirmLoss); loss == nil || !loss.Certificates {
		c.review.Consequences = append(c.review.Consequences, declared[c.Act]...)
	}
	if c.Act == "certificate.revoke" {
		c.add(Final, "The certificate is revoked", "This cannot be undone: %s.", c.Detail)
		c.add(Next, "Sign and publish a new CRL", "Programs accept the certificate until they have it.")
	}

	if act, _ := c.Command.(*fsm.BeginAct); act != nil && act.Revokes.Entry.Serial != "" {
		r := act.Revokes.Entry
		c.add(Final, "The certificate is revoked", "This cannot be undone: serial number %s, subject %s.", r.Serial, cmp.Or(r.Subject, "not known"))
		c.add(Next, "Publish the new CRL", "Programs accept the certificate until they have it.")
	}

	for _, node := range sorted(c.Before.Nodes) {
		if _, stays := c.After.Nodes[node]; stays {
			continue
		}

		if remove, _ := c.Command.(*fsm.RemoveNode); remove != nil && remove.Stolen {
			c.add(Final, "Node "+node, "Its HSM can never join again. All API tokens, client secrets and enrollment codes end at once.")
		} else {
			c.add(Final, "Node "+node, "Leaves the cluster, and needs a new invitation to come back. Its HSM keeps its keys.")
		}

		c.checkOwner(node)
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
		c.add(Final, "Backups need smart cards", "The recovery code alone never again opens the keys in new backups.")
		for _, label := range c.After.Labels() {
			if c.After.Slots[label].WrappingKey().ID != "" {
				c.add(Keys, "Backups of slot "+label, "The cards do not protect keys under its wrapping key: its shares open them, with the recovery code.")
			}
		}
	}

	if was.Code.Digest() != "" && was.Code.Digest() != is.Code.Digest() {
		c.add(Next, "Keep the previous recovery code", "Earlier backups open only with it.")
	}
	if c.Waits {
		c.add(Next, "Approval", "The action waits until other people have approved it.")
	}
}

// checkOwner says if the owner key leaves with a node.
func (c *comparison) checkOwner(node string) {
	const effect = "Without it, no node can join or renew its certificate until you replace the owner."
	switch holds, known := c.peers.HoldsOwner(node); {
	case slices.ContainsFunc(sorted(c.After.Nodes), func(other string) bool { has, _ := c.peers.HoldsOwner(other); return has }):
	case holds:
		c.add(Final, "Owner key", "Only %s has it. "+effect, node)
	case !known:
		c.add(Final, "Owner key", "No other online node has it, so %s may. "+effect, node)
	}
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
