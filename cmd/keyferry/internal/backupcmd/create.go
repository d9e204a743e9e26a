package backupcmd

import (
	"fmt"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/spf13/cobra"
)

func backupCreate(a *base.App) *cobra.Command {
	var file string
	c := &cobra.Command{
		Use:     "create",
		Aliases: []string{"now"},
		Short:   "Create a backup now",
		Long: `Create a backup and store it in each destination of this node. With --file, write it to a file on
this machine instead; such a file does not count as a stored backup. An existing backup in that
file is replaced only if the new one has all its keys.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if file != "" {
				return backupTo(c.Context(), a, file)
			}

			n, err := api.CreateBackup.Call(c.Context(), a.Client(), api.None{})
			if err != nil {
				return err
			}

			for _, r := range n.Runs {
				if r.Error != "" {
					fmt.Fprintf(a.Err, "%s: %s\n", r.Target, r.Error)
					continue
				}
				fmt.Fprintf(a.Out, "%s: %s, %s\n", r.Target, r.File, formatSize(r.Size))
			}

			a.Result = n
			printLeftOut(a, n.LeftOut)
			return nil
		},
	}

	c.Flags().StringVar(&file, "file", "", "write the backup to this `file`, or - for standard output")
	a.OnNodes(c).MarkFlagsMutuallyExclusive("file", "node")
	return c
}

func printLeftOut(a *base.App, list []backup.LeftOut) {
	for _, l := range list {
		fmt.Fprintf(a.Err, "Not in this backup: %s of slot %s: %s\n", words.KeysLeftOut(l), base.Printable(l.Slot), base.Printable(l.Why))
	}
}
