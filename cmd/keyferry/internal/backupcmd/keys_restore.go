package backupcmd

import (
	"fmt"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/spf13/cobra"
)

// KeysRestoreCommand returns "keyferry keys restore".
func KeysRestoreCommand(a *base.App) *cobra.Command {
	var q restoreFlags
	c := &cobra.Command{
		Use:   "restore SLOT KEY",
		Short: "Restore a vanished or destroyed key from its backup",
		Long: `Restore a key that no node has any more to this node's token, from the best stored backup that has
it. It asks for the recovery code. Other nodes then get the key as the slot synchronizes keys.
To restore from a file of your choice, use "keyferry backup restore".`,
		Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			k, err := api.GetAbsentKey.Call(c.Context(), a.Client(), base.KeyRef(args))
			switch {
			case err != nil:
				return err
			case k.Destruction != nil && !q.destroyed:
				return fmt.Errorf("nothing was restored: the key %s %s. To confirm that you want it back, add --destroyed", k.Name(), k.Why)
			case k.Stored == "":
				return fmt.Errorf("the key %s was not restored: %s", k.Name(), k.Problem)
			}

			fmt.Fprintf(a.Err, "Backup %s in %s\n", base.Printable(k.Backup.File), k.Backup.Target)
			if k.NameTaken {
				fmt.Fprintln(a.Err, `Warning: another key of the slot has its ID, or a label that they may not share. Rename that key first, with "keyferry keys rename" (--id changes its ID).`)
			}
			if k.DrillFailed {
				fmt.Fprintln(a.Err, "Warning: the key has failed in a drill. If this fails too, try an older backup, or a node with another HSM.")
			}
			if k.Outdated {
				fmt.Fprintln(a.Err, "Warning: it has the key with earlier names or certificates. No stored backup has the last ones.")
			}

			q.slots = []string{k.Slot}
			q.keys = []string{k.Key.Fingerprint}
			return restoreKeysFrom(c.Context(), a, base.BackupSource{Stored: k.Stored}, q)
		},
	}

	c.Flags().BoolVar(&q.destroyed, "destroyed", false, "confirm that a key comes back that was destroyed on every node")
	c.Flags().BoolVar(&q.dryRun, "dry-run", false, "show what would be restored, and change nothing")
	c.Flags().BoolVar(&q.reader, "reader", false, "read the smart cards that protect the keys in readers of this machine")
	q.cards.AddModuleFlag(c)
	return c
}
