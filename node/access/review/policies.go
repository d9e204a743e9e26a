package review

import (
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/coverage/explain"
)

// policySubject names a policy. where names its slot.
func policySubject(act, where string) string {
	return "Policy on “" + model.PlainAct(act) + "”" + where
}

// comparePolicies lists those that need fewer approvals. where names their slot.
func (c *comparison) comparePolicies(where string, was, is map[string]model.Policy) {
	c.listCoveredExports(was, is)

	_, leavesSet := c.Command.(*commands.LeavePolicySet)
	var ended []string
	for _, act := range sorted(was) {
		switch subject, needs := policySubject(act, where), is[act].Needs; {
		case needs == 0 && act == "escrow.recover" && !leavesSet: // a set leaves this policy while a key is in escrow
			c.add(Keys, subject, "Without it, nobody can recover a key from escrow.")
		case needs == 0 && leavesSet:
			ended = append(ended, act)
		case needs < was[act].Needs:
			c.add(Access, subject, "The action needs %s instead of %d.", text.Plural(needs, "approval"), was[act].Needs)
		case was[act].Signed && !is[act].Signed:
			c.add(Access, subject, "Approvals no longer need a passkey.")
		}
	}

	if len(ended) == 0 {
		return
	}

	c.add(Access, "One person with the role", "These actions lose their policy%s: %s.", where, explain.Acts(ended))
	if len(is) > 0 {
		c.add(Next, "Policies that stay", "%s.", explain.Acts(sorted(is)))
	}
}

// listCoveredExports names the open exports that end because policies change from was to is.
func (c *comparison) listCoveredExports(was, is map[string]model.Policy) {
	if cow.Same(was, is) {
		return
	}

	for _, name := range sorted(c.Before.Exports) {
		e := c.Before.Exports[name]
		covers := func(act string) bool { return c.Before.NewlyGuards(is[act], e) }
		if _, stays := c.After.Exports[name]; !stays && slices.ContainsFunc(sorted(is), covers) {
			c.add(Programs, "Export from slot "+e.Slot+" to "+explain.Recipient(e.Recipient, e.Fingerprint),
				"It is closed, because it was opened before this policy. To continue, open it again with the approvals.")
		}
	}
}

// warnOfGapsInSets names the slots whose own set depends on a policy that the command removes elsewhere.
func (c *comparison) warnOfGapsInSets() {
	for _, set := range explain.BrokenSets(c.Before, c.After, c.Before.Hidden()) {
		c.add(Access, "Two-person rule of slot "+set.Slot, "It no longer holds, because %s.", set.Why)
	}
}

// noteNodePolicy says that the cluster keeps the policy that it got with a slot's set.
func (c *comparison) noteNodePolicy() {
	cmd, leavesSet := c.Command.(*commands.LeavePolicySet)
	if !leavesSet || cmd.Slot == "" {
		return
	}

	if _, stays := c.After.Policies["node.remove"]; stays {
		c.add(Next, policySubject("node.remove", ""), "It belongs to the cluster, and stays. If it is no longer needed, remove it from the cluster's policies.")
	}
}

// describeSet says what a set of policies requires from now on, and what it cannot prevent.
func (c *comparison) describeSet(cmd *commands.AdoptPolicySet) {
	set, err := model.PolicySetNamed(cmd.Set)
	if err != nil {
		return // the cluster refuses the command
	}

	approvers, _ := state.SetApprovers(c.Before, cmd.Slot)
	who := "the security officers"
	labels := sorted(c.Before.Slots)
	if cmd.Slot != "" {
		who = "the own officers of slot " + cmd.Slot
		labels = []string{cmd.Slot}
	}

	if cmd.Signed {
		approvers = slices.DeleteFunc(approvers, func(name string) bool { return !c.Before.Accounts[name].CanSignApprovals() })
		who += " who have a passkey"
		c.add(Final, "Passkeys", "Each approval under the set must be signed with a passkey. A new passkey for an approver needs approval too.")
	}

	added := state.MissingPolicies(set, c.Before, cmd.Slot)
	c.add(Final, set.Title, "You cannot switch this off alone. The approvers are %s: %s. "+
		"Nobody approves their own request, and one from a node's command line needs two approvals.", who, text.And(approvers))
	if len(approvers) == 2 && cmd.Slot == "" { // for a slot, a security officer can ask in the place of one of them
		c.add(Final, "No spare approver", "If %s or %s can no longer log in, the other cannot get approvals, not even for a new password, "+
			"a new officer or switching this off. It is safer to appoint a third officer first.", approvers[0], approvers[1])
	}

	if cmd.Slot != "" && !state.GuardsNodes(c.Before) {
		c.add(Final, policySubject("node.remove", ""), "The cluster gets this policy too, because a node leaves with its token of the slot. "+
			"A second security officer approves.")
	}

	if len(added) > 0 {
		c.add(Next, "Approval is needed for "+text.Plural(len(added), "more action"), "%s.", explain.Acts(added))
	}

	kept := slices.DeleteFunc(set.Acts(cmd.Slot), func(act string) bool {
		p, exists := c.Before.Policy(cmd.Slot, act)
		changes := cmd.Signed && !p.Signed
		return !exists || changes || model.AsInSets(p, cmd.Signed)
	})
	if len(kept) > 0 {
		c.add(Next, "Policies that stay as they are", "%s.", explain.Acts(kept))
	}

	if cmd.Slot == "" {
		c.listUnfinishedSetup()
	}

	c.listAutomaticSlots(labels)
	c.listDeletingClients(labels)
	c.listBeyondPolicies(labels)
	c.warnOfSharedLogins()
}

