package explore

import (
	"net/url"
	"slices"
)

// This file works through the checklist that follows a restore.

type task struct{ Name, Slot, Fingerprint, Need, Text string }

// tasks returns what an item of the checklist has left to do.
func (m *machine) tasks(item string) ([]task, error) {
	var list restoreChecklist
	err := m.get("/backups/checklist", &list)
	for _, i := range list.Items {
		if i.Name == item {
			return i.Left, err
		}
	}
	return nil, err
}

// enable enables an account that a restore has disabled. From the command line, the second of the team would need two approvals of the team.
func (w *world) enable(m *machine, name string) (err error) {
	if slices.Contains(team, name) {
		_, err = w.withApprovals(m, "", func() (string, error) {
			w.note("%s: anna enables %s in the console", m.name, name)
			_, err := w.visit(m, "anna", "/people/"+name+"/enable", url.Values{})
			return "", err
		})
	} else {
		_, err = w.change(m, "", "", "people", "enable", name)
	}

	p := w.people[name]
	if err == nil {
		p.disabled = false
		w.people[name] = p
	}
	return err
}

// A dismissal names an item of the checklist, and with flags one of its tasks.
type dismissal struct {
	item  string
	flags []string
}

// dismiss dismisses an item. The nodes may have finished it since it was read, as when the last key has reached a new token.
func (w *world) dismiss(m *machine, d dismissal) error {
	args := slices.Concat([]string{"backup", "checklist", "dismiss", d.item}, d.flags, []string{"--reason", "not needed"})
	_, err := w.change(m, "", "", args...)
	if !refused(err) {
		return err
	}

	left, unread := m.tasks(d.item)
	if unread == nil && len(left) == 0 {
		return nil
	}
	return err
}

// finishRestore works through the rest of the checklist, so that the history can go on.
func (w *world) finishRestore(m *machine) error {
	if err := w.awaitListed(m); err != nil {
		return err
	}

	var dismissals []dismissal
	for _, item := range []string{"accounts", "keys", "nodes", "owner", "protection", "destinations", "recipients", "crls", "access"} {
		tasks, err := m.tasks(item)
		if err != nil {
			return err
		}

		for i, t := range tasks {
			switch {
			case item == "keys":
				dismissals = append(dismissals, dismissal{item, []string{"--slot", t.Slot, "--key", t.Fingerprint}})
				if k := w.find(func(k *key) bool { return k.fingerprint == t.Fingerprint }); k != nil {
					k.end = byPerson
				}
			case item == "accounts":
				if err := w.enable(m, t.Name); err != nil {
					return err
				}
			case i == 0:
				dismissals = append(dismissals, dismissal{item: item})
			}
		}
	}

	for _, d := range dismissals {
		if err := w.dismiss(m, d); err != nil {
			return err
		}
	}

	w.drillMissed = w.drilled // the state may be older than the last drill
	for _, k := range w.keys {
		k.missed = false
	}
	return w.confirmRecoveryCode(m)
}

// acceptChangesSinceRestore dismisses the items that later steps have opened. While a restore is unfinished, its checklist rightly lists each
// new way to the keys, and mending alone adds one with its second node. It also lists each slot that was closed and is active again.
func (w *world) acceptChangesSinceRestore() error {
	if !w.last.reports("restore_unfinished") {
		return nil
	}

	for _, item := range []string{"access", "closed"} {
		tasks, err := w.first().tasks(item)
		if err != nil {
			return err
		}
		if len(tasks) == 0 {
			continue
		}
		if item == "closed" && slices.ContainsFunc(tasks, func(t task) bool { return !w.closed[t.Slot] }) {
			return w.broken(checklistStays, "it asks to deactivate a slot that was never closed: %+v", tasks)
		}

		if _, err := w.change(w.first(), "", "", "backup", "checklist", "dismiss", item, "--reason", "it was changed on purpose"); err != nil {
			return err
		}
	}
	return w.dismissEndedKeys()
}

// dismissEndedKeys dismisses the keys that a person has given up while the restore was unfinished. Its checklist lists them again, because
// the old backups may have their last copy.
func (w *world) dismissEndedKeys() error {
	tasks, err := w.first().tasks("keys")
	if err != nil {
		return err
	}

	for _, t := range tasks {
		k := w.find(func(k *key) bool { return k.fingerprint == t.Fingerprint })
		if k == nil || k.end == notEnded {
			continue
		}

		if err := w.dismiss(w.first(), dismissal{"keys", []string{"--slot", t.Slot, "--key", t.Fingerprint}}); err != nil {
			return err
		}
	}
	return nil
}
