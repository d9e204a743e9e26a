package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/backups/catalog"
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
			files, err := api.ListBackupFiles.Call(c.Context(), a.client(), api.Page{})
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
		case f.File == "": // the command's error gives the cause
		case f.Error != "":
			row(f.Target, f.File, "cannot be read: "+f.Error)
		default:
			row(f.Target, f.File, f.Cluster, f.Node, f.Created.UTC().Format(time.RFC3339), formatSize(f.Size))
		}
	}
}

// drillSource returns the named backup, or the best one for a drill. Without a destination, it warns of those that cannot be listed.
func (a *app) drillSource(ctx context.Context, cl *api.Client, args []string, destination string, slots []string) (backupSource, error) {
	if len(args) == 1 {
		return locateBackup(args[0], destination)
	}
	files, err := api.ListBackupFiles.Call(ctx, cl, api.Page{})
	if err != nil {
		return backupSource{}, err
	}
	v, err := api.GetBackupStatus.Call(ctx, cl, api.None{})
	if err != nil {
		return backupSource{}, err
	}
	files = slices.DeleteFunc(files, func(f backups.Stored) bool { return destination != "" && f.Target != destination })
	unlisted := backups.Unlisted(files)
	files = v.ForDrill(files, len(files))
	switch {
	case len(files) == 0 && unlisted != nil:
		return backupSource{}, unlisted
	case len(files) == 0 && destination != "":
		return backupSource{}, fmt.Errorf("this node has stored no backup in a destination named %q: \"keyferry backup list\" shows the stored backups", destination)
	case len(files) == 0:
		return backupSource{}, errors.New("this node has stored no backup: create one with \"keyferry backup now\", or name a file")
	case unlisted != nil:
		fmt.Fprintf(a.err, "Warning: %s\n", printable(unlisted.Error()))
	}
	chosen := files[0]
	if len(slots) > 0 { // the keys of a closed slot are in an older backup
		keys, err := api.ListBackupCoverage.Call(ctx, cl, api.ListBackupCoverageRequest{Slot: slots[0]})
		if err != nil && api.CodeOf(err) != api.NotFound { // a backup may have a slot that was removed since
			return backupSource{}, err
		}
		chosen = files[max(0, slices.IndexFunc(files, func(f backups.Stored) bool {
			return slices.ContainsFunc(keys, func(k catalog.Key) bool { return k.Backup.File == f.File })
		}))]
	}
	fmt.Fprintf(a.err, "Backup %s in %s\n", printable(chosen.File), chosen.Target)
	if v.Code != nil && chosen.Created.Before(v.Code.Set.Truncate(time.Second)) {
		fmt.Fprintln(a.err, `Warning: this backup is older than the current recovery code, so it needs an earlier one. `+
			`To test the current code, activate the slots and run "keyferry backup now" first.`)
	}
	source := backupSource{stored: chosen.Path()}
	for _, f := range files {
		if f.File == chosen.File && f.Target != chosen.Target {
			source.copies = append(source.copies, f.Path())
		}
	}
	return source, nil
}

// withReadable calls use with a backup and then, as long as its destination fails, with each of its copies.
func (a *app) withReadable(s backupSource, use func(backupSource) error) error {
	err := use(s)
	for _, other := range s.copies {
		if api.CodeOf(err) != api.Destination {
			break
		}
		fmt.Fprintf(a.err, "Warning: %s\nUsing %s instead.\n", printable(err.Error()), printable(other))
		err = use(backupSource{stored: other})
	}
	return err
}

func (a *app) backupTest() *cobra.Command {
	return a.onNodes(&cobra.Command{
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
			trials, err := api.TestDestinations.Call(c.Context(), a.client(), q)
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
