package alertcmd

import (
	"errors"
	"slices"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/notify"
	"github.com/spf13/cobra"
)

// NotificationsCommand returns "keyferry notifications".
func NotificationsCommand(a *base.App) *cobra.Command {
	c := a.AddOutputFlag(&cobra.Command{
		Use:   "notifications",
		Short: "Show the recipients of notifications, and what they were told",
		Long: `Show the recipients of all nodes with their last delivery, failures and next attempt, and the
problems and requests that they are being notified of. More in docs/guides/notifications.md.`,
		Args: cobra.NoArgs,
		RunE: base.Call(a, api.GetNotifications, nil, notificationsTable),
	})
	c.AddCommand(notificationsTest(a), notificationRecipients(a))
	return base.Overview(c)
}

func notificationsTable(o notify.Overview, row func(...any)) {
	if len(o.Recipients) == 0 {
		row(`There are no recipients. Add one with "keyferry notifications recipients create".`)
		return
	}

	at := func(t time.Time) string {
		if t.IsZero() {
			return "-"
		}
		return t.UTC().Format(time.RFC3339)
	}

	row("RECIPIENT", "LAST DELIVERY", "WAITING", "FAILURES", "NEXT ATTEMPT")
	for _, r := range o.Recipients {
		next := at(r.Next)
		if r.Due() {
			next = "now"
		}
		row(r.Name, at(r.Delivered), r.Waiting, r.Failures, next)
	}

	row()
	row("RECIPIENT", "NODE", "KIND", "SENDS TO", "LAST ATTEMPT")
	for _, r := range o.Recipients {
		for _, recipient := range r.NodeRecipients {
			last := "none since the node started"
			if recipient.Unusable != "" {
				last = "not possible: " + recipient.Unusable
			} else if recipient.Error != "" {
				last = "failed at " + at(recipient.Failed) + ": " + recipient.Error
			} else if !recipient.Delivered.IsZero() {
				last = "delivered at " + at(recipient.Delivered)
			}
			row(r.Name, recipient.Node, recipient.Kind, recipient.Where, last)
		}

		for _, node := range r.Offline {
			row(r.Name, node, "-", "-", "the node is offline")
		}
	}

	if len(o.Notices) > 0 {
		row()
		row("ID", "BEGAN", "STATE", "PROBLEM OR REQUEST")
	}

	for _, n := range o.Notices {
		row(n.ID, at(n.Began), n.State(), n.Text)
	}
}

func notificationsTest(a *base.App) *cobra.Command {
	return a.AddOutputFlag(&cobra.Command{
		Use:   "test [RECIPIENT]",
		Short: "Send a test message",
		Long: `Send a test message to the recipient with this name, or to all. This node sends the message, unless
only other nodes have that recipient. Each node uses its own configuration file, so run the command
on each node to test them all.

The exit status is 0 only if every recipient has accepted the message.`,
		Example: "  keyferry notifications test\n  keyferry notifications test on-call",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			var q api.TestNotificationsRequest
			if len(args) == 1 {
				q.Recipient = args[0]
			}

			results, err := api.TestNotifications.Call(c.Context(), a.Client(), q)
			if err := a.Show(results, err, func(row func(...any)) {
				row("RECIPIENT", "FROM", "RESULT")
				for _, r := range results {
					if r.Delivered {
						row(r.Recipient, r.Node, "delivered")
					} else {
						row(r.Recipient, r.Node, "failed: "+r.Error)
					}
				}
			}); err != nil {
				return err
			}

			if slices.ContainsFunc(results, func(r notify.TestResult) bool { return !r.Delivered }) {
				return errors.New("not every recipient has accepted the test message")
			}
			return nil
		},
	})
}
