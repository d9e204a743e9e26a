package backupcmd

import (
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/spf13/cobra"
)

func backupList(a *base.App) *cobra.Command {
	return a.AddOutputFlag(&cobra.Command{
		Use:   "list",
		Short: "List the backups in the destinations of this node",
		Long: `List the backups in the destinations of this node. If a destination cannot be listed, the backups in
the others are still shown, followed by the reason, and the exit status is 1.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			files, err := api.ListBackupFiles.Call(c.Context(), a.Client(), api.Page{})
			if err := a.Show(files, err, func(row func(...any)) { storedTable(files, row) }); err != nil {
				return err
			}
			return backups.Unlisted(files)
		},
	})
}

func storedTable(files []backups.Stored, row func(...any)) {
	none := base.IfEmpty("No backups were found.")
	if len(files) > 0 { // without rows, they all stand for destinations that have failed
		none = "No backups were found, but not all destinations could be read."
	}

	row("DESTINATION", "FILE", "CLUSTER", "NODE", "CREATED", "SIZE", none)
	for _, f := range files {
		switch {
		case f.File == "": // the command's error gives the cause
		case f.Error != "":
			row(f.Target, f.File, "cannot be read: "+f.Error)
		default:
			row(f.Target, f.File, f.Cluster, f.Node, f.Created.UTC().Format(time.RFC3339), formatSize(f.Size))
		}
	}
}
