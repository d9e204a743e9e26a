package explore

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// A restoreStep is what "keyferry cluster restore" says about a slot.
type restoreStep struct {
	Slot, State, Action, Need, Approval string
	Problems                            []string
	Outdated                            bool
}

// restoreGuided restores the cluster with one command, which it repeats after doing what that asks for. By the number choice, the command
// gets all stored files or only those that Keyferry has named, and the daemon is killed in between or not.
func (w *world) restoreGuided(m *machine, files []string, choice int) error {
	dir := filepath.Dir(files[0])
	if choice%2 == 0 {
		dir = w.nas
	}

	out, err := w.typed(m, w.code, "cluster", "restore", dir, "--dry-run", "-o", "json")
	var preview struct {
		Plan struct {
			Cluster struct{ Restorers struct{ Needed []string } }
		}
	}
	if err := cmp.Or(err, json.Unmarshal([]byte(out), &preview)); err != nil {
		return err
	}

	input, args := w.asRestorers(preview.Plan.Cluster.Restorers.Needed, "cluster", "restore", dir, "--yes", "-o", "json")
	steps, err := w.restoreSteps(m, input, args...)
	if err == nil && choice%4 < 2 {
		w.note("%s: the daemon is killed", m.name)
		m.kill()
		err = w.start(m)
	}
	if err != nil {
		return err
	}
	if err := cmp.Or(w.checkRestoredState(m), os.WriteFile(m.path("slot-code"), []byte(slotCode), 0o600)); err != nil {
		return err
	}

	for _, s := range steps {
		args = append(args, "--code-file", s.Slot+"="+m.path("slot-code"))
		m.seats[s.Slot] = &seat{code: slotCode}
	}

	for round, helped := 0, true; helped; round++ {
		if steps, err = w.restoreSteps(m, input, args...); err != nil {
			return err
		}
		if round > 12 {
			return w.broken(restoreFails, "it keeps asking: %+v", steps)
		}

		helped = false
		for _, s := range steps {
			switch named := filepath.Join(w.nas, backupName.FindString(strings.Join(s.Problems, " "))); {
			case s.Approval != "":
				_, err = w.approve(m, s.Approval)
			case s.Action == "share":
				err = w.contribute(s.Slot, "shared", m)
			case s.Action == "admit":
				_, err = w.change(m, "", "", "slots", "admit", s.Slot, m.name)
			case slices.Contains(w.storedFiles(), filepath.Base(named)) && !slices.Contains(args, named):
				args = append(args, named)
			case s.Outdated && !slices.Contains(args, "--outdated"): // checkRestored accepts the result only for a sealed key
				args = append(args, "--outdated")
			default:
				continue
			}

			helped = true
			if err != nil {
				return err
			}
		}
	}

	for _, s := range steps {
		if s.State != "done" && s.Action != "import" { // checkRestored decides which keys may be missing
			return w.broken(restoreFails, "it stops at %+v", s)
		}
		if err := w.admit(m, s.Slot); err != nil { // only the explorer's own access is left to do
			return err
		}
	}

	if _, err := w.typed(m, "", "cluster", "restore", "--stop"); err != nil {
		return err
	}
	return w.eventually(func() error { return w.checkRestored(m, []string{fmt.Sprintf("%+v", steps)}) })
}

// restoreSteps runs the command, which may stop for people.
func (w *world) restoreSteps(m *machine, input string, args ...string) ([]restoreStep, error) {
	out, err := w.typed(m, input, args...)
	var progress struct {
		Restored bool
		Steps    []restoreStep
	}
	failed := json.Unmarshal([]byte(out), &progress)
	if !progress.Restored || (err != nil && !refused(err)) {
		return nil, cmp.Or(err, failed)
	}
	return progress.Steps, nil
}

// guides reports whether the program has "keyferry cluster restore".
func (p program) guides() bool {
	return exec.Command(p.path, "cluster", "restore", "--stop", "--help").Run() == nil
}
