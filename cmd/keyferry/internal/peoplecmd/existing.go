// This file compares existing accounts, API tokens and policies with those that a command would create, for --if-not-exists.

package peoplecmd

import (
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/authn"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/spf13/cobra"
)

func existingPerson(a *base.App, c *cobra.Command, name, fullName string, roles, groups []string, company bool) (*base.Existing, error) {
	list, err := api.ListPeople.Call(c.Context(), a.Client(), api.Page{})
	i := slices.IndexFunc(list, func(p people.Person) bool { return p.Name == name })
	if i < 0 {
		return nil, err
	}

	p := list[i]
	e := &base.Existing{What: fmt.Sprintf("the account %q", name), Value: p}
	base.Compare(e, "--full-name", p.FullName, fullName)
	base.Compare(e, "--company-login", p.Company != nil, company)
	base.CompareSets(e, "--group", groupFlags(p.Roles), groups)
	if p.Disabled {
		e.Differs("it is disabled")
	}
	return e, compareRoles(e, p.Roles, roles)
}

// compareRoles compares roles with the values of --role, however their slots are ordered or grouped.
func compareRoles(e *base.Existing, has []model.RoleGrant, flags []string) error {
	oneForEachSlot := func(roles []model.RoleGrant) (list []string) {
		for _, r := range roles {
			if len(r.Slots) == 0 {
				list = append(list, r.Role)
			}
			for _, slot := range r.Slots {
				list = append(list, r.Role+"="+slot)
			}
		}
		return list
	}

	wanted, err := parseRoles(flags)
	base.CompareSets(e, "--role", oneForEachSlot(has), oneForEachSlot(wanted))
	return err
}

func existingToken(a *base.App, c *cobra.Command, name, account, client string, roles []string) (*base.Existing, error) {
	list, err := api.ListTokens.Call(c.Context(), a.Client(), api.Page{})
	i := slices.IndexFunc(list, func(t authn.Token) bool { return t.Name == name && t.Account == account })
	if i < 0 {
		return nil, err
	}

	t := list[i]
	e := &base.Existing{What: "the API token " + t.ID, Value: t, Note: "Its secret cannot be shown or saved again."}
	e.Input = a.Skipping("Password of " + account)
	base.CompareDays(e, c, t.Created, t.Expires)
	if t.Expired {
		e.Differs("it has expired")
	}
	if t.Pending {
		e.Differs("it waits for approval")
	}

	base.Compare(e, "--client", t.Client, client)
	if client != "" {
		return e, nil
	}
	return e, compareRoles(e, t.Roles, roles)
}

func existingPolicy(a *base.App, c *cobra.Command, wanted model.Policy) (_ *base.Existing, err error) {
	var list []approvals.PolicyView
	ofSlot := c.Flags().Changed("slot")
	if ofSlot {
		list, err = api.ListSlotPolicies.Call(c.Context(), a.Client(), api.SlotRef{Slot: wanted.Slot})
	} else {
		list, err = api.ListPolicies.Call(c.Context(), a.Client(), api.None{})
	}

	i := slices.IndexFunc(list, func(p approvals.PolicyView) bool { return p.Act == wanted.Act && p.Slot == wanted.Slot })
	if i < 0 {
		return nil, err
	}

	p := list[i]
	e := &base.Existing{What: "the policy on “" + model.PlainAct(p.Act) + "”", Value: p}
	base.Compare(e, "--needs", p.Needs, wanted.Needs)
	base.Compare(e, "--signed", p.Signed, wanted.Signed)
	if !ofSlot {
		base.Compare(e, "--role", p.Role, wanted.Role)
	}
	return e, nil
}

// policyVersion returns the version that a new policy may replace: none with --if-not-exists, and otherwise any.
func policyVersion(c *cobra.Command) *uint64 {
	if base.OnlyIfNew(c) {
		return new(uint64)
	}
	return nil
}
