package clientcmd

import (
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/spf13/cobra"
)

func signingOpen(a *base.App) *cobra.Command {
	var q api.OpenSigningClientRequest
	var period string
	c := &cobra.Command{
		Use:   "open CLIENT [--for TIME] [--reason TEXT]",
		Short: "Let a closed client use its keys, for a period or until it is closed",
		Long: `Let a client use its keys, with the credential that it has. This needs the same approvals as
creating a client. With --for, the period begins with the last approval, or at once if none is
needed. Each node stops serving the client when the period ends, even if that node is cut off.

For a client that is open, --for sets the time that is left. Shortening that time needs no approval.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			length, err := text.ParsePeriod(period)
			switch given := c.Flags().Changed("for"); {
			case given && err != nil:
				return base.UsageError("--for: %w", err)
			case given && length < time.Second:
				return base.UsageError("--for must be at least one second")
			}

			q.Name = args[0]
			q.Seconds = int(length / time.Second)
			opened, err := api.OpenSigningClient.Call(c.Context(), a.Client(), q)
			if err != nil {
				return err
			}

			a.Result = opened
			if opened.OpenUntil.IsZero() {
				return a.Say(nil, "The client "+q.Name+" is open.")
			}
			return a.Say(nil, "The client "+q.Name+" is open until "+opened.OpenUntil.Local().Format(time.DateTime)+".")
		},
	}

	c.Flags().StringVar(&period, "for", "", "how much `time` it is open, such as 30m, 8h or 7d, up to 30d (default: until it is closed)")
	c.Flags().StringVar(&q.Reason, "reason", "", "`text` for the approvers and the audit log")
	return c
}
