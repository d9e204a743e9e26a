package alertcmd

import (
	"errors"
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/spf13/cobra"
)

// AlertsCommand returns "keyferry alerts".
func AlertsCommand(a *base.App) *cobra.Command {
	var check bool
	c := &cobra.Command{
		Use:   "alerts",
		Short: "List the problems of all nodes, and what to do about them",
		Long: `List the problems of all nodes that are online, by severity: Urgent, Warning and Note. In JSON, these are
bad, warn and info. An alert ends automatically when its cause is gone.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			list, err := api.ListAlerts.Call(c.Context(), a.Client(), api.None{})
			if err := a.Show(list, err, func(row func(...any)) { alertRows(list, row) }); err != nil {
				return err
			}
			if check && slices.ContainsFunc(list, needsAttention) {
				return base.WithStatus(base.ExitNo, errors.New("the cluster has an urgent problem or a warning"))
			}
			return nil
		},
	}

	c.Flags().BoolVar(&check, "check", false, "exit with status 3 if there is an urgent problem or a warning")
	base.AddVerb(c, "list", c.Short)
	return c
}

func needsAttention(p situation.Problem) bool { return p.Severity != situation.Info }

func alertRows(list []situation.Problem, row func(...any)) {
	if len(list) == 0 {
		row("No alerts.")
	}

	var first situation.Problem // of the alert
	for _, p := range list {
		if p.PartOf == "" || p.PartOf != first.ID {
			first = p
			base.PrintParagraph("", base.SeverityWord(p)+": "+p.Text, row)
		} else if p.Severity == first.Severity {
			base.PrintParagraph("    ", "Also: "+p.Text, row)
		} else {
			base.PrintParagraph("    ", base.SeverityWord(p)+": "+p.Text, row)
		}
		if p == first || needsAttention(p) {
			base.PrintParagraph("    ", p.Remedy, row)
		}
	}
}
