package explore

import (
	"cmp"
	"fmt"
	"slices"
)

// To mend the cluster means to repair, one step at a time, all that earlier steps have left wrong: stopped nodes, closed slots, missing keys
// and waiting requests. The same search tells checkAlerts whether the cluster has a reason for an alert.

// wholeActions concern the whole cluster, and consist of other steps.
func wholeActions() []action {
	return []action{
		{name: "mend", weight: 2, takes: aNumber, run: func(w *world, _ target) error { return w.mend() }},
		{name: "finish-checklist", weight: 10, takes: aNode, run: (*world).finishChecklist,
			when: func(w *world, _ target) bool { return w.hasChecklist(w.last) }},
		{name: "restore-cluster", weight: 1, takes: aNumber, run: (*world).restoreCluster,
			ops: "UploadBackup PreviewRestore AddRestoreFile DiscardRestoreFiles UnlockRestore ChooseHistory " +
				"ChooseRehearsal RestoreCluster ContinueRestore StopRestore DismissChecklistItem"},
	}
}

// remedy reports whether anything is wrong with the cluster, apart from its backups, and returns a step against the first such thing.
func (w *world) remedy(v *view) (step, bool) {
	for _, m := range w.members {
		if !m.running() {
			return step{action: "start-node", node: m.name}, true
		}
	}

	if w.hasChecklist(v) {
		return step{action: "finish-checklist", node: w.first().name}, true
	}
	if w.lockedOut {
		return step{action: "reinstate-custodians", node: w.first().name}, true
	}
	if len(w.members) == 1 {
		return step{action: "add-node", node: nodeNames[slices.IndexFunc(nodeNames, func(name string) bool { return w.member(name) == nil })]}, true
	}

	for _, slot := range slotNames {
		for _, m := range w.members {
			switch s := w.slots[slot]; {
			case m.seats[slot] == nil:
				return step{action: "add-slot", node: m.name, slot: slot}, true
			case m.failed(slot):
				return step{action: "repair-token", node: m.name, slot: slot}, true
			case !m.open(slot):
				return step{action: "open-slot", node: m.name, slot: slot}, true
			case s.limited:
				return step{action: "set-uses", node: m.name, slot: slot, how: "all"}, true
			case s.sync != "automatic":
				return step{action: "set-sync", node: m.name, slot: slot, how: "automatic"}, true
			}
		}
	}

	for _, name := range clientNames {
		if action := w.clientRemedy(name); action != "" {
			return step{action: action, node: w.first().name, client: name}, true
		}
	}

	for _, k := range w.keys {
		if action, how := w.keyRemedy(v, k); action != "" {
			return step{action: action, node: append(w.holders(k), w.first())[0].name, key: k.number, how: how}, true
		}
	}
	return step{}, false
}

// keyRemedy returns the action, and its variant, against the first thing that is wrong with a key. The action is empty if there is nothing
// to do.
func (w *world) keyRemedy(v *view, k *key) (action, how string) {
	switch holders := len(w.holders(k)); {
	case k.request != "":
		return "withdraw-request", ""
	case k.escrowed && !cmp.Or(w.masterOf(v, k), k).usable(): // its master key is gone
		return "remove-escrow", ""
	case !k.expected() && v.escrow.isMaster(k) && w.find(func(o *key) bool { return w.masterOf(v, o) == k }) == nil: // an ended master key that no key needs
		return "remove-master", ""
	case !k.expected():
	// Only keys with an even number are restored, so that other lost keys get their loss confirmed.
	case holders == 0 && len(k.files) > 0 && k.number%2 == 0 && w.twin(k) == nil:
		return "restore-key", ""
	// The keys under a vanished master key leave escrow first.
	case k.vanished && w.find(func(o *key) bool { return o.escrowed && w.masterOf(v, o) == k }) != nil:
	case holders == 0:
		return "confirm-loss", ""
	case k.unsure || w.twin(k) != nil:
		return "destroy-key", ""
	case w.expiring[k.certs]:
		return "renew", ""
	case w.needsCopyOfBackup(v, k):
		return "copy-local-backup", ""
	case w.needsAcceptance(v, k):
		return "accept-key", ""
	case !k.stays() && holders < len(w.members), k.sealed && v.anywhere(k, "removed"):
		return "decide-deletion", "restore"
	case w.crls[k.fingerprint] != nil && w.crls[k.fingerprint].due:
		return "sign-list", ""
	}

	return "", ""
}

func (w *world) hasChecklist(v *view) bool {
	return w.wentBack && v.reports("recovery_unchecked", "rolled_back")
}

// finishChecklist confirms what a forced recovery or a rollback has put in doubt.
func (w *world) finishChecklist(t target) error {
	for _, item := range []string{"code", "cards", "people", "changes"} {
		args := []string{"backup", "checklist", "dismiss", item, "--reason", "it was checked"}
		if item == "code" {
			args = []string{"backup", "code", "--again"}
		}
		tasks, err := t.m.tasks(item)
		if len(tasks) > 0 {
			_, err = w.change(t.m, "", w.code, args...)
		}
		if err != nil {
			return err
		}
	}

	return nil
}

// mend puts everything right. Then backups must be good, and no alert may be left.
func (w *world) mend() error {
	var tried []step
	for {
		s, wrong := w.remedy(w.last)
		if !wrong {
			break
		}
		if slices.Contains(tried, s) {
			r, _ := w.last.row(cmp.Or(w.key(s.key), new(key)))
			return refusal(fmt.Sprintf("the cluster is not mended by %s: %v", s, r.Reasons))
		}
		if s.action == "repair-token" || s.action == "add-slot" { // a restart closes the node's other slot again
			tried = slices.DeleteFunc(tried, func(t step) bool { return t.action == "open-slot" && t.node == s.node })
		}

		tried = append(tried, s)
		if err := w.do(s); err != nil {
			return err
		}
	}

	if err := w.acceptChangesSinceRestore(); err != nil {
		return err
	}
	if err := w.backUp(w.members...); err != nil {
		return err
	}

	return w.eventually(func() error {
		v, err := w.observeNodes()
		if err != nil {
			return err
		}
		if good, err := w.good(); err != nil || !good {
			return cmp.Or(err, w.broken(backupLate, "nothing is wrong, and each node has a new one; alerts: %+v", v.statuses[w.first().name].alerts()))
		}
		return w.noAlertsBut(v)
	})
}

// good reports whether Keyferry calls its backups "good": the cluster would survive the loss of all nodes.
func (w *world) good() (bool, error) {
	var b backups
	err := w.first().get("/backups", &b)
	return b.Coverage.Survives, err
}
