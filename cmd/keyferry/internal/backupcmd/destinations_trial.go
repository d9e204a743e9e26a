package backupcmd

import (
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/spf13/cobra"
)

func backupTest(a *base.App) *cobra.Command {
	return a.OnNodes(&cobra.Command{
		Use:   "test [DESTINATION]",
		Short: "Test the destinations for backups of this node",
		Long: `Test the destination with this name, or all destinations of this node. The node connects, writes a
small text file, looks for it in the list of files, reads it back and deletes it. Where deleting is
forbidden, the file stays; that is not a failure. No recovery code is needed.

The exit status is 0 only if every step passes. More in docs/guides/backups.md.`,
		Example: "  keyferry backup test\n  keyferry backup test nas --node all",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			var q api.TestDestinationsRequest
			if len(args) == 1 {
				q.Target = args[0]
			}

			trials, err := api.TestDestinations.Call(c.Context(), a.Client(), q)
			if err := a.Show(trials, err, func(row func(...any)) { trialsTable(trials, row) }); err != nil {
				return err
			}

			for _, t := range trials {
				if caveat := t.Caveat(); caveat != "" {
					fmt.Fprintln(a.Err, "Warning: "+base.Printable(caveat))
				}
				if t.Left != "" {
					fmt.Fprintf(a.Err, "The test file %s could not be deleted from %s. Backups do not need that right.\n", t.Left, t.Target)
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
