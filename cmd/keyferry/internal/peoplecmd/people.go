package peoplecmd

import (
	"errors"
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/spf13/cobra"
)

// PeopleCommand returns "keyferry people".
func PeopleCommand(a *base.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "people",
		Short: "List people; create and remove their accounts, change roles, reset passwords",
		Long: `Each person has one account for WebConf on all nodes. Every role can view everything, except that
an isolated slot is hidden from all but security officers, auditors and those whose role names it.
Roles say what else a person may do:

  security-officer  manage people, roles, policies, nodes and trust; decide who has the
                    authentication code of a slot; allow keys to be exported; export the audit log
  crypto-officer    manage slots, keys, packages and applications
  crypto-user       activate and deactivate slots, restart applications
  auditor           export the audit log
  backup-operator   create, verify and download backups, but not restore them

crypto-officer and crypto-user can be limited to some slots: crypto-user=payments,tls`,
		Args: cobra.NoArgs,
		RunE: base.Call(a, api.ListPeople, nil, peopleTable),
	}
	c.AddCommand(
		&cobra.Command{Use: "list", Short: "List people and their roles", Args: cobra.NoArgs, RunE: base.Call(a, api.ListPeople, nil, peopleTable)},
		personShow(a), personAdd(a), personRoles(a),
		personSet(a, "disable", "Disable an account, and end its sessions and API tokens", true),
		personSet(a, "enable", "Enable an account again", false),
		personPassword(a), personChangePassword(a), personRemove(a), personSessions(a), personUnlock(a), personFactors(a), personCertificate(a),
		personLink(a), providerCommand(a))
	return c
}

// personRef returns the account that the first argument names.
func personRef(args []string) api.PersonRef { return api.PersonRef{Name: args[0]} }

func peopleTable(list []people.Person, row func(...any)) {
	row("ACCOUNT", "NAME", "ROLES", "STATE", "LOGIN WITH", "LAST LOGIN", base.IfEmpty("No accounts were found."))
	for _, p := range list {
		last := "-"
		if !p.LastLogin.IsZero() {
			last = base.Ago(p.LastLogin)
		}
		row(p.Name, base.OrDash(p.FullName), personRolesText(p), personState(p), strings.Join(loginWays(p), ","), last)
	}
}

func personShow(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "show ACCOUNT",
		Short: "Show a person: roles, ways to log in, and last login",
		Args:  cobra.ExactArgs(1),
		RunE: showOne(a, api.ListPeople, "account", func(p people.Person) string { return p.Name }, func(p people.Person, row func(...any)) {
			row("Account", p.Name)
			row("Name", base.OrDash(p.FullName))
			row("Roles", personRolesText(p))
			row("State", personState(p))
			row("Login with", strings.Join(loginWays(p), ", "))
			if p.Company != nil && p.Company.Subject != "" {
				row("Bound to", p.Company.Subject+" of "+p.Company.Issuer)
			}
			row("Last login", base.Ago(p.LastLogin))
			row("Created", base.Ago(p.Created)+" by "+p.By)
		}),
	}
}

func loginWays(p people.Person) []string {
	if p.Company != nil {
		return append([]string{"company"}, p.Factors...)
	}
	return append([]string{"password"}, p.Factors...)
}

func personState(p people.Person) string {
	switch {
	case p.Disabled:
		return "disabled"
	case p.Company.Obstacle() != "":
		return p.Company.Obstacle()
	case len(p.LockedOn) > 0:
		return "locked on " + strings.Join(p.LockedOn, ",")
	case p.Unseen:
		return "no password yet"
	case p.MustChange:
		return "temporary password"
	}
	return "enabled"
}

// personRolesText is rolesText, and marks the roles that are withheld.
func personRolesText(p people.Person) string {
	texts := make([]string, len(p.Roles))
	for i, r := range p.Roles {
		texts[i] = rolesText([]model.RoleGrant{r})
		if p.Withholds(r) {
			texts[i] = rolesText([]model.RoleGrant{{Role: r.Role, Slots: r.Slots}}) + " (withheld: the last login lacked the group " + r.Group + ")"
		}
	}
	return base.OrDash(strings.Join(texts, " "))
}

func rolesText(roles []model.RoleGrant) string {
	texts := make([]string, len(roles))
	for i, r := range roles {
		texts[i] = r.Role
		if len(r.Slots) > 0 {
			texts[i] += "=" + strings.Join(r.Slots, ",")
		}
		if r.Group != "" {
			texts[i] += " (in group " + r.Group + ")"
		}
	}
	return base.OrDash(strings.Join(texts, " "))
}

