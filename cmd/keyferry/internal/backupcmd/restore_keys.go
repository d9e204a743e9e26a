package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/slotcmd"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/status/words"
)

func restoreKeysFrom(ctx context.Context, a *base.App, from base.BackupSource, q restoreFlags) error {
	spareFiles, err := readSpareFiles(q.spareFiles)
	if err != nil {
		return err
	}

	if err := checkBackupFile(from.File); err != nil {
		return err
	}

	code, err := a.Secrets("Recovery code")
	if err != nil {
		return err
	}
	defer clear(code[0])

	cl := a.Client()
	form := from.Form(code[0], q.slots)
	form.Spares = spareFiles
	open, err := api.OpenBackup.Call(ctx, cl, form)
	if err != nil {
		return err
	}
	if open.Warning != "" {
		fmt.Fprintf(a.Err, "Warning: %s.\n", base.Printable(open.Warning))
	}
	if q.dryRun {
		return previewKeys(ctx, a, cl, open, q)
	}

	if open.Cards != nil {
		if open, err = slotcmd.CollectCards(ctx, a, cl, api.AnswerBackupCard, open, q.cards, q.reader); err != nil {
			return err
		}
	}
	return restoreKeys(ctx, a, cl, open, q)
}

// withConfirmingFlags adds to an error the flags that confirm what it asks.
func withConfirmingFlags(err error) error {
	if refused, ok := errors.AsType[*api.Error](err); ok && len(refused.Confirm) > 0 {
		flags := strings.Join(refused.Confirm, " --")
		return fmt.Errorf("%w. Nothing was restored. To confirm, add --%s", err, strings.ReplaceAll(flags, "_", "-"))
	}
	return err
}

// previewKeys shows what restoreKeys would do. It fails if a named key would not be restored. Without named keys, it also serves to list
// a backup, so that is only a finding.
func previewKeys(ctx context.Context, a *base.App, c *api.Client, open restore.Opened, q restoreFlags) error {
	selected, refused := api.PreviewBackupKeys.Call(ctx, c, q.request(open))
	if refused == nil {
		open = selected
		consequences, _ := base.Foresee(ctx, a, api.RestoreBackupKeys, q.request(open)) // there is none before the smart cards are read
		defer a.NoteReview(consequences)
	}

	if err := a.Print(open, func(row func(...any)) {
		restoreTable(open, q, row)
		leftOutRows(open, q, row)
	}); err != nil {
		return err
	}

	for _, s := range open.Slots {
		if i := slices.IndexFunc(s.Keys, func(k restore.Key) bool { return k.Selected && k.Action == keysync.ActionConflict }); i >= 0 {
			refused = errors.New(s.Keys[i].Why)
		}
	}

	if refused = withConfirmingFlags(refused); refused != nil && len(q.keys) == 0 {
		return base.WithStatus(base.ExitNo, fmt.Errorf("without --dry-run, the command would fail: %s", base.Printable(refused.Error())))
	}
	return cmp.Or(refused, checkComplete(open, q))
}

// restoreKeys asks the daemon to restore keys, and waits for each import.
func restoreKeys(ctx context.Context, a *base.App, c *api.Client, open restore.Opened, q restoreFlags) error {
	jobs, err := api.RestoreBackupKeys.Call(ctx, c, q.request(open))
	failed := err
	if err != nil {
		if jobs = startedImports(ctx, c, open); len(jobs) == 0 {
			for _, k := range skippedKeys(open, q) {
				fmt.Fprintln(a.Err, base.Printable("Not restored: "+cmp.Or(k.Key.Label, k.Key.ID)+": "+k.Skipped()))
			}
			return withConfirmingFlags(err)
		}
	} else if len(q.keys) == 0 {
		failed = skippedSlots(open)
	}

	var reports []*acts.ImportReport
	for _, job := range jobs {
		done, err := a.WaitForJob(ctx, c, job)
		failed = errors.Join(failed, err)
		if done.Report != nil {
			reports = append(reports, done.Report)
		}
	}

	if err := a.Print(reports, func(row func(...any)) {
		for i, r := range reports {
			if i > 0 {
				row("")
			}
			row("Slot", r.Slot)
			base.RestoredTable(r, row)
		}
		for _, k := range skippedKeys(open, q) {
			row("Not restored: "+cmp.Or(k.Key.Label, k.Key.ID), k.Skipped())
		}
		leftOutRows(open, q, row)
	}); err != nil {
		return err
	}

	return cmp.Or(failed, checkComplete(open, q))
}

