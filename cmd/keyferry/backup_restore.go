package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/keysync"
	"github.com/keyferry/keyferry/node/restore"
	"github.com/spf13/cobra"
)

// restoreFlags holds the flags that select the keys to restore.
type restoreFlags struct {
	slots, keys                            []string
	from                                   string // destination at which the node stores the backup
	all, dryRun, deleted, destroyed, other bool
	outdated, uploaded, reader             bool
	cards                                  cardFlags
}

func (q *restoreFlags) flags(c *cobra.Command) {
	c.Flags().StringArrayVar(&q.slots, "slot", nil, "restore only keys, to the slot with this `label`; can be repeated")
	c.Flags().BoolVar(&q.all, "all-slots", false, "restore only keys, to all slots in the backup")
	c.Flags().StringArrayVar(&q.keys, "key", nil,
		"`label`, ID or fingerprint of a key; can be repeated (default: all that are missing and were not deleted or destroyed)")
	c.Flags().BoolVar(&q.dryRun, "dry-run", false, "show what would be restored, and change nothing")
	c.Flags().BoolVar(&q.deleted, "deleted", false, "also restore keys that were deleted on this node")
	c.Flags().BoolVar(&q.destroyed, "destroyed", false, "also restore keys that were destroyed on every node")
	c.Flags().BoolVar(&q.outdated, "outdated", false, "also restore keys of which the lost cluster had later names or certificates")
	c.Flags().BoolVar(&q.other, "other-cluster", false, "accept keys from a backup of another cluster")
	c.Flags().StringVar(&q.from, "from", "",
		"restore keys from a backup that this node stores in the `destination` with this name; \"keyferry backup list\" shows them")
	c.Flags().BoolVar(&q.reader, "reader", false, "read the smart cards that protect the keys in readers of this machine")
	c.Flags().BoolVar(&q.uploaded, "uploaded", false, "restore keys from the backup from which this node has restored the cluster, instead of FILE")
	q.cards.library(c)
	c.MarkFlagsMutuallyExclusive("uploaded", "from")
	c.MarkFlagsMutuallyExclusive("uploaded", "as")
	c.MarkFlagsMutuallyExclusive("slot", "all-slots", "as")
	c.MarkFlagsMutuallyExclusive("from", "as")
}

// args checks that exactly one backup is named.
func (q *restoreFlags) args(c *cobra.Command, args []string) error {
	switch {
	case !q.uploaded:
		return cobra.ExactArgs(1)(c, args)
	case len(args) > 0:
		return errors.New("give either a file or --uploaded, not both")
	}
	return nil
}

// source returns the backup that args has checked.
func (q *restoreFlags) source(args []string) (backupSource, error) {
	if q.uploaded {
		return backupSource{stored: restore.Uploaded}, nil
	}
	return locateBackup(args[0], q.from)
}

// selectsKeys reports whether keys are to be restored, rather than a cluster.
func (q *restoreFlags) selectsKeys() bool { return q.all || len(q.slots) > 0 }

func (a *app) restoreKeysFrom(ctx context.Context, from backupSource, q restoreFlags) error {
	code, err := a.secrets("Recovery code")
	if err != nil {
		return err
	}
	defer clear(code[0])
	cl := a.client()
	open, err := api.OpenBackup.Call(ctx, cl, from.form(code[0], q.slots))
	if err != nil {
		return err
	}
	if open.Warning != "" {
		fmt.Fprintf(a.err, "Warning: %s.\n", printable(open.Warning))
	}
	if q.dryRun {
		return a.previewKeys(ctx, cl, open, q)
	}
	if open.Cards != nil {
		if open, err = a.collectCards(ctx, cl, api.AnswerBackupCard, open, q.cards, q.reader); err != nil {
			return err
		}
	}
	return a.restoreKeys(ctx, cl, open, q)
}

func (q restoreFlags) request(open restore.Opened) api.RestoreBackupKeysRequest {
	return api.RestoreBackupKeysRequest{OpenedBackupRef: api.OpenedBackupRef{ID: open.ID},
		Keys: q.keys, Deleted: q.deleted, Destroyed: q.destroyed, Outdated: q.outdated, OtherCluster: q.other}
}