// parseRoles reads roles as they are given on the command line: ROLE or ROLE=SLOT,SLOT.
func parseRoles(texts []string) ([]model.RoleGrant, error) {
	roles := []model.RoleGrant{}
	for _, text := range texts {
		role, slots, some := strings.Cut(text, "=")
		r := model.RoleGrant{Role: role}
		if some {
			for label := range strings.SplitSeq(slots, ",") {
				if label == "" {
					return nil, fmt.Errorf("the role %q contains an empty slot name; for all slots, write only %s", text, role)
				}
				r.Slots = append(r.Slots, label)
			}
		}
		roles = append(roles, r)
	}
	return roles, nil
}

func showPassword(a *base.App, p api.TemporaryPassword, err error) error {
	if err != nil {
		return err
	}
	err = a.Print(p, func(row func(...any)) {
		row("Account", p.Name)
		row("Temporary password", p.Password)
		row("", "It is shown only once, and must be changed at the first login.")
	})
	if err == nil && p.Waits != "" { // not done yet, so no success
		return errors.New(p.Waits)
	}
	return err
}

func personAdd(a *base.App) *cobra.Command {
	var roles, groups []string
	var company bool
	var n api.AddPersonRequest
	c := &cobra.Command{
		Use:     "create NAME --role ROLE",
		Aliases: []string{"add"},
		Short:   "Create an account, and print its temporary password",
		Args:    cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) (err error) {
			n.Name = args[0]
			if n.Roles, _, err = parseGroupedRoles(roles, groups); err != nil {
				return err
			}
			if company {
				link, err := api.AddLinkedPerson.Call(c.Context(), a.Client(), n)
				return showLink(a, link, err)
			}
			password, err := api.AddPerson.Call(c.Context(), a.Client(), n)
			return showPassword(a, password, err)
		},
	}
	c.Flags().StringVar(&n.FullName, "full-name", "", "the person's `name`")
	c.Flags().StringArrayVar(&roles, "role", nil, "`role`, or role=slot,slot; can be repeated")
	c.Flags().BoolVar(&company, "company-login", false, "print a one-time link for the company login, in place of a password")
	c.Flags().StringArrayVar(&groups, "group", nil, groupUsage)
	return a.IfNotExists(c, func(c *cobra.Command, args []string) (*base.Existing, error) {
		return existingPerson(a, c, args[0], n.FullName, roles, groups, company)
	})
}

func personRoles(a *base.App) *cobra.Command {
	var roles, groups []string
	var none bool
	c := &cobra.Command{
		Use:   "roles ACCOUNT --role ROLE",
		Short: "Set the roles of a person",
		Long: "Replace all roles of a person. Give --role for each role that they should have, also for those that they have now.\n" +
			"A role that stays keeps its group, unless --group names another one. --group ROLE= takes the group away.",
		Args: cobra.ExactArgs(1),
		RunE: a.Saying("The roles of {} are set.",
			base.Call(a, api.ChangePerson, func(_ *cobra.Command, args []string) (q api.ChangePersonRequest, err error) {
				if none == (len(roles) > 0) {
					return q, base.UsageError("give --role for each role that the person should have, or --none")
				}
				list, withoutGroup, err := parseGroupedRoles(roles, groups)
				return api.ChangePersonRequest{PersonRef: personRef(args), Roles: &list, WithoutGroup: withoutGroup}, err
			}, nil)),
	}
	c.Flags().StringArrayVar(&roles, "role", nil, "`role`, or role=slot,slot; can be repeated")
	c.Flags().StringArrayVar(&groups, "group", nil, groupUsage)
	c.Flags().BoolVar(&none, "none", false, "remove all roles")
	return c
}

func personSet(a *base.App, name, short string, disabled bool) *cobra.Command {
	return &cobra.Command{Use: name + " ACCOUNT", Short: short, Args: cobra.ExactArgs(1),
		RunE: a.Saying("The account {} is "+name+"d.", base.Call(a, api.ChangePerson, base.FromArgs(func(args []string) api.ChangePersonRequest {
			return api.ChangePersonRequest{PersonRef: personRef(args), Disabled: &disabled}
		}), nil))}
}

func personPassword(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "reset-password ACCOUNT",
		Short: "Set a temporary password, and print it",
		Long: `Set a temporary password, and print it. The current password, all sessions and all API tokens of the
account end, and the person has to set up their authenticator app again. The temporary password can
only be used to choose a new password. A company account becomes a local one.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			password, err := api.ResetPassword.Call(c.Context(), a.Client(), personRef(args))
			return showPassword(a, password, err)
		},
	}
}

func personRemove(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "remove ACCOUNT",
		Short: "Remove an account; its name stays in the audit log",
		Args:  cobra.ExactArgs(1),
		RunE:  a.Saying("The account {} is removed.", base.Call(a, api.RemovePerson, base.FromArgs(personRef), nil)),
	}
}
