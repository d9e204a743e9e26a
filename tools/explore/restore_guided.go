package explore

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// A restoreStep is what "keyferry cluster restore" says about a slot.
type restoreStep struct {
	Slot, State, Action, Need, Approval, Text string
	Problems                                  []string
	DisabledApprovers                         []string `json:"disabled_approvers"`
	Outdated                                  bool
}

// restoreGuided restores the cluster with one command, which it repeats after doing what that asks for.
func (w *world) restoreGuided(d *disaster) error {
	first := d.source
	if d.how == late {
		first = w.early.path
		if err := w.setFilesAside(d); err != nil {
			return err
		}
	}

	if err := w.restoreState(d, first); err != nil {
		return err
	}

	steps, err := w.restoreSlots(d)
	if err == nil && d.how == late {
		d.args = append(d.args, d.source)
		steps, err = w.restoreSlots(d)
	}
	if err != nil {
		return err
	}

	for _, s := range steps {
		if s.State != "done" && s.Action != "import" { // checkRestored decides which keys may be missing
			return w.broken(restoreFails, "it stops at %+v", s)
		}
		if err := w.admit(d.m, s.Slot); err != nil { // only the explorer's own access is left to do
			return err
		}
	}

	if _, err := w.typed(d.m, "", "cluster", "restore", "--stop"); err != nil {
		return err
	}
	return w.eventually(func() error { return w.checkResult(d, steps) })
}

// checkResult compares the keys with those of the lost cluster. steps go into the report.
func (w *world) checkResult(d *disaster, steps []restoreStep) error {
	if err := cmp.Or(w.reopen(d), w.excuseWaitingKeys(d)); err != nil {
		return err
	}
	if err := cmp.Or(w.checkRestored(d.m, []string{fmt.Sprintf("%+v", steps)}), w.checkOffered(d)); err != nil || d.how == "" {
		return err
	}
	return w.checkTargets(d)
}

// setFilesAside keeps the stored files for later. The keys that the early copy has will come back as they were then.
func (w *world) setFilesAside(d *disaster) error {
	d.source = filepath.Join(w.dir, "late")
	if err := os.CopyFS(d.source, os.DirFS(w.nas)); err != nil {
		return err
	}

	for _, k := range w.keys {
		if was := w.early.key(k.number); was != nil {
			k.unsure = true
			k.ordered = k.ordered && was.ordered
		}
	}
	d.targets = slices.DeleteFunc(d.targets, func(t keyTarget) bool { return w.early.key(t.number) != nil })
	return nil
}

// restoreState runs the command for the first time, without codes for the slots.
func (w *world) restoreState(d *disaster, source string) (err error) {
	if d.plan, err = w.planRestore(d.m, source); err != nil {
		return err
	}

	d.input, d.args = d.plan.command(w)
	steps, err := w.continueRestore(d)
	if err == nil && d.how == "" && d.choice%4 < 2 {
		w.note("%s: the daemon is killed", d.m.name)
		d.m.kill()
		err = w.start(d.m)
	}
	if err != nil {
		return err
	}

	var slots []string
	for _, s := range steps {
		slots = append(slots, s.Slot)
		d.m.seats[s.Slot] = &seat{code: slotCode}
	}

	codes, err := d.m.codeFlags(slots...)
	d.args = append(d.args, codes...)
	return cmp.Or(err, w.checkRestoredState(d.m))
}

// codeFlags returns the flags that give a restore the codes of slots.
func (m *machine) codeFlags(slots ...string) (flags []string, err error) {
	for _, slot := range slots {
		flags = append(flags, "--code-file", slot+"="+m.path("slot-code"))
	}
	return flags, os.WriteFile(m.path("slot-code"), []byte(slotCode), 0o600)
}

// restoreSlots repeats the command until it asks for nothing more that people can give.
func (w *world) restoreSlots(d *disaster) (steps []restoreStep, err error) {
	m := d.m
	for round, helped := 0, true; helped; round++ {
		if steps, err = w.continueRestore(d); err != nil {
			return nil, err
		}
		if round > 12 {
			return nil, w.broken(restoreFails, "it keeps asking: %+v", steps)
		}

		helped = false
		for _, s := range steps {
			switch named := filepath.Join(w.nas, backupName.FindString(strings.Join(s.Problems, " "))); {
			case s.Approval != "":
				err = w.approveStep(m, s)
			case s.Need == "code": // after a crash, a token can need it twice, and the command gives it once
			case s.Action == "share":
				err = w.contribute(s.Slot, "shared", m)
			case s.Action == "admit":
				_, err = w.change(m, "", "", "slots", "admit", s.Slot, m.name)
			case slices.Contains(w.storedFiles(), filepath.Base(named)) && !slices.Contains(d.args, named):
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
func (w *world) approveStep(m *machine, s restoreStep) error {
	var r request
	if err := m.get("/approvals/"+s.Approval, &r); err != nil {
		return err
	}

	for _, name := range team {
		if !w.people[name].disabled || !r.awaits(name) {
			continue
		}
		if len(s.DisabledApprovers) == 0 {
			return w.broken(restoreFails, "it does not say that its approvers are disabled: %+v", s)
		}

		w.note("    %s", s.Text)
		if err := w.enableMeanwhile(m, name); err != nil {
			return err
		}
	}

	_, err := w.approve(m, s.Approval)
	return err
}

// enableMeanwhile enables an account, and leaves the requests of the restore waiting.
func (w *world) enableMeanwhile(m *machine, name string) error {
	waiting, err := w.newRequests(m)
	if err != nil {
		return err
	}

	before := len(w.abandoned)
	for _, r := range waiting {
		w.abandoned = append(w.abandoned, r.ID)
	}

	err = w.enable(m, name)
	w.abandoned = slices.Delete(w.abandoned, before, before+len(waiting))
	return err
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
