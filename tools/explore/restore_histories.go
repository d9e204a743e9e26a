package explore

import (
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// A destination can have files of several histories of a cluster: after a rollback, a forced recovery, a restore, or a trial of one.

var keyDropped = kind{"a restore leaves out a key of another history, and does not name it", false}

// A restorePlan is what a dry run of "keyferry cluster restore" shows.
type restorePlan struct {
	Cluster   struct{ Restorers struct{ Needed []string } }
	Histories []struct {
		ID   string
		File struct{ Name, Node string } // the last one
	}
	Slots    []struct{ Gaps []string }
	Warnings []string

	args  []string // those of the dry run
	shown string   // the output of all dry runs
}

// planRestore returns the plan for some files. If it has several histories, it chooses that of the real cluster.
func (w *world) planRestore(m *machine, args ...string) (restorePlan, error) {
	plan, err := w.dryRestore(m, args)
	if len(plan.Histories) < 2 {
		return plan, err
	}

	chosen, err := w.dryRestore(m, append(args, "--history", w.realHistory(plan)))
	chosen.shown += plan.shown
	return chosen, err
}

func (w *world) dryRestore(m *machine, args []string) (restorePlan, error) {
	out, err := w.typed(m, w.code, slices.Concat([]string{"cluster", "restore"}, args, []string{"--dry-run", "-o", "json"})...)
	var view struct{ Plan restorePlan }
	failed := json.Unmarshal([]byte(out), &view)
	view.Plan.args = args
	view.Plan.shown = out
	return view.Plan, cmp.Or(err, failed)
}

// realHistory returns the ID of the history to which a member has written last. The times of the files are those of the destination, whose
// clock is right.
func (w *world) realHistory(plan restorePlan) string {
	id := plan.Histories[0].ID
	var latest time.Time
	for _, h := range plan.Histories {
		info, err := os.Stat(filepath.Join(w.nas, h.File.Name))
		if err == nil && h.File.Node != spareName && info.ModTime().After(latest) {
			id = h.ID
			latest = info.ModTime()
		}
	}
	return id
}

// command returns the input and the arguments of the command that carries out the plan.
func (p restorePlan) command(w *world) (input string, args []string) {
	return w.asRestorers(p.Cluster.Restorers.Needed, slices.Concat([]string{"cluster", "restore"}, p.args, []string{"--yes", "-o", "json"})...)
}

// backUpNightly stands for the backups that nodes create each night. A node may refuse, for example because a slot is closed.
func (w *world) backUpNightly(machines ...*machine) error {
	for _, m := range machines {
		if _, err := w.typed(m, "", "backup", "create"); err != nil && !refused(err) {
			return err
		}
	}
	return nil
}

// A strandedKey is in a file of a history that the real cluster does not continue.
type strandedKey struct {
	*key
	file       string
	code, card string // what opens the file
}

func (w *world) strand(k *key, file string) {
	w.stranded = append(w.stranded, strandedKey{k, file, w.code, w.card})
}

// strandLaterKeys records the keys with a backup that the cluster will not know when it has returned to an earlier record.
func (w *world) strandLaterKeys(earlier *record) error {
	for _, k := range w.keys {
		if !k.usable() || earlier.key(k.number) != nil {
			continue
		}

		path, err := w.fileWith(k)
		if err != nil {
			return err
		}
		if path != "" {
			w.strand(k, filepath.Base(path))
		}
	}
	return nil
}

// offeredKeys returns the stranded keys whose files are still stored and can be opened, unless the cluster has had them again.
func (w *world) offeredKeys() (keys []*key) {
	for _, s := range w.stranded {
		known := w.key(s.number)
		if slices.Contains(w.storedFiles(), s.file) && s.code == w.code && s.card == w.card && (known == nil || !known.listed) {
			keys = append(keys, s.key)
		}
	}
	return keys
}

// checkOffered: a key that only another history has comes back, or the plan or the checklist names it.
func (w *world) checkOffered(d *disaster) error {
	tokens, err := d.m.readTokens()
	var list json.RawMessage
	if err := cmp.Or(err, d.m.get("/backups/checklist", &list)); err != nil {
		return err
	}

	for _, k := range d.offered {
		if !tokens[k.slot].has(k) && !k.namedIn(d.plan.shown, string(list)) {
			return w.broken(keyDropped, "%s", k)
		}
	}
	return nil
}
