package explore

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/tools/explore/world"
)

// A restoreStep is what "keyferry cluster restore" says about a slot.
type restoreStep struct {
	Slot, State, Action, Need, Approval, Text string
	Problems                                  []string
	DisabledApprovers                         []string `json:"disabled_approvers"`
	Outdated                                  bool
}

// restoreGuided restores the cluster with one command, which it repeats after doing what that asks for.
func restoreGuided(w *world.World, d *disaster) error {
	first := d.source
	if d.how == late {
		first = w.Early.Path
		if err := setFilesAside(w, d); err != nil {
			return err
		}
	}

	if err := restoreState(w, d, first); err != nil {
		return err
	}

	steps, err := restoreSlots(w, d)
	if err == nil && d.how == late {
		d.args = append(d.args, d.source)
		steps, err = restoreSlots(w, d)
	}
	if err != nil {
		return err
	}

	for _, s := range steps {
		if s.State != "done" && s.Action != "import" { // checkRestored decides which keys may be missing
			return w.Broken(world.RestoreFails, "it stops at %+v", s)
		}
		if err := admit(w, d.m, s.Slot); err != nil { // only the explorer's own access is left to do
			return err
		}
	}

	if _, err := w.Typed(d.m, "", "cluster", "restore", "--stop"); err != nil {
		return err
	}
	return w.Eventually(func() error { return checkResult(w, d, steps) })
}

// checkResult compares the keys with those of the lost cluster. steps go into the report.
func checkResult(w *world.World, d *disaster, steps []restoreStep) error {
	if err := cmp.Or(reopen(w, d), excuseWaitingKeys(w, d)); err != nil {
		return err
	}
	if err := cmp.Or(checkRestored(w, d.m, []string{fmt.Sprintf("%+v", steps)}), checkOffered(w, d)); err != nil || d.how == "" {
		return err
	}
	return checkTargets(w, d)
}

// setFilesAside keeps the stored files for later. The keys that the early copy has will come back as they were then.
func setFilesAside(w *world.World, d *disaster) error {
	d.source = filepath.Join(w.Dir, "late")
	if err := os.CopyFS(d.source, os.DirFS(w.NAS)); err != nil {
		return err
	}

	for _, k := range w.Keys {
		if was := w.Early.Key(k.Number); was != nil {
			k.Unsure = true
			k.Ordered = k.Ordered && was.Ordered
		}
	}
	d.targets = slices.DeleteFunc(d.targets, func(t keyTarget) bool { return w.Early.Key(t.Number) != nil })
	return nil
}

// restoreState runs the command for the first time, without codes for the slots.
func restoreState(w *world.World, d *disaster, source string) (err error) {
	if d.plan, err = planRestore(w, d.m, source); err != nil {
		return err
	}

	d.input, d.args = d.plan.command(w)
	steps, err := continueRestore(w, d)
	if err == nil && d.how == "" && d.choice%4 < 2 {
		w.Note("%s: the daemon is killed", d.m.Name)
		d.m.Kill()
		err = w.Start(d.m)
	}
	if err != nil {
		return err
	}

	var slots []string
	for _, s := range steps {
		slots = append(slots, s.Slot)
		d.m.Seats[s.Slot] = &world.Seat{Code: world.SlotCode}
	}

	codes, err := codeFlags(d.m, slots...)
	d.args = append(d.args, codes...)
	return cmp.Or(err, checkRestoredState(w, d.m))
}

// codeFlags returns the flags that give a restore the codes of slots.
func codeFlags(m *world.Machine, slots ...string) (flags []string, err error) {
	for _, slot := range slots {
		flags = append(flags, "--code-file", slot+"="+m.Path("slot-code"))
	}
	return flags, os.WriteFile(m.Path("slot-code"), []byte(world.SlotCode), 0o600)
}

// restoreSlots repeats the command until it asks for nothing more that people can give.
func restoreSlots(w *world.World, d *disaster) (steps []restoreStep, err error) {
	m := d.m
	for round, helped := 0, true; helped; round++ {
		if steps, err = continueRestore(w, d); err != nil {
			return nil, err
		}
		if round > 12 {
			return nil, w.Broken(world.RestoreFails, "it keeps asking: %+v", steps)
		}

		helped = false
		for _, s := range steps {
			switch named := filepath.Join(w.NAS, world.BackupName.FindString(strings.Join(s.Problems, " "))); {
			case s.Approval != "":
				err = approveStep(w, m, s)
			case s.Need == "code": // after a crash, a token can need it twice, and the command gives it once
			case s.Action == "share":
				err = contribute(w, s.Slot, "shared", m)
			case s.Action == "admit":
				_, err = w.Change(m, "", "", "slots", "admit", s.Slot, m.Name)
			case slices.Contains(w.StoredFiles(), filepath.Base(named)) && !slices.Contains(d.args, named):
				d.args = append(d.args, named)
			case s.Outdated && !slices.Contains(d.args, "--outdated"): // checkRestored accepts the result only for a sealed key
				d.args = append(d.args, "--outdated")
			default:
				continue
			}

			helped = true
			if err != nil {
				return nil, err
			}
		}
	}

	return steps, nil
}

// approveStep approves the request of a step. If that needs the team of a slot, which the restore has disabled, the step must say so.
func approveStep(w *world.World, m *world.Machine, s restoreStep) error {
	var r world.Request
	if err := m.Get("/approvals/"+s.Approval, &r); err != nil {
		return err
	}

	for _, name := range world.Team {
		if !w.People[name].Disabled || !r.Awaits(name) {
			continue
		}
		if len(s.DisabledApprovers) == 0 {
			return w.Broken(world.RestoreFails, "it does not say that its approvers are disabled: %+v", s)
		}

		w.Note("    %s", s.Text)
		if err := enableMeanwhile(w, m, name); err != nil {
			return err
		}
	}

	_, err := w.Approve(m, s.Approval)
	return err
}

// enableMeanwhile enables an account, and leaves the requests of the restore waiting.
func enableMeanwhile(w *world.World, m *world.Machine, name string) error {
	waiting, err := w.NewRequests(m)
	if err != nil {
		return err
	}

	before := len(w.Abandoned)
	for _, r := range waiting {
		w.Abandoned = append(w.Abandoned, r.ID)
	}

	err = enable(w, m, name)
	w.Abandoned = slices.Delete(w.Abandoned, before, before+len(waiting))
	return err
}

// restoreSteps runs the command, which may stop for people.
func restoreSteps(w *world.World, m *world.Machine, input string, args ...string) ([]restoreStep, error) {
	out, err := w.Typed(m, input, args...)
	var progress struct {
		Restored bool
		Steps    []restoreStep
	}
	failed := json.Unmarshal([]byte(out), &progress)
	if !progress.Restored || (err != nil && !world.Refused(err)) {
		return nil, cmp.Or(err, failed)
	}
	return progress.Steps, nil
}
