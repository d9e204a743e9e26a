package main

import (
	"fmt"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/spf13/cobra"
)

func (a *app) slotDeactivate() *cobra.Command {
	var q api.DeactivateSlotRequest
	c := a.dataFlag(&cobra.Command{
		Use:   "deactivate LABEL",
		Short: "Close a manual slot until its code is entered again",
		Long: `Close a manual slot on this node until its code is entered again.

The keys of a closed slot cannot be backed up. If some have no current backup, the command offers
one at a terminal. Without a terminal it closes the slot and names those keys.

--backup backs them up first. If that fails, the slot stays open and the command fails.
--backup=false closes the slot without asking.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			q.SlotRef = slotRef(args)
			if !c.Flags().Changed("backup") && a.terminal() {
				// An error here must not keep the slot open.
				if u, err := api.GetUnsavedKeys.Call(c.Context(), a.client(), q.SlotRef); err == nil && len(u.Keys) > 0 && !u.NoCode {
					if q.Backup, err = a.offer(printable(u.String()) + ". Back up first?"); err != nil {
						return err
					}
				}
			}
			v, err := api.DeactivateSlot.Call(c.Context(), a.client(), q)
			if err == nil && len(v.Unsaved.Keys) > 0 {
				advice := "Activate the slot, and deactivate it with --backup."
				if v.Unsaved.NoCode {
					advice = `Backups need the recovery code: run "keyferry backup code", then activate the slot.`
				}
				fmt.Fprintf(a.err, "Warning: %s. %s\n", printable(v.Unsaved.String()), advice)
			}
			return a.show(v, err, func(row func(...any)) { slotRows(v.View, row) })
		},
	})
	c.Flags().BoolVar(&q.Backup, "backup", false, "first back up keys that have no current backup; if that fails, the slot stays open")
	return c
}
