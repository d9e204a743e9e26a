package explore

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/tools/explore/world"
)

// To mend the cluster means to repair, one step at a time, all that earlier steps have left wrong: stopped nodes, closed slots, missing keys
// and waiting requests. World.Remedy finds each step, and thus also says whether the cluster has a reason for an alert.

// wholeActions concern the whole cluster, and consist of other steps.
func wholeActions() []action {
	return []action{
		{name: "mend", weight: 2, takes: aNumber, run: func(w *world.World, _ world.Target) error { return mend(w) }},
		{name: "finish-checklist", weight: 10, takes: aNode, run: finishChecklist,
			when: func(w *world.World, _ world.Target) bool { return w.HasChecklist(w.Last) }},
		{name: "restore-cluster", weight: 1, takes: aNumber, run: restoreCluster,
			ops: "AddRestoreFile DiscardRestoreFiles UnlockRestore ChooseHistory " +
				"ChooseRehearsal RestoreCluster ContinueRestore StopRestore DismissChecklistItem"},
	}
}

// finishChecklist confirms what a forced recovery or a rollback has put in doubt.
func finishChecklist(w *world.World, t world.Target) error {
	for _, item := range []string{"code", "cards", "people", "changes"} {
		args := []string{"backup", "checklist", "dismiss", item, "--reason", "it was checked"}
		if item == "code" {
			args = []string{"backup", "code", "--again"}
		}
		tasks, err := tasks(t.M, item)
		if len(tasks) > 0 {
			_, err = w.Change(t.M, "", w.Code, args...)
		}
		if err != nil {
			return err
		}
	}

	return nil
}

// mend puts everything right. Then backups must be good, and no alert may be left.
func mend(w *world.World) error {
	var tried []world.Step
	for {
		s, wrong := w.Remedy(w.Last)
		if !wrong {
			break
		}
		if slices.Contains(tried, s) {
			r, _ := w.Last.Row(cmp.Or(w.Key(s.Key), new(world.Key)))
			return world.Refusal(fmt.Sprintf("the cluster is not mended by %s: %v", s, r.Reasons))
		}
		if s.Action == "repair-token" || s.Action == "add-slot" { // a restart closes the node's other slot again
			tried = slices.DeleteFunc(tried, func(t world.Step) bool { return t.Action == "open-slot" && t.Node == s.Node })
		}

		tried = append(tried, s)
		if err := doRemedy(w, s); err != nil {
			return err
		}
	}

	if err := acceptChangesSinceRestore(w); err != nil {
		return err
	}
	if err := backUp(w, w.Members...); err != nil {
		return err
	}

	return w.Eventually(func() error {
		v, err := w.ObserveNodes()
		if err != nil {
			return err
		}
		if good, err := good(w); err != nil || !good {
			return cmp.Or(err, w.Broken(world.BackupLate, "nothing is wrong, and each node has a new one; alerts: %+v", v.Statuses[w.First().Name].Alerts()))
		}
		return w.NoAlertsBut(v)
	})
}

// good reports whether Keyferry calls its backups "good": the cluster would survive the loss of all nodes.
func good(w *world.World) (bool, error) {
	var b backups
	err := w.First().Get("/backups", &b)
	return b.Coverage.Survives, err
}
