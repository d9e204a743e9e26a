package peoplecmd

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/outbound"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

func providerCommand(a *base.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "provider",
		Short: "Show, set or remove the identity provider for the company login",
		Long: `Show the OpenID Connect provider through which people log in, and the redirect addresses that it
must allow. More in docs/reference/logins.md.`,
		Args: cobra.NoArgs,
		RunE: base.Call(a, api.GetProvider, nil, providerTable),
	}
	c.AddCommand(providerSet(a), &cobra.Command{
		Use:   "remove",
		Short: "End the company login; its accounts stay, but cannot log in",
		Args:  cobra.NoArgs,
		RunE:  a.Saying("The identity provider is removed.", base.Call(a, api.RemoveProvider, nil, nil)),
	})
	return c
}

func providerTable(v outbound.ProviderStatus, row func(...any)) {
	if p := v.Provider; p.Issuer == "" {
		row("Issuer", `none: set one with "keyferry people provider set"`)
	} else {
		row("Issuer", p.Issuer)
		row("Client ID", p.ClientID)
		row("Scopes", strings.TrimSpace("openid "+p.Scopes))
		row("Claim with the groups", p.GroupsClaim)
	}

	for _, address := range v.RedirectAddresses {
		row("Redirect address", address)
	}
	for _, warning := range v.Warnings() {
		row("Warning", warning)
	}
}

func providerSet(a *base.App) *cobra.Command {
	var clientID, scopes, claim string
	server := base.OutboundFlags{Replace: true}
	c := &cobra.Command{
		Use:   "set ISSUER",
		Short: "Test an identity provider, and set it for all nodes",
		Long: `Test an OpenID Connect provider from this node, and set it for all nodes. ISSUER is its URL. Its
servers must be in allowed_addresses in the configuration file of each node.

The command asks for the client secret. While the issuer stays the same, each setting that you leave
out stays too, and so does the secret if you enter none.`,
		Args: cobra.ExactArgs(1),
		RunE: base.Call(a, api.PutProvider, func(c *cobra.Command, args []string) (q outbound.ProviderSettings, err error) {
			q.Issuer = args[0]
			q.ClientID = clientID
			q.Scopes = base.IfChanged(c, "scopes", scopes)
			q.GroupsClaim = base.IfChanged(c, "groups-claim", claim)
			if q.CA, _, err = server.Read(c); err != nil {
				return q, err
			}

			q.ClientSecret, err = server.Secret(a, "Client secret")
			return q, err
		}, providerTable),
	}

	c.Flags().StringVar(&clientID, "client-id", "", "the `ID` under which the provider knows the cluster")
	server.AddIssuerFlag(c)
	c.Flags().StringVar(&scopes, "scopes", "", "`scopes` to request besides openid, separated by spaces or commas")
	c.Flags().StringVar(&claim, "groups-claim", "", "the `claim` of the ID token that has the groups (default: groups)")
	return c
}

func personLink(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "link ACCOUNT",
		Short: "Print a one-time link that binds an account to the company login",
		Long: `Print a one-time link with which the person binds the account to their company login, and adds a
passkey. The password, passkeys, certificates, earlier binding, sessions and API tokens of the account
end at once. "keyferry people reset-password" makes it a local account again.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			link, err := api.LinkPerson.Call(c.Context(), a.Client(), personRef(args))
			return showLink(a, link, err)
		},
	}
}

func showLink(a *base.App, l api.PersonLink, err error) error {
	if err != nil {
		return err
	}
	err = a.Print(l, func(row func(...any)) {
		row("Account", l.Name)
		row("Link", l.Link)
		row("", "It is shown only once. "+words.LinkAdvice)
		if l.Warning != "" {
			row("Warning", l.Warning)
		}
	})
	if err == nil && l.Waits != "" { // not done yet, so no success
		return errors.New(l.Waits)
	}
	return err
}

const groupUsage = "`role=group`: the role has an effect only while the company login has this group; can be repeated"

// parseGroupedRoles reads the values of --role and --group. withoutGroup has the roles whose group is given as empty.
func parseGroupedRoles(roleFlags, groupFlags []string) (roles []model.RoleGrant, withoutGroup []string, err error) {
	if roles, err = parseRoles(roleFlags); err != nil {
		return nil, nil, err
	}

	for _, text := range groupFlags {
		role, group, complete := strings.Cut(text, "=")
		i := slices.IndexFunc(roles, func(r model.RoleGrant) bool { return r.Role == role })
		if i < 0 || !complete {
			return nil, nil, fmt.Errorf("--group %q must be ROLE=GROUP, for a role that --role gives", text)
		}
		if roles[i].Group != "" || slices.Contains(withoutGroup, role) {
			return nil, nil, fmt.Errorf("the role %s can require only one group", role)
		}

		roles[i].Group = group
		if group == "" {
			withoutGroup = append(withoutGroup, role)
		}
	}
	return roles, withoutGroup, nil
}

// groupFlags returns the values of --group that give these roles.
func groupFlags(roles []model.RoleGrant) (flags []string) {
	for _, r := range roles {
		if r.Group != "" {
			flags = append(flags, r.Role+"="+r.Group)
		}
	}
	return flags
}
