package peoplecmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/cluster/fsm"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/approvals"
	"github.com/keyferry/keyferry/node/people"
	"github.com/spf13/cobra"
)

// PoliciesCommand returns "keyferry policies".
func PoliciesCommand(a *base.App) *cobra.Command {
	acts := "A policy says how many other people must approve a kind of action. These actions can have one:\n\n"
	for _, p := range fsm.PolicyActs() {
		mark := " "
		if slices.Contains(fsm.SlotPolicyActs(), p) {
			mark = "*"
		}
		acts += fmt.Sprintf("%s %-18s %s\n", mark, p.Act, words.PolicyWord(p.Act))
	}
	c := policyList(a, &cobra.Command{
		Use:   "policies",
		Short: "List policies, which say how many people must approve an action; set and remove them",
		Long: acts + "\nChanging or removing a policy needs the approvals that it requires itself.\n\n" +
			"With --slot, a slot has its own policies on the actions with *. They add to those of the cluster, and\n" +
			"are approved by the crypto officers whose role names the slot.",
	})
	c.AddCommand(policyList(a, &cobra.Command{Use: "list [SLOT]", Short: "List the policies of the cluster, or of a slot"}), policySet(a), policyRemove(a))
	return c
}

// orOfSlot makes a command run ofSlot instead if it has the flag --slot, also with an empty value: that must not change the cluster's policy.
func orOfSlot(c *cobra.Command, slot *string, ofSlot base.RunFunc) *cobra.Command {
	ofCluster := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		if c.Flags().Changed("slot") {
			return ofSlot(c, args)
		}
		return ofCluster(c, args)
	}
	c.Flags().StringVar(slot, "slot", "", "`label` of a slot, for its own policies instead of the cluster's")
	return c
}

func policyList(a *base.App, c *cobra.Command) *cobra.Command {
	var slot api.SlotRef
	c.Args, c.RunE = cobra.NoArgs, base.Call(a, api.ListPolicies, nil, func(list []approvals.PolicyView, row func(...any)) {
		policiesTable(list, row)
		if len(list) == 0 {
			row("The cluster has no policies. --slot shows those of a slot.")
		}
	})
	return orOfSlot(c, &slot.Slot, base.Call(a, api.ListSlotPolicies, base.FromArgs(func([]string) api.SlotRef { return slot }), policiesTable))
}

func policyRemove(a *base.App) *cobra.Command {
	var slot api.SlotRef
	c := &cobra.Command{Use: "remove ACTION", Short: "Remove a policy, so that the action needs no approval", Args: cobra.ExactArgs(1),
		RunE: a.Saying("The policy for {} is removed.",
			base.Call(a, api.RemovePolicy, base.FromArgs(func(args []string) api.PolicyRef { return api.PolicyRef{Act: args[0]} }), nil))}
	return orOfSlot(c, &slot.Slot, a.Saying("The slot's policy for {} is removed.",
		base.Call(a, api.RemoveSlotPolicy, base.FromArgs(func(args []string) api.SlotPolicyRef {
			return api.SlotPolicyRef{SlotRef: slot, Act: args[0]}
		}), nil)))
}

func policiesTable(list []approvals.PolicyView, row func(...any)) {
	row("ACTION", "APPROVALS", "ROLE", "POSSIBLE APPROVERS", "SET")
	for _, p := range list {
		needs := fmt.Sprint(p.Needs)
		if p.Signed {
			needs += ", signed with passkeys"
		}
		row(p.Act, needs, p.Role, p.Could, base.Ago(p.Set)+" by "+p.By)
	}
}

func policySet(a *base.App) *cobra.Command {
	var needs int
	var role string
	var signed bool
	c := &cobra.Command{
		Use:     "set ACTION --needs N",
		Aliases: []string{"create"},
		Short:   "Set how many people, in addition to the requester, must approve an action",
		Args:    cobra.ExactArgs(1),
		RunE: base.Call(a, api.SetPolicy, func(c *cobra.Command, args []string) (api.SetPolicyRequest, error) {
			q := api.SetPolicyRequest{PolicyRef: api.PolicyRef{Act: args[0]}, Needs: needs, Role: role, Version: policyVersion(c)}
			if c.Flags().Changed("signed") {
				q.Signed = &signed
			}
			return q, nil
		}, nil),
	}
	c.Flags().IntVar(&needs, "needs", 1, "`number` of people, 1 to 10")
	c.Flags().StringVar(&role, "role", fsm.SecurityOfficer, "`role` that they must have")
	c.Flags().BoolVar(&signed, "signed", false, "approvals must be signed with passkeys, which every node checks")
	c.MarkFlagRequired("needs")
	var slot api.SlotRef
	orOfSlot(c, &slot.Slot, base.Call(a, api.SetSlotPolicy, func(c *cobra.Command, args []string) (api.SetSlotPolicyRequest, error) {
		ref := api.SlotPolicyRef{SlotRef: slot, Act: args[0]}
		return api.SetSlotPolicyRequest{SlotPolicyRef: ref, Needs: needs, Signed: base.IfChanged(c, "signed", signed), Version: policyVersion(c)}, nil
	}, nil))
	c.MarkFlagsMutuallyExclusive("slot", "role")
	set := a.Saying("The policy for {} is set.", c.RunE)
	c.RunE = func(c *cobra.Command, args []string) error {
		err := set(c, args)
		if api.CodeOf(err) != api.Conflict {
			return err
		}
		list, _ := api.ListPeople.Call(c.Context(), a.Client(), api.Page{}) // without it, the refusal stands alone
		if names := futureApprovers(list, role, slot.Slot); len(names) > 0 {
			return fmt.Errorf("%w. These accounts have the role, but do not count until their temporary passwords are changed: %s",
				err, strings.Join(names, ", "))
		}
		return err
	}
	return a.IfNotExists(c, func(c *cobra.Command, args []string) (*base.Existing, error) {
		return existingPolicy(a, c, fsm.Policy{Act: args[0], Slot: slot.Slot, Needs: needs, Role: role, Signed: signed})
	})
}

// futureApprovers returns the people whom only a temporary password keeps from approving: in a role, or as the officers of a slot.
func futureApprovers(list []people.Person, role, slot string) (names []string) {
	counts := func(r fsm.RoleGrant) bool {
		if slot != "" {
			return r.Role == fsm.CryptoOfficer && slices.Contains(r.Slots, slot)
		}
		return r.Role == role && len(r.Slots) == 0
	}
	for _, p := range list {
		if p.MustChange && !p.Disabled && slices.ContainsFunc(p.Roles, counts) {
			names = append(names, p.Name)
		}
	}
	return names
}
