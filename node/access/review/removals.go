package review

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

// This file has the consequences of removing keys, tokens, nodes and custodians' cards, and of giving up a history.

func (c *comparison) listRemovals() {
	for _, label := range sorted(c.Before.Slots) {
		c.listLeavingTokens(label)
	}

	switch cmd := c.Command.(type) {
	case *commands.RemoveNode:
		c.listRemovedNode(cmd)
	case *commands.ForgetSlot:
		c.listForgotten(cmd.Slot)
	case *commands.RemoveCustodianCard:
		c.listRemovedCard(cmd)
	case *commands.BeginAct:
		switch cmd.Act {
		case "key.remove-here":
			c.listRemovedKey(cmd)
		case model.ActRejoin, model.ActLeave:
			c.listGivenUp(cmd)
		}
	}
}

// listLeavingTokens says what becomes of the tokens that leave a slot, alone or with their node.
func (c *comparison) listLeavingTokens(label string) {
	slot := c.Before.Slots[label]
	leaving := slices.DeleteFunc(sorted(slot.Seats), func(node string) bool {
		_, stays := c.After.Slots[label].Seats[node]
		return stays
	})
	if len(leaving) == 0 {
		return
	}

	copies := c.Before.Whole().Copies(label, c.offline...)
	last := map[string]model.Held{}
	for _, node := range leaving {
		alone := copies.OnlyOn(node, leaving...)
		for _, k := range alone {
			last[k.Fingerprint] = k
		}
		c.listLeavingToken(label, node, len(alone) > 0)
	}
	c.listLastCopies(label, last, leaving)

	if len(leaving) == len(slot.Seats) {
		c.add(Next, "Slot "+label, "No other node has it, so it ends. Roles for it stay only while the cluster remembers it.")
	}
}

// listLeavingToken names the reasons for which a token cannot simply be taken back, or may have more on it than is known.
func (c *comparison) listLeavingToken(label, node string, hasLastCopies bool) {
	seat := c.Before.Slots[label].Seats[node]
	held := c.Before.Keys[label][node]
	subject := "Token of slot " + label + " on " + node
	remove, withNode := c.Command.(*commands.RemoveNode)

	const shared = "Only its custodians can activate it, with data that the cluster now deletes"
	switch isShared := seat.Mode == model.Shared || seat.Next > 0; {
	case isShared && withNode && remove.Stolen:
		c.add(Final, subject, shared+".")
	case isShared && withNode:
		c.add(Final, subject, shared+", so the keys on it are lost for good unless the node joins again with its data. "+
			"To keep the token usable, let the slot leave shared mode first.")
	case isShared:
		c.add(Final, subject, shared+", so the keys on it are lost for good. To keep the token usable, let the slot leave shared mode first.")
	case seat.Mode == model.Generated && seat.CodeRefused && hasLastCopies && !withNode:
		c.add(Next, subject, "The node keeps the stored code, which the token has refused. "+
			"If the token was only locked, unlock it and create the slot again: that tries the code once.")
	}

	if hasLastCopies && !withNode {
		fate := "It stays in the HSM with its keys."
		if seat.NoToken {
			fate = "The HSM did not show it. If it still exists, it keeps its keys."
		}
		c.add(Next, subject, "%s", fate)
	}

	// An active token is listed just before it is removed.
	if held.Reported.IsZero() && (withNode || seat.State != model.Active) {
		c.add(Keys, subject, "It is not known which keys are on it.")
	}

	doomed := map[string]string{}
	for fp, h := range held.List().All() {
		if _, ordered := c.Before.Destruction(label, fp); ordered {
			doomed[fp] = cmp.Or(h.Label, h.ID, fp)
		}
	}
	if len(doomed) > 0 {
		c.add(Keys, subject, "Keeps %s that Keyferry was to destroy everywhere.", someKeys(doomed))
	}

	for _, name := range sorted(c.Before.Apps) {
		if app := c.Before.Apps[name]; uses(app, label, node) && !getsCode(app, seat) { // compareApplications lists the others
			c.add(Programs, "Application "+name, "Uses slot %s on %s, whose token no longer gets the keys of the slot.", label, node)
		}
	}
}

