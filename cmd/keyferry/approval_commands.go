package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/approvals"
	"github.com/keyferry/keyferry/node/issuing"
	"github.com/keyferry/keyferry/node/people"
	"github.com/spf13/cobra"
)

func (a *app) approvalsCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "approvals",
		Short: "List requests for approval; show and withdraw them",
		Long: `An action waits until other people have approved it if a policy requires that, or if it widens
access to keys in a way that only security officers decide. The request is created when you try
the action. People approve in WebConf; this is not possible on the command line.`,
		Args: cobra.NoArgs,
		RunE: call(a, api.ListApprovals, nil, approvalsTable),
	}
	c.AddCommand(
		&cobra.Command{Use: "list", Short: "List requests", Args: cobra.NoArgs, RunE: call(a, api.ListApprovals, nil, approvalsTable)},
		&cobra.Command{Use: "show REQUEST", Short: "Show one request: why it needs approval, who would gain access, and who has approved it",
			Args: cobra.ExactArgs(1), RunE: call(a, api.GetApproval, approvalArg, approvalTable)},
		&cobra.Command{Use: "withdraw REQUEST", Aliases: []string{"remove"}, Short: "Withdraw a request that was made on this command line",
			Args: cobra.ExactArgs(1), RunE: call(a, api.WithdrawApproval, approvalArg, approvalTable)})
	return c
}

func approvalArg(_ *cobra.Command, args []string) (api.ApprovalRef, error) {
	return api.ApprovalRef{ID: args[0]}, nil
}

func approvalsTable(list []approvals.View, row func(...any)) {
	row("REQUEST", "ACTION", "OBJECT", "REQUESTER", "STATE", "APPROVALS", "VALID UNTIL", "WHO WOULD GAIN ACCESS")
	for _, v := range list {
		row(v.ID, v.Act, v.Object, v.Asker.String()+v.Asker.Via(), stateOf(v), progressOf(v), v.Expires.UTC().Format("2006-01-02 15:04 UTC"), gainOf(v))
	}
}

// progressOf counts the approvals of a request. What one that has ended needed is not kept.
func progressOf(v approvals.View) string {
	if v.State != cluster.ApprovalWaiting || v.Stalled != "" {
		return fmt.Sprintf("%d given", len(v.Votes))
	}
	p := v.Progress()
	return fmt.Sprintf("%d of %d", p.Has, p.Needs)
}

func gainOf(v approvals.View) string {
	switch {
	case v.Access == nil:
		return "-"
	case len(v.From) > 0:
		return v.Access.Summary + " (keys from slot " + words.And(v.From) + ")"
	}
	return v.Access.Summary
}

// stateOf is the state of a request, in words.
func stateOf(v approvals.View) string {
	switch {
	case v.Outdated:
		return "outdated: withdraw it, or repeat the action"
	case v.Stalled != "":
		return "not needed, or no longer possible: withdraw it, or try again"
	case v.Ready():
		return "approved: run the same command again now, on " + v.Node
	}
	return string(v.State)
}

func approvalTable(v approvals.View, row func(...any)) {
	row("Request", v.ID)
	row("Action", v.Act)
	row("Object", v.Object)
	about, parts := issuing.PartsIn(v.Act, v.Detail)
	row("Detail", orDash(about))
	for _, p := range parts {
		row("  "+p.Name, p)
	}
	for i, k := range append(v.Keys, v.Reaches...) {
		head := ""
		if i == 0 {
			head = "Keys"
			if len(v.Keys) == 0 {
				head = "Also affects"
			}
		}
		row(head, fmt.Sprintf("%s (%s, fingerprint %s)", orDash(k.Label), k.Where(), k.Fingerprint))
	}
	if len(v.From) > 0 {
		row("From slot", strings.Join(v.From, ", "))
	}
	for _, note := range v.Notes {
		row("Note", note)
	}
	row("Hash", v.Hash)
	row("Requester", fmt.Sprintf("%s%s on %s", v.Asker, v.Asker.Via(), v.Node))
	row("State", stateOf(v))
	if v.Stalled != "" {
		row("", v.Stalled)
	}
	row("Result", orDash(v.Result))
	for _, r := range v.Requires {
		row("Requires", words.Requirement(r))
	}
	row("Approvals", progressOf(v))
	for _, vote := range v.Votes {
		void := ""
		if v.IsVoid(vote.Account) {
			void = " (no longer counts)"
		}
		row("", vote.Account+" on "+vote.Node+", "+vote.Time.UTC().Format("2006-01-02 15:04 UTC")+void)
	}
	if o := v.Access; o != nil {
		row("")
		if len(o.Sections) == 0 {
			row("Who would gain access: " + o.Summary)
		} else {
			row("Who would gain access:")
		}
		printParagraph("", o.Warning, row)
		accessSections(o.Sections, row)
	}
}

