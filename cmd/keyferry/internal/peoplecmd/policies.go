package peoplecmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

// PoliciesCommand returns "keyferry policies".
func PoliciesCommand(a *base.App) *cobra.Command {
	c := policyList(a, &cobra.Command{
		Use:   "policies",
		Short: "List policies, which say how many people must approve an action; set and remove them",
		Long:  policiesHelp(),
	})
	c.AddCommand(policyList(a, &cobra.Command{Use: "list [SLOT]", Short: "List the policies of the cluster, or of a slot"}), policySet(a), policyRemove(a))
	return c
}

func policiesHelp() string {
	var help strings.Builder
	help.WriteString("A policy says how many other people must approve a kind of action. A set of policies gives\n" +
		"many actions a policy in one step. These are the sets:\n\n")
	for _, set := range model.PolicySets() {
		fmt.Fprintf(&help, "  %-18s %s\n", set.Name, set.Title)
	}

	help.WriteString("\nThese actions can have a policy. Those marked 2 are in the set " + model.TwoPerson + ":\n\n")
	for _, p := range model.PolicyActs() {
		inSet, ofSlots := " ", " "
		if slices.Contains(model.PolicySets()[0].Acts(""), p.Act) {
			inSet = "2"
		}
		if slices.Contains(model.SlotPolicyActs(), p) {
			ofSlots = "*"
		}
		fmt.Fprintf(&help, "  %s%s %-18s %s\n", inSet, ofSlots, p.Act, p.Words)
	}

	return help.String() + "\nChanging or removing a policy needs the approvals that this policy requires, and those of any\n" +
		"policy on the action policy.set.\n\n" +
		"With --slot, a slot has its own policies on the actions marked *. These policies apply in addition\n" +
		"to those of the cluster. Their approvers are the crypto officers whose role names the slot."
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
	table := func(list []approvals.PolicyView, row func(...any)) { policiesTable(list, slot.Slot, row) }
	c.Args, c.RunE = cobra.NoArgs, base.Call(a, api.ListPolicies, nil, table)
	return orOfSlot(c, &slot.Slot, base.Call(a, api.ListSlotPolicies, base.FromArgs(func([]string) api.SlotRef { return slot }), table))
}

const seeActions = `"keyferry policies --help" lists the actions`

// isAction reports whether an action can have a policy.
func isAction(name string) bool { return model.PlainAct(name) != name }

// sayingOfAction is App.Saying for a sentence in which %s stands for the plain name of the action.
func sayingOfAction(a *base.App, format string, run base.RunFunc) base.RunFunc {
	return func(c *cobra.Command, args []string) error {
		err := run(c, args)
		if api.CodeOf(err) == api.Invalid && !isAction(args[0]) {
			return fmt.Errorf("%w. %s", err, seeActions)
		}
		return a.Say(err, fmt.Sprintf(format, words.PolicyWord(args[0])))
	}
}

func policyRemove(a *base.App) *cobra.Command {
	var slot api.SlotRef
	c := &cobra.Command{Use: "remove ACTION", Short: "Remove the policy on an action, or switch off a set of policies", Args: cobra.ExactArgs(1),
		RunE: sayingOfAction(a, "The policy on “%s” is removed.",
			base.Call(a, api.RemovePolicy, base.FromArgs(func(args []string) api.PolicyRef { return api.PolicyRef{Act: args[0]} }), nil))}
	orOfSlot(c, &slot.Slot, sayingOfAction(a, "The slot's policy on “%s” is removed.",
		base.Call(a, api.RemoveSlotPolicy, base.FromArgs(func(args []string) api.SlotPolicyRef {
			return api.SlotPolicyRef{SlotRef: slot, Act: args[0]}
		}), nil)))
	return orOfSet(c, leaveSet(a, &slot))
}

// policiesTable says which set is in force, and lists the policies that it does not explain.
func policiesTable(list []approvals.PolicyView, slot string, row func(...any)) {
	set := approvals.Nearest(approvals.CompareSets(list, slot))
	setSummary(set, row)
	if len(list) == 0 && slot == "" {
		row("The cluster has no policies. --slot shows those of a slot.")
	}

	for i, p := range slices.DeleteFunc(slices.Clone(list), set.Explains) {
		if i == 0 {
			row("Where one of the approvers could be the requester, one person fewer is counted as a possible approver.")
			row("")
			row("ACTION", "ID", "APPROVALS", "ROLE", "POSSIBLE APPROVERS", "CHANGED")
		}

		needs := fmt.Sprint(p.Needs)
		if p.Signed {
			needs += ", signed with passkeys"
		}
		row(words.PolicyWord(p.Act), p.Act, needs, p.Role, p.Could, base.Ago(p.Set)+" by "+p.By)
	}
}

func policySet(a *base.App) *cobra.Command {
	var needs int
	var role string
	var signed bool
	c := &cobra.Command{
		Use:     "set ACTION",
		Aliases: []string{"create"},
		Short:   "Switch on the two-person rule, or set how many people must approve one action",
		Long: `ACTION is one action, or a set of policies: "keyferry policies --help" lists both. The set
two-person requires a second person for each action in Keyferry that gives away or destroys a key. A
set leaves existing policies as they are, except that --signed makes all of them require passkeys.

To switch a set on, the cluster needs two security officers. Have three: if one of only two can no
longer log in, nobody can reset that password or switch the set off.`,
		Args: actionOrSet,
		RunE: base.Call(a, api.SetPolicy, func(c *cobra.Command, args []string) (api.SetPolicyRequest, error) {
			q := api.SetPolicyRequest{PolicyRef: api.PolicyRef{Act: args[0]}, Needs: needs, Version: policyVersion(c)}
			if c.Flags().Changed("role") {
				q.Role = role
			}
			if c.Flags().Changed("signed") {
				q.Signed = &signed
			}
			return q, nil
		}, nil),
	}
	c.Flags().IntVar(&needs, "needs", 1, "`number` of people besides the requester who must approve, 1 to 10; required unless ACTION is a set")
	c.Flags().StringVar(&role, "role", model.SecurityOfficer, "`role` that the approvers must have; an existing policy keeps its own by default")
	c.Flags().BoolVar(&signed, "signed", false, "approvals must be signed with passkeys; a password is not enough")
	var slot api.SlotRef
	orOfSlot(c, &slot.Slot, base.Call(a, api.SetSlotPolicy, func(c *cobra.Command, args []string) (api.SetSlotPolicyRequest, error) {
		ref := api.SlotPolicyRef{SlotRef: slot, Act: args[0]}
		return api.SetSlotPolicyRequest{SlotPolicyRef: ref, Needs: needs, Signed: base.IfChanged(c, "signed", signed), Version: policyVersion(c)}, nil
	}, nil))
	c.MarkFlagsMutuallyExclusive("slot", "role")
	set := sayingOfAction(a, "The policy on “%s” is set.", c.RunE)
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
	a.IfNotExists(c, func(c *cobra.Command, args []string) (*base.Existing, error) {
		return existingPolicy(a, c, model.Policy{Act: args[0], Slot: slot.Slot, Needs: needs, Role: role, Signed: signed})
	})
	return orOfSet(c, adoptSet(a, &slot, &signed))
}

// futureApprovers returns the people whom only a temporary password keeps from approving: in a role, or as the officers of a slot.
func futureApprovers(list []people.Person, role, slot string) (names []string) {
	counts := func(r model.RoleGrant) bool {
		if slot != "" {
			return r.Role == model.CryptoOfficer && slices.Contains(r.Slots, slot)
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
