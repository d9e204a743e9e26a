package slotcmd

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/status/words"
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
Without --node, the slot of a root CA is closed on all nodes.

The keys of a closed slot cannot be backed up, so the node first backs up those that have no current
backup, for up to a minute. If that fails, the slot is closed anyway, and the exit status is 3. In a
cluster of several nodes, it is also 3 if a key and its backups are only on this node.
--backup=false closes the slot at once, and only names the keys that lack a backup.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			q := api.DeactivateSlotRequest{SlotRef: base.SlotRef(args), Backup: &backup}
			v, err := api.DeactivateSlot.Call(c.Context(), a.Client(), q)
			if err := a.Show(v, err, func(row func(...any)) { slotRows(v.View, row) }); err != nil {
				return err
			}

			finding := v.Unsaved.Finding()
			switch {
			case finding == "":
				return nil
			case !backup:
				a.Note("Warning: " + base.Printable(finding) + ".")
				return nil
			}
			return a.Found(c, "slot %s is closed, but its keys are not safe. %s To try again, activate and deactivate it", args[0], words.Sentence(finding))
		},
	}

	c.Flags().BoolVar(&backup, "backup", true, "first back up keys that have no current backup")
	return c
}