// listLastCopies says what can restore the keys whose last copies leave some nodes.
func (c *comparison) listLastCopies(label string, keys map[string]model.Held, nodes []string) {
	if len(keys) == 0 {
		return
	}

	machine := ""
	if remove, _ := c.Command.(*commands.RemoveNode); remove != nil {
		machine = remove.Node
	}

	byLabel := slices.SortedFunc(maps.Values(keys), func(a, b model.Held) int {
		return cmp.Or(cmp.Compare(a.Label, b.Label), cmp.Compare(a.Fingerprint, b.Fingerprint))
	})
	subject := "Last copies in slot " + label
	ways := catalog.Sentences(catalog.FallbacksOf(c.Before.Whole(), label, byLabel, machine))
	c.add(Keys, subject, "%s.", fleeting(strings.Join(ways, ". "))) // listLosses binds the answer to these keys

	offline := slices.DeleteFunc(slices.Clone(c.offline), func(node string) bool {
		has := func(k model.Held) bool { return c.Before.Keys[label][node].List().Get(k.Fingerprint).Fingerprint != "" }
		return slices.Contains(nodes, node) || !slices.ContainsFunc(byLabel, has)
	})
	if len(offline) > 0 {
		c.add(Keys, subject, "Copies on offline nodes do not count: %s.", text.Some(offline, maxNames))
	}
}

// listRemovedKey covers the removal of a key from one token, and a new key that overwrites a PIV slot.
func (c *comparison) listRemovedKey(act *commands.BeginAct) {
	here := c.Nodes[0]
	seeing := c.Before.Slots[act.Slot].SameTokens()[here]
	if others := slices.DeleteFunc(slices.Clone(seeing), func(node string) bool { return node == here }); len(others) > 0 {
		c.add(Keys, "Slot "+act.Slot, "The key is also removed from %s, because that is the same token.", text.Some(others, maxNames))
	}

	alike := slices.DeleteFunc(c.Before.Slots[act.Slot].Lookalikes()[here], func(node string) bool { return slices.Contains(seeing, node) })
	if len(alike) > 0 {
		c.add(Keys, text.Some(alike, maxNames)+" may lose the key too", "The tokens have the same serial number, so they may be one token.")
	}
	if act.Detail != "" {
		detail := strings.ToUpper(act.Detail[:1]) + act.Detail[1:]
		if i := strings.LastIndex(detail, " from node/"); i >= 0 { // the audit log's names of nodes
			detail = detail[:i] + strings.ReplaceAll(detail[i:], " node/", " ")
		}
		c.add(Final, "Deleted with its certificates", "%s.", detail)
	}

	last := map[string]model.Held{}
	for _, k := range c.Before.Whole().Copies(act.Slot, c.offline...).OnlyOn(here, seeing...) {
		if slices.ContainsFunc(act.Keys.Items(), func(named model.ActKey) bool { return named.Fingerprint == k.Fingerprint }) {
			last[k.Fingerprint] = k
		}
	}
	c.listLastCopies(act.Slot, last, append([]string{here}, seeing...))
}

func (c *comparison) listRemovedNode(remove *commands.RemoveNode) {
	subject := "Node " + remove.Node
	_, member := c.Before.Nodes[remove.Node]
	if member {
		c.add(Next, subject, "The other nodes refuse its connections, and people who are logged in on it cannot change anything.")
	}
	if !remove.Stolen {
		return
	}

	if !member { // compareCluster says this of a member
		c.add(Final, subject, "Its HSM can never join again. All API tokens, client secrets and enrollment codes end at once.")
	}

	packages := 0
	for _, p := range c.Before.Packages {
		_, imported := p.Receipts[remove.Node]
		if c.now.Before(p.Expires) && (p.Source == remove.Node || (slices.Contains(p.Receivers, remove.Node) && !imported)) {
			packages++
		}
	}
	if packages > 0 {
		c.add(Final, "Packages", "This withdraws %s from or for the node.", text.Plural(packages, "package"))
	}

	invitations := 0
	for _, i := range c.Before.Invites {
		if i.Used == "" && c.now.Before(i.Expires) {
			invitations++
		}
	}
	if invitations > 0 {
		c.add(Final, "Invitations", "This withdraws %s, because the node may have seen the codes.", text.Plural(invitations, "open invitation"))
	}

	c.add(Next, "Replace its keys", "They are listed under \"Stolen nodes\" until each is marked as resolved.")
}

