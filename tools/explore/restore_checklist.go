package explore

import (
	"net/url"
	"slices"

	"github.com/keyferry/keyferry/tools/explore/world"
)

// This file works through the checklist that follows a restore.

type task struct{ Name, Slot, Fingerprint, Need, Text string }

// tasks returns what an item of the checklist has left to do.
func tasks(m *world.Machine, item string) ([]task, error) {
	var list restoreChecklist
	err := m.Get("/backups/checklist", &list)
	for _, i := range list.Items {
		if i.Name == item {
			return i.Left, err
		}
	}
	return nil, err
}

// enable enables an account that a restore has disabled. From the command line, the second of the team would need two approvals of the team.
func enable(w *world.World, m *world.Machine, name string) (err error) {
	if slices.Contains(world.Team, name) {
		_, err = w.WithApprovals(m, "", func() (string, error) {
			w.Note("%s: anna enables %s in the console", m.Name, name)
			_, err := w.Visit(m, "anna", "/people/"+name+"/enable", url.Values{})
			return "", err
		})
	} else {
		_, err = w.Change(m, "", "", "people", "enable", name)
	}

	p := w.People[name]
	if err == nil {
		p.Disabled = false
		w.People[name] = p
	}
	return err
}

// A dismissal names an item of the checklist, and with flags one of its tasks.
type dismissal struct {
	item  string
	flags []string
}

// dismiss dismisses an item. The nodes may have finished it since it was read, as when the last key has reached a new token.
func dismiss(w *world.World, m *world.Machine, d dismissal) error {
	args := slices.Concat([]string{"backup", "checklist", "dismiss", d.item}, d.flags, []string{"--reason", "not needed"})
	_, err := w.Change(m, "", "", args...)
	if !world.Refused(err) {
		return err
	}

	left, unread := tasks(m, d.item)
	if unread == nil && len(left) == 0 {
		return nil
	}
	return err
}

// finishRestore works through the rest of the checklist, so that the history can go on.
func finishRestore(w *world.World, m *world.Machine) error {
	if err := awaitListed(w, m); err != nil {
		return err
	}

	var dismissals []dismissal
	for _, item := range []string{"accounts", "keys", "nodes", "owner", "protection", "destinations", "recipients", "crls", "access"} {
		tasks, err := tasks(m, item)
		if err != nil {
			return err
		}

		for i, t := range tasks {
			switch {
			case item == "keys":
				dismissals = append(dismissals, dismissal{item, []string{"--slot", t.Slot, "--key", t.Fingerprint}})
				if k := w.Find(func(k *world.Key) bool { return k.Fingerprint == t.Fingerprint }); k != nil {
					k.End = world.ByPerson
				}
			case item == "accounts":
				if err := enable(w, m, t.Name); err != nil {
					return err
				}
			case i == 0:
				dismissals = append(dismissals, dismissal{item: item})
			}
		}
	}

	for _, d := range dismissals {
		if err := dismiss(w, m, d); err != nil {
			return err
		}
	}

	w.DrillMissed = w.Drilled // the state may be older than the last drill
	for _, k := range w.Keys {
		k.Missed = false
	}
	return confirmRecoveryCode(w, m)
}

// acceptChangesSinceRestore dismisses the items that later steps have opened. While a restore is unfinished, its checklist rightly lists each
// new way to the keys: those that the history has chosen, and those that doRemedy has found to be needed. It also lists each slot that
// was closed and is active again.
func acceptChangesSinceRestore(w *world.World) error {
	if !w.Last.Reports("restore_unfinished") {
		return nil
	}

	for _, item := range []string{"access", "closed"} {
		tasks, err := tasks(w.First(), item)
		if err != nil {
			return err
		}
		if len(tasks) == 0 {
			continue
		}
		if item == "closed" && slices.ContainsFunc(tasks, func(t task) bool { return !w.Closed[t.Slot] }) {
			return w.Broken(checklistStays, "it asks to deactivate a slot that was never closed: %+v", tasks)
		}

		if _, err := w.Change(w.First(), "", "", "backup", "checklist", "dismiss", item, "--reason", "it was changed on purpose"); err != nil {
			return err
		}
	}
	return dismissEndedKeys(w)
}

// dismissEndedKeys dismisses the keys that a person has given up while the restore was unfinished. Its checklist lists them again, because
// the old backups may have their last copy.
func dismissEndedKeys(w *world.World) error {
	tasks, err := tasks(w.First(), "keys")
	if err != nil {
		return err
	}

	for _, t := range tasks {
		k := w.Find(func(k *world.Key) bool { return k.Fingerprint == t.Fingerprint })
		if k == nil || k.End == world.NotEnded {
			continue
		}

		if err := dismiss(w, w.First(), dismissal{"keys", []string{"--slot", t.Slot, "--key", t.Fingerprint}}); err != nil {
			return err
		}
	}
	return nil
}

// awaitListed waits until a node lists the keys on its tokens.
func awaitListed(w *world.World, m *world.Machine) error {
	return w.Eventually(func() error {
		v, err := w.ObserveNodes()
		if err != nil {
			return err
		}
		if err := m.Get("/coverage", &v.Rows); err != nil {
			return err
		}
		for _, k := range w.Keys {
			if r, _ := v.Row(k); m.Holds(k) && len(r.Holders) == 0 {
				return w.Broken(world.NotSettled, "%s is restored, but not listed", k)
			}
		}
		return nil
	})
}
