package alertcmd

import (
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

func notificationRecipients(a *base.App) *cobra.Command {
	c := a.AddOutputFlag(&cobra.Command{
		Use:   "recipients",
		Short: "List the recipients that were added for the cluster; create and remove them",
		Long: `List the recipients that were added for the cluster. "keyferry notifications" shows their
deliveries, and also the recipients in the nodes' configuration files. More in
docs/guides/notifications.md.`,
		Example: "  keyferry notifications recipients",
		Args:    cobra.NoArgs,
		RunE: base.Call(a, api.ListRecipients, nil, func(list []model.Recipient, row func(...any)) {
			row("NAME", "KIND", "SERVER", "TO", "SEVERITY", "SET BY", base.IfEmpty("No recipients were added with a command or in WebConf."))
			for _, r := range list {
				row(r.Name, r.Kind, r.Address, base.OrDash(strings.Join(r.To.Items(), ", ")), severityName(r.Severity), words.ByWord(r.Saved.By))
			}
		}),
	})

	c.AddCommand(recipientCreate(a), a.AddOutputFlag(&cobra.Command{
		Use:     "remove NAME",
		Short:   "Remove a recipient from all nodes",
		Example: "  keyferry notifications recipients remove pki-team",
		Args:    cobra.ExactArgs(1),
		RunE: base.Call(a, api.RemoveRecipient, base.FromArgs(func(args []string) api.RecipientRef { return api.RecipientRef{Recipient: args[0]} }),
			func(_ api.None, row func(...any)) { row("The recipient is removed.") }),
	}))
	return c
}
