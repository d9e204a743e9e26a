package clientcmd

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

func appRemove(a *base.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "remove APPLICATION",
		Short: "Remove an application from Keyferry, and replace the generated codes that it has got",
		Args:  cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			removed, err := api.RemoveApplication.Call(c.Context(), a.Client(), appRef(args))
			if err != nil {
				return err
			}

			a.Result = removed
			if err := a.Say(nil, "The application "+args[0]+" is removed."); err != nil || len(removed.Known) == 0 {
				return err
			}
			return a.Found(c, "%s", words.StillKnown(removed.Known))
		},
	}
	return base.AddCheckFlag(c, "the application still knows an authentication code")
}
