package slotcmd

import (
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func slotDeactivate(a *base.App) *cobra.Command {
	var backup bool
	c := &cobra.Command{
		Use:     "deactivate SLOT",
		Aliases: []string{"close"},
		Short:   "Close a manual slot until its authentication code is entered again",
		Long: `Close a manual or shared slot on this node until people activate it again. An application on this node
that has logged in to the token keeps its own sessions, so stop it if it must no longer use the keys.

The keys of a closed slot cannot be backed up. If some have no current backup, the command offers
one at a terminal. Without a terminal it closes the slot and names those keys.

--backup first backs up the keys that have no current backup. If that fails, the slot stays active and the
command fails. --backup=false closes the slot without asking.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			q := api.DeactivateSlotRequest{SlotRef: base.SlotRef(args), Backup: backup}
			if !c.Flags().Changed("backup") && a.IsTerminal() && !a.Review.DryRun {
				// An error here must not keep the slot open.
				if u, err := api.GetUnsavedKeys.Call(c.Context(), a.Client(), q.SlotRef); err == nil && len(u.Keys) > 0 && !u.NoCode {
					if q.Backup, err = a.Offer(base.Printable(u.String()) + ". Back up first?"); err != nil {
						return err
					}
				}
			}

			v, err := api.DeactivateSlot.Call(c.Context(), a.Client(), q)
			if err == nil && len(v.Unsaved.Keys) > 0 {
				advice := "Activate the slot, and deactivate it with --backup."
				if v.Unsaved.NoCode {
					advice = `Backups need the recovery code: run "keyferry backup code", then activate the slot.`
				}
				fmt.Fprintf(a.Err, "Warning: %s. %s\n", base.Printable(v.Unsaved.String()), advice)
			}
			return a.Show(v, err, func(row func(...any)) { slotRows(v.View, row) })
		},
	}

	c.Flags().BoolVar(&backup, "backup", false, "first back up keys that have no current backup; if that fails, the slot stays active")
	return c
}