// listUnfinishedSetup names the steps of the setup that are quicker before the set is in force.
func (c *comparison) listUnfinishedSetup() {
	var steps []string
	if len(c.Before.Nodes) == 1 {
		steps = append(steps, "inviting nodes")
	}
	if c.Before.Backup.Code.Digest() == "" {
		steps = append(steps, "creating the recovery code")
	}
	if len(c.Before.Slots) == 0 {
		steps = append(steps, "creating slots")
	}

	if len(steps) > 0 {
		c.add(Next, "If you are still setting up", "You will need approval for %s. To avoid waiting for it, do that first.", text.And(steps))
	}
}

// listAutomaticSlots names the slots whose nodes continue to copy keys, because what nodes do automatically needs no approval.
func (c *comparison) listAutomaticSlots(labels []string) {
	automatic := slices.DeleteFunc(slices.Clone(labels), func(label string) bool { return c.Before.Slots[label].Sync.Mode != model.Automatic })
	if len(automatic) > 0 {
		c.add(Next, "Automatic synchronization continues", "New keys in %s still reach the nodes that have the slot now.", text.Some(automatic, maxNames))
	}
}

// listDeletingClients names the clients that can no longer delete keys, because a program cannot wait for approval.
func (c *comparison) listDeletingClients(labels []string) {
	for _, name := range sorted(c.Before.Clients) {
		client := c.Before.Clients[name]
		deletes := slices.Contains(client.Rights, model.RightDelete) && !client.Ended() && !c.Before.GuardsDestructionIn(client.Slot)
		if deletes && slices.Contains(labels, client.Slot) {
			c.add(Programs, "Client "+name, "It can no longer delete keys, because a program cannot wait for approval.")
		}
	}
}

// listBeyondPolicies names who can take or delete keys of some slots without Keyferry, and so without approval.
func (c *comparison) listBeyondPolicies(labels []string) {
	reaching := map[string]bool{}
	for _, label := range labels {
		reaching[label] = true
		for _, master := range c.Before.MastersOf(label) {
			reaching[c.Before.Escrow.Masters[master].Slot] = true
		}
	}

	known := slices.DeleteFunc(sorted(reaching), func(label string) bool {
		seats := slices.Collect(maps.Values(c.Before.Slots[label].Seats))
		return !slices.ContainsFunc(seats, func(s model.Seat) bool { return s.Mode == model.Manual })
	})

	sentences := []string{"Root on a node, and programs that have a slot's authentication code, reach the HSM without Keyferry."}
	if len(known) > 0 {
		sentences = append(sentences, "So does each person who knows the code of "+text.Some(known, maxNames)+". To prevent that, use shared mode.")
	}
	if c.Before.Backup.Code.Digest() != "" && c.Before.Backup.Cards.Need == 0 {
		sentences = append(sentences, "The recovery code alone opens the keys in backups, unless you require smart cards as well.")
	}
	c.add(Next, "What no policy prevents", "%s", strings.Join(sentences, " "))
}

// warnOfSharedLogins names the accounts to which somebody else than their owner can log in. That person could ask in one name, and approve in another.
func (c *comparison) warnOfSharedLogins() {
	shared := slices.DeleteFunc(sorted(c.After.Accounts), func(name string) bool {
		a := c.After.Accounts[name]
		isOfficer := a.Has(model.SecurityOfficer) || a.Has(model.CryptoOfficer)
		return a.Disabled || !isOfficer || (!a.MustChange && len(a.Foreign()) == 0)
	})

	ways := "a temporary password or a certificate"
	if slices.ContainsFunc(shared, func(name string) bool { return c.After.Accounts[name].IsCompany() }) {
		ways = "a link, " + ways
	}
	if len(shared) > 0 {
		c.warn("Another person has set " + ways + " for " + text.And(shared) + ", and could use it to act as two people. " +
			"Have the owner replace it first.")
	}
}
