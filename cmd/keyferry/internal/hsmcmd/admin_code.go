package hsmcmd

import (
	"errors"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func hsmAdminCode(a *base.App) *cobra.Command {
	var stored bool
	c := &cobra.Command{
		Use:   "admin-code",
		Short: "Give this node the current authentication code of its admin token",
		Long: `Give this node the current authentication code of its admin token, after another program has
changed it. The code is tried once, and stored if the token accepts it.

A locked token refuses the right code, too. Unlock it with the HSM's tools, and use --stored.`,
		Args: cobra.NoArgs,
		RunE: base.Call(a, api.EnterAdminCode, func(*cobra.Command, []string) (q api.EnterAdminCodeRequest, err error) {
			if stored {
				return q, nil
			}
			secret, err := a.Secrets("Authentication code of the admin token")
			if err != nil {
				return q, err
			}
			if len(secret[0]) == 0 {
				return q, errors.New("no authentication code was entered: to try the stored one again, use --stored")
			}
			return api.EnterAdminCodeRequest{Code: secret[0]}, nil
		}, func(_ api.None, row func(...any)) { row("Admin token", "active") }),
	}

	c.Flags().BoolVar(&stored, "stored", false, "try the stored authentication code once more")
	return c
}
