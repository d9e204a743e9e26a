package slotcmd

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func slotPrepare(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "prepare SLOT",
		Short: "Enter the authentication code of a manual slot for its new custodians",
		Long: `Enter the current authentication code of a manual or stored slot, after you have chosen its custodians with
"keyferry slots custodians". The node keeps the code in memory for an hour. Enough custodians must take part
within that time, so that the node can give the token their new code.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			s, err := a.Secrets("Current authentication code")
			if err != nil {
				return err
			}
			state, err := api.PrepareCustody.Call(c.Context(), a.Client(), api.CodeRequest{SlotRef: base.SlotRef(args), Code: s[0]})
			return showCustody(a, state, err)
		},
	}
}
