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
	c := &cobra.Command{
		Use:   "open CLIENT [--for TIME] [--reason TEXT]",
		Short: "Let a closed client use its keys, for a period or until it is closed",
		Long: `Let a client use its keys, with the credential that it has. This needs the same approvals as
creating a client. With --for, the period begins with the last approval, or at once if none is
needed. Each node stops serving the client when the period ends, even if that node is cut off.

For a client that is open, --for sets the time that is left. Shortening that time needs no approval.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			length, err := periodFlag(c, "for")
			if err != nil {
				return err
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

	c.Flags().String("for", "", "how much `time` it is open, such as 30m, 8h or 7d, up to 30d (default: until it is closed)")
	c.Flags().StringVar(&q.Reason, "reason", "", "`text` for the approvers and the audit log")
	return c
}

// periodFlag returns the period that a flag has, or 0 if the flag is not given.
func periodFlag(c *cobra.Command, name string) (time.Duration, error) {
	flag := c.Flag(name)
	if !flag.Changed {
		return 0, nil
	}

	length, err := text.ParsePeriod(flag.Value.String())
	if err != nil {
		return 0, base.UsageError("--%s: %w", name, err)
	}
	if length < time.Second {
		return 0, base.UsageError("--%s must be at least one second", name)
	}
	return length, nil
}
