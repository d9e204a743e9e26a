package explore

import (
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/keyferry/keyferry/tools/explore/world"
)

// A destination can have files of several histories of a cluster: after a rollback, a forced recovery, a restore, or a trial of one.

var keyDropped = world.Kind{Name: "a restore leaves out a key of another history, and does not name it"}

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
func planRestore(w *world.World, m *world.Machine, args ...string) (restorePlan, error) {
	plan, err := dryRestore(w, m, args)
	if len(plan.Histories) < 2 {
		return plan, err
	}

	chosen, err := dryRestore(w, m, append(args, "--history", realHistory(w, plan)))
	chosen.shown += plan.shown
	return chosen, err
}

func dryRestore(w *world.World, m *world.Machine, args []string) (restorePlan, error) {
	out, err := w.Typed(m, w.Code, slices.Concat([]string{"cluster", "restore"}, args, []string{"--dry-run", "-o", "json"})...)
	var view struct{ Plan restorePlan }
	failed := json.Unmarshal([]byte(out), &view)
	view.Plan.args = args
	view.Plan.shown = out
	return view.Plan, cmp.Or(err, failed)
}

// realHistory returns the ID of the history to which a member has written last. The times of the files are those of the destination, whose
// clock is right.
func realHistory(w *world.World, plan restorePlan) string {
	id := plan.Histories[0].ID
	var latest time.Time
	for _, h := range plan.Histories {
		info, err := os.Stat(filepath.Join(w.NAS, h.File.Name))
		if err == nil && h.File.Node != spareName && info.ModTime().After(latest) {
			id = h.ID
			latest = info.ModTime()
		}
	}
	return id
}

// command returns the input and the arguments of the command that carries out the plan.
func (p restorePlan) command(w *world.World) (input string, args []string) {
	return asRestorers(w, p.Cluster.Restorers.Needed, slices.Concat([]string{"cluster", "restore"}, p.args, []string{"--yes", "-o", "json"})...)
}

// backUpNightly stands for the backups that nodes create each night. A node may refuse, for example because a slot is closed.
func backUpNightly(w *world.World, machines ...*world.Machine) error {
	for _, m := range machines {
		if _, err := w.Typed(m, "", "backup", "create"); err != nil && !world.Refused(err) {
			return err
		}
	}
	return nil
}

func strand(w *world.World, k *world.Key, file string) {
	w.Stranded = append(w.Stranded, world.StrandedKey{Key: k, File: file, Code: w.Code, Card: w.Card})
}

// strandLaterKeys records the keys with a backup that the cluster will not know when it has returned to an earlier record.
func strandLaterKeys(w *world.World, earlier *world.Record) error {
	for _, k := range w.Keys {
		if !k.Usable() || earlier.Key(k.Number) != nil {
			continue
		}

		path, err := w.FileWith(k)
		if err != nil {
			return err
		}
		if path != "" {
			strand(w, k, filepath.Base(path))
		}
	}
	return nil
}

// offeredKeys returns the stranded keys whose files are still stored and can be opened, unless the cluster has had them again.
func offeredKeys(w *world.World) (keys []*world.Key) {
	for _, s := range w.Stranded {
		known := w.Key(s.Number)
		if slices.Contains(w.StoredFiles(), s.File) && s.Code == w.Code && s.Card == w.Card && (known == nil || !known.Listed) {
			keys = append(keys, s.Key)
		}
	}
	return keys
}

// checkOffered: a key that only another history has comes back, or the plan or the checklist names it.
func checkOffered(w *world.World, d *disaster) error {
	tokens, err := d.m.ReadTokens()
	var list json.RawMessage
	if err := cmp.Or(err, d.m.Get("/backups/checklist", &list)); err != nil {
		return err
	}

	for _, k := range d.offered {
		if !tokens[k.Slot].Has(k) && !k.NamedIn(d.plan.shown, string(list)) {
			return w.Broken(keyDropped, "%s", k)
		}
	}
	return nil
}
