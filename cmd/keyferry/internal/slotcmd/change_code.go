package slotcmd

import (
	"context"
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/spf13/cobra"
)

func slotChangeCode(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "change-code SLOT",
		Short: "Change the authentication code of a manual slot (asks for the current one, then the new one)",
		Long: `Change the authentication code of a manual slot. Open sessions of applications may break, so plan a restart of
those that use the slot. The current code is tried once.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := warnSharers(c.Context(), a, args[0]); err != nil {
				return err
			}
			old, err := a.Secrets("Current authentication code")
			if err != nil {
				return err
			}
			code, err := a.NewSecret("New authentication code")
			if err != nil {
				return err
			}
			view, err := api.ChangeCode.Call(c.Context(), a.Client(), api.ChangeCodeRequest{SlotRef: base.SlotRef(args), Old: old[0], New: code})
			return showSlot(a, view, err)
		},
	}
}

// warnSharers says before a code is changed which other nodes have to be given the new one.
func warnSharers(ctx context.Context, a *base.App, label string) error {
	list, err := api.ListSlots.Call(ctx, a.Client(), api.None{})
	for _, v := range list.Here {
		if v.Label == label && len(v.Same.Items()) > 0 {
			fmt.Fprintf(a.Err, "%s. The change closes the slot there, too. Activate it with the new authentication code: "+
				"\"keyferry slots activate %s --node %s\"\n",
				base.SameTokenOn(v.Same.Items()), label, strings.Join(v.Same.Items(), ","))
		}
	}
	return err
}
