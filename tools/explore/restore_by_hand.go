package explore

import (
	"encoding/json"
	"errors"
	"math/rand/v2"
	"path/filepath"
	"slices"
)

// This file restores a cluster without the guided restore.

// restoreByHand restores the cluster with the commands of earlier releases, and takes the files in a random order.
func (w *world) restoreByHand(d *disaster) error {
	m := d.m
	files := d.files
	file := files[0]
	out, err := w.typed(m, w.code, "backup", "restore", file, "--dry-run", "-o", "json")
	var preview struct{ Restorers struct{ Needed []string } }
	if failed := json.Unmarshal([]byte(out), &preview); failed != nil {
		return errors.Join(err, failed)
	}

	input, args := w.asRestorers(preview.Restorers.Needed, "backup", "restore", file, "--yes")
	if _, err := w.typed(m, input, args...); err != nil {
		return err
	}
	if err := w.checkRestoredState(m); err != nil {
		return err
	}

	tasks, err := m.tasks("slots")
	if err != nil {
		return err
	}

	for _, t := range tasks {
		if _, err := w.change(m, "", slotCode, "slots", "create", t.Name); err != nil {
			return err
		}
		m.seats[t.Name] = &seat{code: slotCode}
		if err := w.admit(m, t.Name); err != nil {
			return err
		}
	}

	rand.New(rand.NewPCG(uint64(d.choice), 0)).Shuffle(len(files), func(i, j int) { files[i], files[j] = files[j], files[i] })
	return w.restoreKeys(m, files)
}

// restoreKeys restores from each file, then from those that the checklist names, and checks that all keys are back.
func (w *world) restoreKeys(m *machine, files []string) error {
	var messages []string
	restore := func(source string) error {
		_, err := w.change(m, "", w.code, "backup", "restore", source, "--all-slots")
		if refused(err) { // what counts is the result
			messages = append(messages, err.Error())
			err = nil
		}
		return err
	}

	for _, file := range files {
		if err := restore(file); err != nil {
			return err
		}
	}

	if err := w.awaitListed(m); err != nil {
		return err
	}

	tasks, err := m.tasks("keys")
	if err != nil {
		return err
	}

	for _, t := range tasks {
		source := "--uploaded"
		if name := backupName.FindString(t.Text); name != "" {
			source = filepath.Join(w.nas, name)
		} else if t.Need != "restore-key" {
			continue
		}
		if !slices.Contains(files, source) {
			files = append(files, source)
			if err := restore(source); err != nil {
				return err
			}
		}
	}

	return w.eventually(func() error { return w.checkRestored(m, messages) })
}

// awaitListed waits until a node lists the keys on its tokens.
func (w *world) awaitListed(m *machine) error {
	return w.eventually(func() error {
		v, err := w.observeNodes()
		if err != nil {
			return err
		}
		if err := m.get("/coverage", &v.rows); err != nil {
			return err
		}
		for _, k := range w.keys {
			if r, _ := v.row(k); m.holds(k) && len(r.Holders) == 0 {
				return w.broken(notSettled, "%s is restored, but not listed", k)
			}
		}
		return nil
	})
}
