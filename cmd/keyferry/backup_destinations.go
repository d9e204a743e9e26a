package main

import (
	"fmt"
	"time"

	"github.com/keyferry/keyferry/node/backups"
	"github.com/spf13/cobra"
)

func (a *app) backupList() *cobra.Command {
	return a.dataFlag(&cobra.Command{
		Use:   "list",
		Short: "List the backups in the destinations of this node",
		Long: `List the backups in the destinations of this node. If a destination cannot be listed, the backups in
the others are still shown, followed by the reason, and the exit status is 1.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			files, err := get[[]backups.Stored](c.Context(), a.client(), "/backups/files")
			if err := a.show(files, err, func(row func(...any)) { storedTable(files, row) }); err != nil {
				return err
			}
			return backups.Unlisted(files)
		},
	})
}

func storedTable(files []backups.Stored, row func(...any)) {
	row("DESTINATION", "FILE", "CLUSTER", "NODE", "CREATED", "SIZE")
	for _, f := range files {
		switch {
		case f.File == "": // the error of the command says why
		case f.Error != "":
			row(f.Target, f.File, "cannot be read: "+f.Error)
		default:
			row(f.Target, f.File, f.Cluster, f.Node, f.Created.UTC().Format(time.RFC3339), size(f.Size))
		}
	}
}

func (a *app) backupTest() *cobra.Command {
	return a.dataFlag(&cobra.Command{
		Use:   "test [NAME]",
		Short: "Test the destinations for backups of this node",
		Long: `Test the destination with this name, or all destinations of this node. The node connects, writes a
small text file, looks for it in the list of files, reads it back and deletes it. Where deleting is
forbidden, the file stays; that is not a failure. No recovery code is needed.

The exit status is 0 only if every step passes. More in docs/guides/backup-destinations.md.`,
		Example: "  keyferry backup test\n  keyferry backup test nas",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			var q struct {
				Target string `json:"target"`
			}
			if len(args) == 1 {
				q.Target = args[0]
			}
			trials, err := post[[]backups.Trial](c.Context(), a.client(), "/backups/test", q)
			if err := a.show(trials, err, func(row func(...any)) { trialsTable(trials, row) }); err != nil {
				return err
			}
			for _, t := range trials {
				if t.Left != "" {
					fmt.Fprintf(a.err, "The test file %s could not be deleted from %s. Backups do not need that right.\n", t.Left, t.Target)
				}
			}
			return backups.Failed(trials)
		},
	})
}

func trialsTable(trials []backups.Trial, row func(...any)) {
	row("DESTINATION", "STEP", "RESULT")
	for _, t := range trials {
		for _, s := range t.Steps {
			switch {
			case s.Passed:
				row(t.Target, s.Name, "passed")
			case s.Error != "":
				row(t.Target, s.Name, "failed: "+s.Error)
			default:
				row(t.Target, s.Name, "not tried")
			}
		}
	}
}
