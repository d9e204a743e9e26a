package slotcmd

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func slotChangeCode(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "change-code SLOT",
		Short: "Change the authentication code of a manual slot (asks for the current one, then the new one)",
		Long: `Change the authentication code of a manual slot. Open sessions of applications may break, so plan a restart of
those that use the slot. The current code is tried once.

Without --node, the exit status is 3 if other nodes have the slot in manual or stored mode, and keep their code.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			old, err := a.Secrets("Current authentication code")
			if err != nil {
				return err
			}
			code, err := a.NewSecret("New authentication code")
			if err != nil {
				return err
			}
			view, err := api.ChangeCode.Call(c.Context(), a.Client(), api.ChangeCodeRequest{SlotRef: base.SlotRef(args), Old: old[0], New: code})
			return showCode(a, view, err, "changed")
		},
	}
}