// checkComplete returns a finding if the restore of whole slots leaves out keys that nobody has deleted or destroyed.
func checkComplete(open restore.Opened, q restoreFlags) error {
	if len(q.keys) > 0 {
		return nil
	}

	var lacking []string
	for _, l := range leftOut(open, q) {
		lacking = append(lacking, words.KeysLeftOut(l)+" of slot "+l.Slot)
	}
	for _, k := range skippedKeys(open, q) {
		if k.Deleted == "" && k.Destroyed == "" {
			lacking = append(lacking, "the key "+cmp.Or(k.Key.Label, k.Key.ID))
		}
	}

	if len(lacking) == 0 {
		return nil
	}
	return base.WithStatus(base.ExitNo, fmt.Errorf("the restore is incomplete: it leaves out %s", base.Printable(text.And(lacking))))
}

// startedImports returns the imports that have started although other slots were blocked.
func startedImports(ctx context.Context, c *api.Client, open restore.Opened) (jobs []acts.Job) {
	now, err := api.GetOpenedBackup.Call(ctx, c, api.OpenedBackupRef{ID: open.ID})
	if err != nil {
		return nil // the caller has an error to report already
	}
	for _, s := range now.Slots {
		for _, k := range s.Keys {
			if k.Job != "" && !slices.ContainsFunc(jobs, func(j acts.Job) bool { return j.ID == k.Job }) {
				jobs = append(jobs, acts.Job{ID: k.Job, State: acts.JobRunning})
			}
		}
	}
	return jobs
}

// skippedSlots returns an error that names each slot to which nothing could be restored, or nil.
func skippedSlots(open restore.Opened) error {
	var lines []string
	for _, s := range open.Slots {
		if s.Problem != "" {
			lines = append(lines, fmt.Sprintf("slot %q was skipped: %s", s.Slot, s.Problem))
		}
	}
	if len(lines) == 0 {
		return nil
	}
	return fmt.Errorf("%s. Then repeat this command", strings.Join(slices.Compact(lines), "; "))
}

// leftOut returns the keys of the chosen slots that are not in the backup.
func leftOut(open restore.Opened, q restoreFlags) []backup.LeftOut {
	return slices.DeleteFunc(slices.Clone(open.LeftOut), func(l backup.LeftOut) bool { return !q.all && !slices.Contains(q.slots, l.Slot) })
}

func leftOutRows(open restore.Opened, q restoreFlags, row func(...any)) {
	for _, l := range leftOut(open, q) {
		row("Not in this backup", fmt.Sprintf("%s of slot %s: %s", words.KeysLeftOut(l), l.Slot, l.Why))
	}
}

// skippedKeys returns the keys that could be restored but are left out by default: those that were deleted, destroyed or are outdated, unless
// the flag for that is given. Keys that need a better guarded token are always left out. It returns none if the user has named keys.
func skippedKeys(open restore.Opened, q restoreFlags) (list []restore.Key) {
	for _, s := range open.Slots {
		for _, k := range s.Keys {
			skipped := (k.Deleted != "" && !q.deleted) || (k.Destroyed != "" && !q.destroyed) || (k.Outdated != "" && !q.outdated) || k.Weakened != ""
			if len(q.keys) == 0 && s.Problem == "" && k.Action == keysync.ActionImport && skipped {
				list = append(list, k)
			}
		}
	}
	return list
}

func restoreTable(open restore.Opened, q restoreFlags, row func(...any)) {
	anySelected := slices.ContainsFunc(open.Slots, func(s restore.Slot) bool {
		return slices.ContainsFunc(s.Keys, func(k restore.Key) bool { return k.Selected })
	})

	row("Backup", fmt.Sprintf("of node %s in cluster %s, created %s", open.Node, open.Cluster, open.Created.UTC().Format(time.RFC3339)))
	row("Dry run", "nothing is changed")
	row("")
	row("SLOT", "KEY", "TYPE", "FINGERPRINT", "RESULT", "", base.IfEmpty("No keys were found in this backup."))

	for _, s := range open.Slots {
		for _, k := range s.Keys {
			if !k.Selected && len(q.keys) > 0 && anySelected {
				continue
			}

			result := map[string]string{keysync.ActionImport: "would be restored", keysync.ActionSkip: "skipped: exists",
				keysync.ActionConflict: "refused: conflict", keysync.ActionRefuse: "refused"}[k.Action]
			why := k.Why
			switch {
			case k.Certificate && k.Selected:
				result = "certificate would be restored"
				why = ""
			case k.Action != keysync.ActionImport || k.Selected:
			case k.Skipped() != "":
				result = "only if selected"
				why = k.Skipped()
			case len(q.keys) > 0:
				result = "not selected"
			default:
				result = "not possible now"
			}

			if s.Problem != "" {
				result = "not possible now"
				why = s.Problem
			}
			row(s.Slot, k.Key.Label, k.Key.Type, fmt.Sprintf("%.16s", k.Key.Fingerprint), result, why)
		}
	}
}
