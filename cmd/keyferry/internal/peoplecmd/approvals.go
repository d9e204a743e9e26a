package peoplecmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

// ApprovalsCommand returns "keyferry approvals".
func ApprovalsCommand(a *base.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "approvals",
		Short: "List requests for approval; show and withdraw them",
		Long: `An action waits until other people have approved it if a policy requires that, or if it widens
access to keys in a way that only security officers decide. The request is created when you try the
action. People approve in WebConf; this is not possible on the command line. Some actions do not
start automatically after the last approval: the list then tells you to run your command again.

A request from the command line of a node needs one approval more than the policy says, because the
person there may also have an account that can approve.`,
		Args: cobra.NoArgs,
		RunE: base.Call(a, api.ListApprovals, nil, approvalsTable),
	}
	c.AddCommand(
		&cobra.Command{Use: "list", Short: "List requests", Args: cobra.NoArgs, RunE: base.Call(a, api.ListApprovals, nil, approvalsTable)},
		&cobra.Command{Use: "show REQUEST", Short: "Show one request: why it needs approval, who would gain access, and who has approved it",
			Args: cobra.ExactArgs(1), RunE: base.Call(a, api.GetApproval, approvalArg, approvalTable)},
		&cobra.Command{Use: "withdraw REQUEST", Aliases: []string{"remove"}, Short: "Withdraw a request that was made on this command line",
			Args: cobra.ExactArgs(1), RunE: base.Call(a, api.WithdrawApproval, approvalArg, approvalTable)})
	return c
}

func approvalArg(_ *cobra.Command, args []string) (api.ApprovalRef, error) {
	return api.ApprovalRef{ID: args[0]}, nil
}

func approvalsTable(list []approvals.View, row func(...any)) {
	row("REQUEST", "ACTION", "OBJECT", "REQUESTER", "STATE", "APPROVALS", "VALID UNTIL", "WHO WOULD GAIN ACCESS",
		base.IfEmpty("No requests were found."))
	for _, v := range list {
		row(v.ID, words.RequestWord(v.Act, v.ByLink), words.PlainPolicy(v.Object), v.Asker.String()+v.Asker.Via(), stateOf(v), progressOf(v),
			v.Expires.UTC().Format("2006-01-02 15:04 UTC"), gainOf(v))
	}
}

// progressOf counts the approvals of a request. What one that has ended needed is not kept.
func progressOf(v approvals.View) string {
	if v.State != model.ApprovalWaiting || v.Stalled != "" {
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
	row("Action", words.RequestWord(v.Act, v.ByLink))
	row("Object", words.PlainPolicy(v.Object))
	about, parts := issuing.PartsIn(v.Act, words.Detail(v.Act, v.Detail))
	row("Detail", base.OrDash(about))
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
		row(head, fmt.Sprintf("%s (%s, fingerprint %s)", base.OrDash(k.Label), k.Where(), k.Fingerprint))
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
	row("Result", base.OrDash(v.Result))
	for _, r := range words.Requirements(v.Requires) {
		row("Requires", r.Text)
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
		accessSections(o.Sections, row)
	}
}

// showOne returns a RunFunc that prints the item of a list that the argument names.
func showOne[Q, T any](a *base.App, op api.Op[Q, []T], noun string, name func(T) string, table func(v T, row func(...any))) base.RunFunc {
	return func(c *cobra.Command, args []string) error {
		list, err := op.Call(c.Context(), a.Client(), *new(Q))
		if err != nil {
			return err
		}
		i := slices.IndexFunc(list, func(item T) bool { return name(item) == args[0] })
		if i < 0 {
			return base.NotListed(c, noun, args[0])
		}
		return a.Print(list[i], func(row func(...any)) { table(list[i], row) })
	}
}
