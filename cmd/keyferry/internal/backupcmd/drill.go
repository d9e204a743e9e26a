package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/slotcmd"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/backups/catalog"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/spf13/cobra"
)

func backupDrill(a *base.App) *cobra.Command {
	var place, result string
	var slots, sparePaths []string
	var cards slotcmd.CardFlags
	var here bool
	c := &cobra.Command{
		Use:   "drill [FILE]",
		Short: "Verify that the keys in a backup can be restored, without restoring them",
		Long: `Verify that the keys in a backup can be restored. Each key takes the path of a restore to this node's
token in its slot, signs a test message, and is deleted again. The signatures are compared with the
recorded public keys. The result names the HSM. It asks for the recovery code.

If the slot is not active on this node, the admin token opens its keys instead. They are then "opened
only": the backup is intact, but their restore is not proved.

Without FILE, the newest backup with keys is used that this node finds in its destinations.

The exit status is 1 if a key in the backup has failed, and 3 if one was opened only. Keys that are not
in the backup make the drill incomplete; they are listed with the reason, and with the backup that
contains them. That is a warning, and so is a backup that could restore only keys, but not the whole
cluster. With --check, the exit status is then 3 as well.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			spareFiles, err := readSpareFiles(sparePaths)
			if err != nil {
				return err
			}

			cl := a.Client()
			source, err := drillSource(c.Context(), a, cl, args, place, slots)
			if err != nil {
				return err
			}
			defer source.Close()

			code, err := a.Secrets("Recovery code")
			if err != nil {
				return err
			}
			defer clear(code[0])

			var begun api.StartDrillResponse
			if err := withReadable(a, source, func(s base.BackupSource) (err error) {
				form := s.Form(code[0], slots)
				form.Spares = spareFiles
				begun, err = api.StartDrill.Call(c.Context(), cl, form)
				return err
			}); err != nil {
				return err
			}

			if w := begun.Waits; w != nil {
				open, err := slotcmd.CollectCards(c.Context(), a, cl, api.AnswerDrillCard, *w, cards, here)
				if err != nil {
					return err
				}
				if begun.Job, err = api.GetJob.Call(c.Context(), cl, api.GetJobRequest{ID: open.Drill}); err != nil {
					return err
				}
			}

			return awaitDrill(a, c, cl, begun.Job, result)
		},
	}

	c.Flags().StringVar(&place, "from", "", "use a backup that this node stores in the `destination` with this name; \"keyferry backup list\" shows them")
	c.Flags().StringArrayVar(&slots, "slot", nil, "only keys of the slot with this `label`; can be repeated")
	c.Flags().BoolVar(&here, "reader", false, "read the smart cards that protect the keys in readers of this machine")
	cards.AddModuleFlag(c)
	addSpareFileFlag(c, &sparePaths)
	c.Flags().StringVar(&result, "result-file", "", "write the signed result to this `file`, for \"keyferry sync verify\"")
	return base.AddCheckFlag(c, "the drill is incomplete, or has passed for keys only")
}

// awaitDrill waits for a drill and shows its result. If a key cannot be restored, the job fails but still has a result.
func awaitDrill(a *base.App, c *cobra.Command, cl *api.Client, job acts.Job, file string) error {
	ctx := c.Context()
	job, failed := a.WaitForJob(ctx, cl, job)
	drill := api.DrillRef{ID: strings.TrimPrefix(job.Object, "drill/")}
	d, err := api.GetDrill.Call(ctx, cl, drill)
	if err != nil { // there is no result if the HSM failed
		return cmp.Or(failed, err)
	}

	if file != "" {
		if err := base.SaveFile(ctx, a, api.DownloadDrill, drill, file); err != nil {
			return errors.Join(failed, err)
		}
	}

	result, err := judgeDrill(ctx, cl, drill.ID, d)
	if err := a.Show(result, err, func(row func(...any)) { base.DrillTable(d, row) }); err != nil || failed != nil {
		return errors.Join(failed, err)
	}
	return result.finding(a, c)
}

// drillSource returns the named backup, or the best one for a drill. Without a destination, it warns of those that cannot be listed.
func drillSource(ctx context.Context, a *base.App, cl *api.Client, args []string, destination string, slots []string) (base.BackupSource, error) {
	if len(args) == 1 {
		return base.LocateBackup(args[0], destination)
	}

	files, err := api.ListBackupFiles.Call(ctx, cl, api.Page{})
	if err != nil {
		return base.BackupSource{}, err
	}

	v, err := api.GetBackupStatus.Call(ctx, cl, api.None{})
	if err != nil {
		return base.BackupSource{}, err
	}

	files = slices.DeleteFunc(files, func(f backups.Stored) bool { return destination != "" && f.Target != destination })
	unlisted := backups.Unlisted(files)
	files = v.ForDrill(files, len(files))
	switch {
	case len(files) == 0 && unlisted != nil:
		return base.BackupSource{}, unlisted
	case len(files) == 0 && destination != "":
		return base.BackupSource{}, fmt.Errorf(
			"this node has stored no backup in a destination named %q: \"keyferry backup list\" shows the stored backups", destination)
	case len(files) == 0:
		return base.BackupSource{}, errors.New("this node has stored no backup: create one with \"keyferry backup now\", or name a file")
	case unlisted != nil:
		fmt.Fprintf(a.Err, "Warning: %s\n", base.Printable(unlisted.Error()))
	}

	chosen := files[0]
	if len(slots) > 0 { // the keys of a closed slot are in an older backup
		keys, err := api.ListBackupCoverage.Call(ctx, cl, api.ListBackupCoverageRequest{Slot: slots[0]})
		if err != nil && api.CodeOf(err) != api.NotFound { // a backup may have a slot that was removed since
			return base.BackupSource{}, err
		}
		chosen = files[max(0, slices.IndexFunc(files, func(f backups.Stored) bool {
			return slices.ContainsFunc(keys, func(k catalog.Key) bool { return k.Backup.File == f.File })
		}))]
	}

	fmt.Fprintf(a.Err, "Backup %s in %s\n", base.Printable(chosen.File), chosen.Target)
	if v.Code != nil && chosen.Created.Before(v.Code.Set.Truncate(time.Second)) {
		fmt.Fprintln(a.Err, `Warning: this backup is older than the current recovery code, so it needs an earlier one. `+
			`To test the current code, activate the slots and run "keyferry backup now" first.`)
	}

	source := base.BackupSource{Stored: chosen.Path()}
	for _, f := range files {
		if f.File == chosen.File && f.Target != chosen.Target {
			source.Copies = append(source.Copies, f.Path())
		}
	}
	return source, nil
}

// withReadable calls use with a backup and then, as long as its destination fails, with each of its copies.
func withReadable(a *base.App, s base.BackupSource, use func(base.BackupSource) error) error {
	err := use(s)
	for _, other := range s.Copies {
		if api.CodeOf(err) != api.Destination {
			break
		}
		fmt.Fprintf(a.Err, "Warning: %s\nUsing %s instead.\n", base.Printable(err.Error()), base.Printable(other))
		err = use(base.BackupSource{Stored: other})
	}
	return err
}