func (a *app) policiesCommand() *cobra.Command {
	acts := "A policy says how many other people must approve a kind of action. These actions can have one:\n\n"
	for _, p := range cluster.PolicyActs() {
		mark := " "
		if slices.Contains(cluster.SlotPolicyActs(), p) {
			mark = "*"
		}
		acts += fmt.Sprintf("%s %-18s %s\n", mark, p.Act, words.PolicyWord(p.Act))
	}
	c := a.policyList(&cobra.Command{
		Use:   "policies",
		Short: "List policies, which say how many people must approve an action; set and remove them",
		Long: acts + "\nChanging or removing a policy needs the approvals that it requires itself.\n\n" +
			"With --slot, a slot has its own policies on the actions with *. They add to those of the cluster, and\n" +
			"are approved by the crypto officers whose role names the slot.",
	})
	c.AddCommand(a.policyList(&cobra.Command{Use: "list [SLOT]", Short: "List the policies of the cluster, or of a slot"}), a.policySet(), a.policyRemove())
	return c
}

// orOfSlot makes a command run ofSlot instead if it has the flag --slot, also with an empty value: that must not change the cluster's policy.
func orOfSlot(c *cobra.Command, slot *string, ofSlot runFunc) *cobra.Command {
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

func (a *app) policyList(c *cobra.Command) *cobra.Command {
	var slot api.SlotRef
	c.Args, c.RunE = cobra.NoArgs, call(a, api.ListPolicies, nil, func(list []approvals.PolicyView, row func(...any)) {
		policiesTable(list, row)
		if len(list) == 0 {
			row("The cluster has no policies. --slot shows those of a slot.")
		}
	})
	return orOfSlot(c, &slot.Slot, call(a, api.ListSlotPolicies, fromArgs(func([]string) api.SlotRef { return slot }), policiesTable))
}

func (a *app) policyRemove() *cobra.Command {
	var slot api.SlotRef
	c := &cobra.Command{Use: "remove ACTION", Short: "Remove a policy, so that the action needs no approval", Args: cobra.ExactArgs(1),
		RunE: a.saying("The policy for {} is removed.",
			call(a, api.RemovePolicy, fromArgs(func(args []string) api.PolicyRef { return api.PolicyRef{Act: args[0]} }), nil))}
	return orOfSlot(c, &slot.Slot, a.saying("The slot's policy for {} is removed.",
		call(a, api.RemoveSlotPolicy, fromArgs(func(args []string) api.SlotPolicyRef {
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
		row(p.Act, needs, p.Role, p.Could, ago(p.Set)+" by "+p.By)
	}
}

func (a *app) policySet() *cobra.Command {
	var needs int
	var role string
	var signed bool
	c := &cobra.Command{
		Use:     "set ACTION --needs N",
		Aliases: []string{"create"},
		Short:   "Set how many people, in addition to the requester, must approve an action",
		Args:    cobra.ExactArgs(1),
		RunE: call(a, api.SetPolicy, func(c *cobra.Command, args []string) (api.SetPolicyRequest, error) {
			q := api.SetPolicyRequest{PolicyRef: api.PolicyRef{Act: args[0]}, Needs: needs, Role: role}
			if c.Flags().Changed("signed") {
				q.Signed = &signed
			}
			return q, nil
		}, nil),
	}
	c.Flags().IntVar(&needs, "needs", 1, "`number` of people, 1 to 10")
	c.Flags().StringVar(&role, "role", cluster.SecurityOfficer, "`role` that they must have")
	c.Flags().BoolVar(&signed, "signed", false, "approvals must be signed with passkeys, which every node checks")
	c.MarkFlagRequired("needs")
	var slot api.SlotRef
	orOfSlot(c, &slot.Slot, call(a, api.SetSlotPolicy, func(c *cobra.Command, args []string) (api.SetSlotPolicyRequest, error) {
		ref := api.SlotPolicyRef{SlotRef: slot, Act: args[0]}
		return api.SetSlotPolicyRequest{SlotPolicyRef: ref, Needs: needs, Signed: ifChanged(c, "signed", signed)}, nil
	}, nil))
	c.MarkFlagsMutuallyExclusive("slot", "role")
	set := a.saying("The policy for {} is set.", c.RunE)
	c.RunE = func(c *cobra.Command, args []string) error {
		err := set(c, args)
		if api.CodeOf(err) != api.Conflict {
			return err
		}
		list, _ := api.ListPeople.Call(c.Context(), a.client(), api.Page{}) // without it, the refusal stands alone
		if names := futureApprovers(list, role, slot.Slot); len(names) > 0 {
			return fmt.Errorf("%w. These accounts have the role, but do not count until their temporary passwords are changed: %s",
				err, strings.Join(names, ", "))
		}
		return err
	}
	return c
}

// futureApprovers returns the people whom only a temporary password keeps from approving: in a role, or as the officers of a slot.
func futureApprovers(list []people.Person, role, slot string) (names []string) {
	counts := func(r cluster.RoleGrant) bool {
		if slot != "" {
			return r.Role == cluster.CryptoOfficer && slices.Contains(r.Slots, slot)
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
