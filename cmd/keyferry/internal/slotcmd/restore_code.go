package slotcmd

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func slotRestoreCode(a *base.App) *cobra.Command {
	var place string
	c := &cobra.Command{
		Use:   "restore-code SLOT FILE",
		Short: "Take the authentication code of a slot from a backup of this node",
		Long: `Take the authentication code of a slot from a backup of this node, with the recovery code. Use it if the
node has returned to a snapshot and its HSM has not. Choose the last backup that the node created
while the slot still worked. Its code is tried once, and stored if the token accepts it.`,
		Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			from, err := base.LocateBackup(args[1], place)
			if err != nil {
				return err
			}
			defer from.Close()
			code, err := a.Secrets("Recovery code")
			if err != nil {
				return err
			}
			defer clear(code[0])
			view, err := api.RestoreCode.Call(c.Context(), a.Client(), from.Form(code[0], args[:1]))
			return showSlot(a, view, err)
		},
	}
	c.Flags().StringVar(&place, "from", "", "use a backup in the `destination` with this name; \"keyferry backup list\" shows them")
	return c
}
