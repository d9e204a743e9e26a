package explore

import (
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// spareName is the name of the machine on which people try a restore.
const spareName = "spare"

var rehearsalHarms = kind{"a rehearsal stores a backup in a destination of the real cluster", true}

// trialActions make a later restore harder: they leave files of another history, with wrong dates, or with earlier names.
var trialActions = []action{
	{name: "trial-restore", weight: 1, takes: aNumber, hows: []string{"untouched", "used", "ahead"}, run: (*world).tryRestore,
		when: func(w *world, t target) bool { return mayTry(w, t) && (t.how != "ahead" || w.program.clock) }},
	{name: "rehearse", weight: 1, run: (*world).rehearse,
		when: func(w *world, t target) bool { return w.program.rehearses && mayTry(w, t) }},
	{name: "back-up-ahead", weight: 1, run: (*world).backUpAhead,
		when: func(w *world, t target) bool { return w.program.clock && w.allRunning() && unthrottled(3)(w, t) }},
	{name: "keep-copy", weight: 2, takes: aNode, run: (*world).keepCopy,
		when: func(w *world, t target) bool { return w.program.guides && !w.mayBeginWithCopy() }},
	{name: "reuse-label", weight: 2, takes: seatOfKey | aNumber, run: (*world).reuseLabel,
		when: func(w *world, t target) bool {
			return isCurrent(w, t) && w.fewKeys() && t.k.alias == "" && t.k.shares == ""
		}},
}

func mayTry(w *world, t target) bool {
	return w.program.guides && w.spare == nil && w.allRunning() && unthrottled(3)(w, t)
}

// restoreOnSpare runs the restore once, and does nothing that it then asks for.
func (w *world) restoreOnSpare(flags ...string) error {
	plan, err := w.planRestore(w.spare, append([]string{w.nas}, flags...)...)
	if err != nil {
		return err
	}

	input, args := plan.command(w)
	codes, err := w.spare.codeFlags(slotNames...)
	if err != nil {
		return err
	}

	_, err = w.restoreSteps(w.spare, input, append(args, codes...)...)
	return err
}

// tryRestore restores the cluster on a spare machine that has the real destination, without calling that a rehearsal. The machine is left
// running. The real nodes are off in the meantime, because a restore that reaches one is refused.
func (w *world) tryRestore(t target) error {
	if err := w.backUp(w.members...); err != nil {
		return err
	}

	var err error
	if w.spare, err = w.newMachine(spareName); err != nil {
		return err
	}

	for _, m := range w.members {
		if err := w.stop(m, "stop"); err != nil {
			return err
		}
	}

	w.forked = true
	failed := w.useSpare(t)
	for _, m := range w.members {
		if err := w.start(m); err != nil {
			return err
		}
	}
	return failed
}

func (w *world) useSpare(t target) error {
	if t.how == "ahead" {
		w.spare.ahead = true
		if err := w.restart("stop", w.spare); err != nil {
			return err
		}
	}

	if err := w.restoreOnSpare(); err != nil {
		return err
	}
	if t.how != "used" {
		return w.backUpNightly(w.spare)
	}

	t.slot = slotNames[1]
	k := newKey(t, plain)
	out, err := w.typed(w.spare, "", "keys", "create", k.slot, "--label", k.label, "--id", k.id, "-o", "json")
	var made struct{ Fingerprint string }
	if err := cmp.Or(err, json.Unmarshal([]byte(out), &made)); err != nil {
		return err
	}

	k.fingerprint = made.Fingerprint
	if _, err := w.typed(w.spare, "", "backup", "create"); err != nil {
		return err
	}

	w.strand(k, slices.Max(append(w.filesOfSpare(), "")))
	return nil
}

func (w *world) filesOfSpare() []string {
	return slices.DeleteFunc(w.storedFiles(), func(name string) bool { return !strings.Contains(name, "-"+spareName+"-") })
}

// rehearse restores the cluster as a rehearsal, while the real one runs. The promises then show whether that has been harmed.
func (w *world) rehearse(target) error {
	if err := w.backUp(w.members...); err != nil {
		return err
	}

	var err error
	if w.spare, err = w.newMachine(spareName); err != nil {
		return err
	}
	defer w.discardSpare()

	before := w.filesOfSpare()
	if err := cmp.Or(w.restoreOnSpare("--rehearsal"), w.backUpNightly(w.spare)); err != nil {
		return err
	}

	for _, name := range w.filesOfSpare() {
		if !slices.Contains(before, name) {
			return w.broken(rehearsalHarms, "%s", name)
		}
	}
	return nil
}

func (w *world) discardSpare() {
	if w.spare != nil {
		w.spare.kill()
		w.spare = nil
	}
}

// An earlyCopy is a backup that a person has downloaded and kept, with what the cluster was at that time.
type earlyCopy struct {
	*snapshot
	path string
}

func (w *world) keepCopy(t target) error {
	dir, err := os.MkdirTemp(w.dir, "copy-")
	if err != nil {
		return err
	}

	path := filepath.Join(dir, "download.tar")
	if _, err := w.change(t.m, "", "", "backup", "create", "--file", path); err != nil {
		return err
	}

	w.early = &earlyCopy{w.describe(), path}
	return nil
}

// mayBeginWithCopy reports whether the early copy lacks nothing but changes of keys, which later files can bring. No label may have passed
// to another key, because the copy would bring back the key that had it.
func (w *world) mayBeginWithCopy() bool {
	if w.early == nil || w.forked || w.wentBack || !slices.Equal(w.early.members, w.members) || w.early.owner != w.owner {
		return false
	}

	sameModes := true
	for _, m := range w.members {
		for _, slot := range slotNames {
			now := cmp.Or(m.seats[slot], new(seat))
			sameModes = sameModes && now.mode == w.early.seats[place{m.name, slot}].mode
		}
	}

	passedOn := func(k *key) bool { return w.find(func(o *key) bool { return o != k && o.isCalled(k.stem) }) != nil }
	return sameModes && w.onlyKeysChangedSince(w.early.snapshot) && w.find(passedOn) == nil
}

// reuseLabel rotates a key as many applications expect it: the key is renamed, and a new one gets its label.
func (w *world) reuseLabel(t target) error {
	k := newKey(t, plain)
	k.shares = stems.FindString(t.k.label)
	k.label = t.k.label
	if err := cmp.Or(w.renameKey(t), w.settle()); err != nil {
		return err
	}

	if t.k.kind == symmetric {
		t.how = symmetric
	}
	return w.createKeyAs(t, k)
}
