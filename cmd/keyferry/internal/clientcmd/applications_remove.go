package clientcmd

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func appRemove(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "remove APPLICATION",
		Short: "Remove an application from Keyferry; the program itself is not changed",
		Args:  cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			return a.Say(changeApp(c.Context(), a, api.RemoveApplication, appRef(args), args[0], model.App{}), "The application "+args[0]+" is removed.")
		},
	}
}
