package backupcmd

import (
	"errors"
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

func backupCreate(a *base.App) *cobra.Command {
	var file string
	c := &cobra.Command{
		Use:   "create",
		Short: "Create a backup now",
		Long: `Create a backup and store it in each destination of this node. With --file, write it to a file on
this machine instead; such a file does not count as a stored backup. An existing backup in that
file is replaced only if the new one has all its keys.

The exit status is 3 if the backup lacks keys, such as those of a closed slot. A stored backup may lack
keys that another current backup has, or that somebody has accepted to be in none.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if file != "" {
				return backupTo(a, c, file)
			}

			n, err := api.CreateBackup.Call(c.Context(), a.Client(), api.None{})
			if err != nil {
				return err
			}

			var failed []string
			for _, r := range n.Runs {
				if r.Error != "" {
					failed = append(failed, r.Target)
					fmt.Fprintf(a.Err, "%s: %s\n", r.Target, r.Error)
					continue
				}
				fmt.Fprintf(a.Out, "%s: %s, %s\n", r.Target, r.File, formatSize(r.Size))
			}

			a.Result = n
			printLeftOut(a, n.LeftOut)
			if len(n.Unsaved) > 0 {
				fmt.Fprintf(a.Err, "No current backup has the %s.\n", base.Printable(catalog.Named(n.Unsaved)))
			}
			if len(failed) > 0 {
				err = a.Found(c, "the backup was not stored in %s", text.And(failed))
			}
			if n.Unrestorable {
				return errors.Join(err, a.Found(c, "%v", errOwnerUnconfirmed))
			}
			return errors.Join(err, lackingKeys(a, c, n.Lacks))
		},
	}

	c.Flags().StringVar(&file, "file", "", "write the backup to this `file`, or - for standard output")
	a.OnNodes(c).MarkFlagsMutuallyExclusive("file", "node")
	return base.AddCheckFlag(c, "the backup lacks keys, cannot be restored, or is not in each destination")
}

func printLeftOut(a *base.App, list []backup.LeftOut) {
	for _, l := range list {
		fmt.Fprintf(a.Err, "Not in this backup: %s of slot %s: %s\n", words.KeysLeftOut(l), base.Printable(l.Slot), base.Printable(l.Why))
	}
}

// lackingKeys returns a finding if a backup lacks keys of its node.
func lackingKeys(a *base.App, c *cobra.Command, list []backup.LeftOut) error {
	if len(list) == 0 {
		return nil
	}
	lacking := base.Each(list, func(l backup.LeftOut) string { return words.KeysLeftOut(l) + " of slot " + l.Slot })
	return a.Found(c, "the backup is incomplete: it lacks %s", text.And(lacking))
}
