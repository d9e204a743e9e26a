package review

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/internal/text"
)

// ResetsByLink reports whether a command gives an existing account a link, and not a temporary password.
func ResetsByLink(cmd commands.Command) bool {
	reset, is := cmd.(*commands.ResetPassword)
	return is && reset.Link != nil
}

// describeProviderChange names the company accounts that may lose their login. next is zero if the provider is removed.
func (c *comparison) describeProviderChange(next model.Provider) {
	old := c.Before.Provider
	accounts := rules.CompanyAccounts(c.Before)
	if len(accounts) == 0 {
		return
	}

	subject := "Company accounts: " + text.And(accounts)
	switch {
	case next.Issuer != old.Issuer:
		c.add(Final, subject, "Their sessions and API tokens end. They are bound to %s, so each needs a new link for another provider.", old.Issuer)
	case next.ClientID != old.ClientID:
		c.add(Final, subject, "Some providers, such as Entra ID, give people other subjects for each client. Each account then needs a new link.")
	}
}

// describeReset is for an account that gets a link, or that stops being a company account.
func (c *comparison) describeReset(cmd *commands.ResetPassword) {
	subject := "Account " + cmd.Name
	if cmd.Link == nil {
		if c.Before.Accounts[cmd.Name].IsCompany() {
			c.add(Final, subject, "It becomes a local account. The identity provider can then neither end its login nor withhold its roles.")
		}
		return
	}

	c.add(Final, subject, "Its password, passkeys, certificates and earlier binding stop working. Nobody can log in to it until the link is used.")
}

// compareCompanyLogin is for a change of an account in a cluster with company accounts.
func (c *comparison) compareCompanyLogin(name string) {
	for _, sentence := range LiftedGroups(c.Before.Accounts[name], c.After.Accounts[name].Roles) {
		c.add(Access, "Account "+name, "%s", sentence)
	}
	if !rules.HasCompanyAccounts(c.After) {
		return
	}

	if obstacles := fsm.RestoreObstacles(c.After); len(obstacles) > 0 && len(fsm.RestoreObstacles(c.Before.Whole())) == 0 {
		c.add(Keys, "New backups could not be restored", "Keep an earlier one until that is solved: %s.", obstacles[0])
	}
}

// LiftedGroups returns a sentence for each role that an account keeps, but not with the group that it has required.
func LiftedGroups(was model.Account, roles []model.RoleGrant) (sentences []string) {
	for _, old := range was.Roles {
		i := slices.IndexFunc(roles, func(r model.RoleGrant) bool { return r.Role == old.Role })
		if i < 0 || old.Group == "" || old.Group == roles[i].Group {
			continue
		}

		lifted := "The role " + old.Role + " no longer requires the group " + old.Group
		if roles[i].Group == "" {
			sentences = append(sentences, lifted+", so the person keeps it outside that group.")
		} else {
			sentences = append(sentences, lifted+", but the group "+roles[i].Group+".")
		}
	}
	return sentences
}

// listExposedClientSecret is for the removal of a node.
func (c *comparison) listExposedClientSecret() {
	if c.Before.Provider.Issuer != "" {
		c.add(Next, "Company login", "The node knows the client secret. At the provider, replace the secret and remove the node's redirect address. "+
			"Then enter the new secret here.")
	}
}
