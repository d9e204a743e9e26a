package explore

import (
	"encoding/json"
	"errors"
	"math/rand/v2"
	"path/filepath"
	"slices"

	"github.com/keyferry/keyferry/tools/explore/world"
)

// This file restores a cluster without the guided restore.

// restoreByHand restores the cluster with the commands of earlier releases, and takes the files in a random order.
func restoreByHand(w *world.World, d *disaster) error {
	m := d.m
	files := d.files
	file := files[0]
	out, err := w.Typed(m, w.Code, "backup", "restore", file, "--dry-run", "-o", "json")
	var preview struct{ Restorers struct{ Needed []string } }
	if failed := json.Unmarshal([]byte(out), &preview); failed != nil {
		return errors.Join(err, failed)
	}

	input, args := asRestorers(w, preview.Restorers.Needed, "backup", "restore", file, "--yes")
	if _, err := w.Typed(m, input, args...); err != nil {
		return err
	}
	if err := checkRestoredState(w, m); err != nil {
		return err
	}

	tasks, err := tasks(m, "slots")
	if err != nil {
		return err
	}

	for _, t := range tasks {
		if _, err := w.Change(m, "", world.SlotCode, "slots", "create", t.Name); err != nil {
			return err
		}
		m.Seats[t.Name] = &world.Seat{Code: world.SlotCode}
		if err := admit(w, m, t.Name); err != nil {
			return err
		}
	}

	rand.New(rand.NewPCG(uint64(d.choice), 0)).Shuffle(len(files), func(i, j int) { files[i], files[j] = files[j], files[i] })
	return restoreKeys(w, m, files)
}

// restoreKeys restores from each file, then from those that the checklist names, and checks that all keys are back.
func restoreKeys(w *world.World, m *world.Machine, files []string) error {
	var messages []string
	restore := func(source string) error {
		_, err := w.Change(m, "", w.Code, "backup", "restore", source, "--all-slots")
		if world.Refused(err) { // what counts is the result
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

	if err := awaitListed(w, m); err != nil {
		return err
	}

	tasks, err := tasks(m, "keys")
	if err != nil {
		return err
	}

	for _, t := range tasks {
		source := "--uploaded"
		if name := world.BackupName.FindString(t.Text); name != "" {
			source = filepath.Join(w.NAS, name)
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

	return w.Eventually(func() error { return checkRestored(w, m, messages) })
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
