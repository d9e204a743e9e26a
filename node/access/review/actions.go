package review

import (
	"cmp"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/coverage/explain"
)

// This file has the consequences that belong to an action itself, and that a comparison of two states does not show.

// declared has those that are always the same, by action.
var declared = map[string][]Consequence{
	"key.remove-here":   {{Final, "The key is deleted from this token", "It comes back only from another node, a backup or escrow."}},
	"deletions.confirm": {{Final, "The keys are destroyed on the other nodes", "Only a backup or escrow can bring them back."}},
	"account.remove": {
		{Final, "The account is deleted", "So are its roles, its second factors, its API tokens and its shares as a custodian."},
		{Next, "Its actions stay in the audit log", "They are marked as those of a removed account."},
	},
	"escrow.master-gone": {{Final, "The master escrow key is no longer listed", "No key can be kept in escrow for it."}},
	"destination.remove": {{Keys, "The destination gets no more backups", "Its files stay, but no longer count as backups."}},
}

func (c *comparison) describeAction() {
	for _, d := range declared[c.Act] {
		c.add(d.Kind, d.Subject, "%s", d.Text)
	}

	switch cmd := c.Command.(type) {
	case *commands.DestroyKey:
		c.describeDestruction(cmd)
	case *commands.ConfirmLoss:
		c.describeGivingUp(cmd)
	case *commands.ForgetDestroyed:
		c.add(Final, "The orders to destroy are forgotten", "Keys that were destroyed before %s can come back.", cmd.Before.UTC().Format(time.DateOnly))
	case *commands.IssueClientCode:
		c.describeEnrollment(c.Before.Clients[cmd.Name])
	case *commands.AdoptPolicySet:
		c.describeSet(cmd)
	case *commands.OpenExport:
		c.describeOpenExport(cmd)
	case *commands.SetDestination:
		c.describeNewSSHKey(cmd.Destination)
	case *commands.RemoveNode:
		c.listExposedSSHKeys()
		c.listExposedClientSecret()
	case *commands.SetProvider:
		c.describeProviderChange(cmd.Provider)
	case *commands.RemoveProvider:
		c.describeProviderChange(model.Provider{})
	case *commands.ResetPassword:
		c.describeReset(cmd)
		c.compareCompanyLogin(cmd.Name)
	case *commands.PutAccount:
		c.compareCompanyLogin(cmd.Name)
	case *commands.BeginAct:
		if cmd.Act == model.ActExport {
			c.describeExport(cmd)
		}
	}
}

func (c *comparison) describeDestruction(cmd *commands.DestroyKey) {
	subject := "Key " + cmp.Or(cmd.Label, cmd.Key)
	c.add(Final, subject, "It is destroyed on every node, with the certificates that only it has. "+
		"A copy that appears later is destroyed too, and it is no longer imported from packages.")

	way := catalog.FallbackOf(c.Before, cmd.Slot, cmd.Key)
	switch {
	case way.Backup.Carried():
		c.add(Keys, subject, "Afterwards it %s.", way.Words())
	case way.Backup.File != "":
		c.add(Keys, subject, "Afterwards it %s. Its last backup stays for 14 more days.", fleeting(way.Words()))
	case way.Escrow:
		c.add(Keys, subject, "Afterwards it %s.", way.Words())
	default:
		c.warn(subject + " will be lost for good: it " + way.Words() + ".")
	}

	c.add(Next, "Its signatures stay valid", "Revoke its certificates if they should no longer be trusted.")
	c.add(Next, "Other copies", "Downloaded backups, backups for an earlier recovery code, and those made with the HSM's tools may still have the key.")
	c.describeRecipients(cmd.Key)
}

// describeGivingUp names the vanished keys whose loss a person confirms.
func (c *comparison) describeGivingUp(cmd *commands.ConfirmLoss) {
	if cmd.Certificates {
		return
	}

	all := map[string]string{}
	for _, v := range c.Before.Vanished {
		if v.Slot == cmd.Slot {
			all[v.Key.Fingerprint] = cmp.Or(v.Key.Label, v.Key.ID)
		}
	}

	names := map[string]string{}
	for _, fp := range cmd.Keys {
		names[fp] = cmp.Or(all[fp], fp)
	}
	c.add(Final, "The keys are given up", "The alert ends for %s, whose last backups stay for 14 more days.", someKeys(names))
}

// describeEnrollment says what a new enrollment code does to a client.
func (c *comparison) describeEnrollment(client model.Client) {
	subject := "Client " + client.Name
	switch {
	case client.InDoubt() && client.OpenUntil.IsZero():
		c.add(Final, subject, "It is opened without an end. Its earlier credential never works again.")
		c.add(Next, subject, "It may have been closed in the changes that the cluster has lost. To keep it closed, close it before you create the code.")
	case client.InDoubt():
		c.add(Final, subject, "It stays closed. Its earlier credential never works again.")
	case client.Unseen: // it has no secret that could stop working
	case client.OnNodes:
		c.add(Programs, subject, "Its PIN stops working at once on all nodes. Its programs cannot use keys until they log in with the new one.")
	case client.Enrolled() && client.Replicas:
		c.add(Next, subject, "The current credential keeps working after it is replaced, so that no copy fails. If it was exposed, revoke the client instead.")
	case client.Enrolled():
		c.add(Programs, subject, "The machine %s keeps its access until the code is used, and loses it then. If it was stolen, revoke the client instead.",
			client.Machine.Name)
	default:
		c.add(Programs, subject, "An earlier enrollment code stops working.")
	}
}

// compareIsolation says who can no longer work with a slot, or who sees it from now on.
func (c *comparison) compareIsolation(label string) {
	is, stays := c.After.Slots[label]
	if !stays || is.Isolated == c.Before.Slots[label].Isolated {
		return
	}

	subject := "Slot " + label
	if !is.Isolated {
		c.add(Access, "Everybody with a role", "Sees slot %s with its keys, certificates, clients, requests and jobs, and all its past audit entries.", label)
		return
	}

	people := c.Before.AudienceOf(label)
	excluded := ""
	if len(people.Excluded) > 0 {
		excluded = " These accounts and their API tokens can no longer work with it: " + text.And(people.Excluded) + "."
	}

	c.add(Programs, subject, "People and API tokens can use it only with a role that names it.%s", excluded)
	if len(people.Members) == 0 {
		c.add(Programs, subject, "No role names it yet, so nobody can activate it or work with its keys in WebConf until you give somebody one.")
	}

	split, _ := is.Newest()
	outside := slices.DeleteFunc(split.Holders(), func(name string) bool { return slices.Contains(people.Members, name) })
	if len(outside) > 0 {
		c.add(Keys, subject, "These custodians need a role that names the slot, or they cannot help to activate it: %s.", text.And(outside))
	}
}

// compareCustodians warns of a new shared authentication code that needs each of its custodians.
func (c *comparison) compareCustodians(label string) {
	was, _ := c.Before.Slots[label].Newest()
	is, _ := c.After.Slots[label].Newest()
	if is.Generation > was.Generation && is.Threshold == len(is.Holders()) {
		c.add(Keys, "Slot "+label, "%s", explain.AllNeeded)
	}
}