// declaresTheft reports whether the command shuts out a stolen node. Its confirmation must hold whatever that node reports meanwhile.
func (c *comparison) declaresTheft() bool {
	remove, _ := c.Command.(*commands.RemoveNode)
	return remove != nil && remove.Stolen
}

// listForgotten names the keys whose protections are forgotten, and the copies that can bring them back.
func (c *comparison) listForgotten(label string) {
	remembered := []model.Slot{c.Before.Slots[label]}
	for _, id := range sorted(c.Before.Removed) {
		remembered = append(remembered, c.Before.Removed[id])
	}

	alone := map[string]string{}
	var remaining []string
	for _, slot := range remembered {
		if slot.Label != label {
			continue
		}
		for fp, k := range slot.Removed.Keys {
			if !k.Deleted {
				alone[fp] = cmp.Or(k.Label, fp)
			}
		}
		for _, sentence := range catalog.Remaining(c.Before.Whole(), slot) {
			if !slices.Contains(remaining, sentence) {
				remaining = append(remaining, sentence)
			}
		}
	}

	c.add(Final, "Slot "+label, "Its tokens and keys then come back without their security levels, purposes and accounts, "+
		"and without the key domain, roles, isolation and policies of a removed slot. No token, key or stored code is deleted.")
	if len(alone) > 0 {
		c.add(Keys, "Slot "+label, "Keys that only the removed tokens have: %s.", text.Some(slices.Sorted(maps.Values(alone)), maxNames))
	}
	if len(remaining) > 0 {
		c.add(Keys, "Copies that can bring the keys back", "%s", fleeting(strings.Join(remaining, " ")))
	}
}

func (c *comparison) listRemovedCard(remove *commands.RemoveCustodianCard) {
	card := "Card " + model.CardCheck(remove.Point)
	c.add(Final, card, "No longer gives the shares of %s, unless it is found and registered again.", remove.Account)

	var slots, locked []string
	for _, share := range c.Before.SharesOn(remove.Point) {
		slots = append(slots, share.Slot)
		need := share.Split.Threshold
		if c.Before.Whole().Live(share.Slot, share.Split) >= need && c.After.Live(share.Slot, share.Split) < need {
			locked = append(locked, share.Slot)
		}
	}

	for _, label := range slices.Compact(locked) {
		c.add(Keys, "Slot "+label, "Too few custodians are left to activate it. Copy its keys elsewhere before it closes.")
	}
	if len(slots) > 0 {
		c.add(Next, "New authentication codes", "A security officer has to give %s a new code, which makes the card useless.", text.And(slices.Compact(slots)))
	}
	if slices.ContainsFunc(c.Before.Backup.Cards.Known, func(k model.BackupCard) bool { return slices.Equal(k.Point, remove.Point) }) {
		c.add(Next, card, "Also opens the keys in backups until a security officer replaces it there.")
	}
}

// listGivenUp covers the acts in which a node gives up its replicated state. listLosses names the copies in escrow that go with it.
func (c *comparison) listGivenUp(act *commands.BeginAct) {
	here := "Node " + c.Nodes[0]
	switch {
	case act.Act == model.ActRejoin:
		c.add(Final, here, "Gives up the changes that only its side has, and takes the data of the other nodes at its next start. Its tokens stay as they are.")
		c.add(Next, "Repeat the changes that are still needed", "The node saves its audit log in a signed file.")
	case len(c.Before.Nodes) == 1:
		c.add(Final, "Cluster "+c.Before.Cluster.Name,
			"Ends, with its accounts, settings and recovery code. Its data and audit log are set aside in the data directory.")
		c.add(Next, here, "Starts as a new node, which can restore, join or create a cluster. No token is deleted, and it uses its admin token again.")
		if len(c.Before.Slots) > 0 {
			c.add(Next, "The empty slots are removed", "Their tokens stay in the HSM. "+
				"If a token was in generated mode, this node uses it again when you create a slot with the old slot's label. "+
				"Delete the other tokens with the tool of the HSM if you need their labels.")
		}
	default:
		c.add(Next, here, "Forgets the cluster at its next start. It keeps its tokens and their authentication codes.")
		if len(act.Keys.Items()) > 0 {
			c.add(Keys, "Escrow", "No node has confirmed that the cluster has all changes of this one, so its copies in escrow count as given up.")
		}
	}
}