// withConfirmingFlags adds to an error the flags that confirm what it asks.
func withConfirmingFlags(err error) error {
	if refused, ok := errors.AsType[*api.Error](err); ok && len(refused.Confirm) > 0 {
		flags := strings.Join(refused.Confirm, " --")
		return fmt.Errorf("%w. Nothing was restored. To confirm, add --%s", err, strings.ReplaceAll(flags, "_", "-"))
	}
	return err
}

// previewKeys shows what restoreKeys would do. It fails if a named key would not be restored. Otherwise it succeeds, because it also
// serves to list a backup.
func (a *app) previewKeys(ctx context.Context, c *api.Client, open restore.Opened, q restoreFlags) error {
	selected, refused := api.PreviewBackupKeys.Call(ctx, c, q.request(open))
	if refused == nil {
		open = selected
	}
	if err := a.print(open, func(row func(...any)) {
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
		fmt.Fprintf(a.err, "Without --dry-run, the command would fail: %s\n", printable(refused.Error()))
		return nil
	}
	return refused
}

// restoreKeys asks the daemon to restore keys, and waits for each import.
func (a *app) restoreKeys(ctx context.Context, c *api.Client, open restore.Opened, q restoreFlags) error {
	jobs, err := api.RestoreBackupKeys.Call(ctx, c, q.request(open))
	failed := err
	if err != nil {
		if jobs = startedImports(ctx, c, open); len(jobs) == 0 {
			for _, k := range skippedKeys(open, q) {
				fmt.Fprintln(a.err, printable("Not restored: "+cmp.Or(k.Key.Label, k.Key.ID)+": "+k.Skipped()))
			}
			return withConfirmingFlags(err)
		}
	} else if len(q.keys) == 0 {
		failed = skippedSlots(open)
	}
	var reports []*acts.ImportReport
	for _, job := range jobs {
		done, err := a.wait(ctx, c, job)
		failed = errors.Join(failed, err)
		if done.Report != nil {
			reports = append(reports, done.Report)
		}
	}
	if err := a.print(reports, func(row func(...any)) {
		for _, r := range reports {
			row("Slot", r.Slot)
			reportTable(r, row)
		}
		for _, k := range skippedKeys(open, q) {
			row("Not restored: "+cmp.Or(k.Key.Label, k.Key.ID), k.Skipped())
		}
		leftOutRows(open, q, row)
	}); err != nil {
		return err
	}
	return failed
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

// leftOutRows lists the keys of the chosen slots that are not in the backup.
func leftOutRows(open restore.Opened, q restoreFlags, row func(...any)) {
	for _, l := range open.LeftOut {
		if q.all || slices.Contains(q.slots, l.Slot) {
			row("Not in this backup", fmt.Sprintf("%s of slot %s: %s", words.KeysLeftOut(l), l.Slot, l.Why))
		}
	}
}

// skippedKeys returns the keys that were not restored because they come back only if they are selected.
func skippedKeys(open restore.Opened, q restoreFlags) (list []restore.Key) {
	for _, s := range open.Slots {
		for _, k := range s.Keys {
			skipped := k.Deleted != "" && !q.deleted || k.Destroyed != "" && !q.destroyed || k.Outdated != "" && !q.outdated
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
	row("SLOT", "KEY", "TYPE", "FINGERPRINT", "RESULT", "")
	for _, s := range open.Slots {
		for _, k := range s.Keys {
			if !k.Selected && len(q.keys) > 0 && anySelected {
				continue
			}
			result, why := map[string]string{keysync.ActionImport: "restored", keysync.ActionSkip: "skipped: exists",
				keysync.ActionConflict: "refused: conflict", keysync.ActionRefuse: "refused"}[k.Action], k.Why
			switch {
			case k.Action != keysync.ActionImport || k.Selected:
			case k.Skipped() != "":
				result, why = "only if selected", k.Skipped()
			case len(q.keys) > 0:
				result = "not selected"
			default:
				result = "not possible now"
			}
			if s.Problem != "" {
				result, why = "not possible now", s.Problem
			}
			row(s.Slot, k.Key.Label, k.Key.Type, fmt.Sprintf("%.16s", k.Key.Fingerprint), result, why)
		}
	}
}
