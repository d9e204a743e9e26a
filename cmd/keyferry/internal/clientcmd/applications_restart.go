package clientcmd

import (
	"fmt"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func appRestart(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "restart APPLICATION",
		Short: "Restart an application now, without waiting for other nodes",
		Args:  cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			r, err := api.RestartApplication.Call(c.Context(), a.Client(), appRef(args))
			if err != nil {
				return err
			}
			if !r.OK {
				again := ""
				if !r.Again.IsZero() {
					again = "; next attempt at " + r.Again.Local().Format(time.TimeOnly)
				}
				return fmt.Errorf("application %q was not restarted: %s%s", r.App, r.Detail, again)
			}
			return a.Print(r, func(row func(...any)) { row("Restarted", r.App) })
		},
	}
}
