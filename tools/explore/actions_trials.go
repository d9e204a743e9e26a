package explore

import (
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/tools/explore/p11child"
	"github.com/keyferry/keyferry/tools/explore/world"
)

// spareName is the name of the machine on which people try a restore.
const spareName = "spare"

var rehearsalHarms = world.Kind{Name: "a rehearsal stores a backup in a destination of the real cluster", Tolerable: true}

// trialActions make a later restore harder: they leave files of another history, with wrong dates, or with earlier names.
var trialActions = []action{
	{name: "trial-restore", weight: 1, takes: aNumber, hows: []string{"untouched", "used", "ahead"}, run: tryRestore,
		when: func(w *world.World, t world.Target) bool {
			return mayTry(w, t) && (t.How != "ahead" || w.Program.Clock)
		}},
	{name: "rehearse", weight: 1, run: rehearse,
		when: mayTry},
	{name: "back-up-ahead", weight: 1, run: backUpAhead,
		when: func(w *world.World, t world.Target) bool {
			return w.Program.Clock && w.AllRunning() && unthrottled(3)(w, t)
		}},
	{name: "keep-copy", weight: 2, takes: aNode, run: keepCopy,
		when: func(w *world.World, t world.Target) bool { return !mayBeginWithCopy(w) }},
	{name: "reuse-label", weight: 2, takes: seatOfKey | aNumber, run: reuseLabel,
		when: func(w *world.World, t world.Target) bool {
			return isCurrent(w, t) && fewKeys(w) && t.K.Alias == "" && t.K.Shares == ""
		}},
}

func mayTry(w *world.World, t world.Target) bool {
	return w.Spare == nil && w.AllRunning() && unthrottled(3)(w, t)
}

// restoreOnSpare runs the restore once, and does nothing that it then asks for.
func restoreOnSpare(w *world.World, flags ...string) error {
	plan, err := planRestore(w, w.Spare, append([]string{w.NAS}, flags...)...)
	if err != nil {
		return err
	}

	input, args := plan.command(w)
	codes, err := codeFlags(w.Spare, world.SlotNames...)
	if err != nil {
		return err
	}

	_, err = restoreSteps(w, w.Spare, input, append(args, codes...)...)
	return err
}

// tryRestore restores the cluster on a spare machine that has the real destination, without calling that a rehearsal. The machine is left
// running. The real nodes are off in the meantime, because a restore that reaches one is refused.
func tryRestore(w *world.World, t world.Target) error {
	if err := backUp(w, w.Members...); err != nil {
		return err
	}

	var err error
	if w.Spare, err = w.NewMachine(spareName); err != nil {
		return err
	}

	for _, m := range w.Members {
		if err := w.Stop(m, "stop"); err != nil {
			return err
		}
	}

	w.Forked = true
	failed := useSpare(w, t)
	for _, m := range w.Members {
		if err := w.Start(m); err != nil {
			return err
		}
	}
	return failed
}

func useSpare(w *world.World, t world.Target) error {
	if t.How == "ahead" {
		w.Spare.Ahead = true
		if err := restart(w, "stop", w.Spare); err != nil {
			return err
		}
	}

	if err := restoreOnSpare(w); err != nil {
		return err
	}
	if t.How != "used" {
		return backUpNightly(w, w.Spare)
	}

	t.Slot = world.SlotNames[1]
	k := newKey(t, p11child.Plain)
	out, err := w.Typed(w.Spare, "", "keys", "create", k.Slot, "--label", k.Label, "--id", k.ID, "-o", "json")
	var made struct{ Fingerprint string }
	if err := cmp.Or(err, json.Unmarshal([]byte(out), &made)); err != nil {
		return err
	}

	k.Fingerprint = made.Fingerprint
	if _, err := w.Typed(w.Spare, "", "backup", "create"); world.IgnoreFinding(err) != nil {
		return err
	}

	strand(w, k, slices.Max(append(filesOfSpare(w), "")))
	return nil
}

func filesOfSpare(w *world.World) []string {
	return slices.DeleteFunc(w.StoredFiles(), func(name string) bool { return !strings.Contains(name, "-"+spareName+"-") })
}

// rehearse restores the cluster as a rehearsal, while the real one runs. The promises then show whether that has been harmed.
func rehearse(w *world.World, _ world.Target) error {
	if err := backUp(w, w.Members...); err != nil {
		return err
	}

	var err error
	if w.Spare, err = w.NewMachine(spareName); err != nil {
		return err
	}
	defer w.DiscardSpare()

	before := filesOfSpare(w)
	if err := cmp.Or(restoreOnSpare(w, "--rehearsal"), backUpNightly(w, w.Spare)); err != nil {
		return err
	}

	for _, name := range filesOfSpare(w) {
		if !slices.Contains(before, name) {
			return w.Broken(rehearsalHarms, "%s", name)
		}
	}
	return nil
}

func keepCopy(w *world.World, t world.Target) error {
	dir, err := os.MkdirTemp(w.Dir, "copy-")
	if err != nil {
		return err
	}

	path := filepath.Join(dir, "download.tar")
	if _, err := w.Change(t.M, "", "", "backup", "create", "--file", path); err != nil {
		return err
	}

	w.Early = &world.EarlyCopy{Snapshot: describe(w), Path: path}
	return nil
}

// mayBeginWithCopy reports whether the early copy lacks nothing but changes of keys, which later files can bring. No label may have passed
// to another key, because the copy would bring back the key that had it.
func mayBeginWithCopy(w *world.World) bool {
	if w.Early == nil || w.Forked || w.WentBack || !slices.Equal(w.Early.Members, w.Members) || w.Early.Owner != w.Owner {
		return false
	}

	sameModes := true
	for _, m := range w.Members {
		for _, slot := range world.SlotNames {
			now := cmp.Or(m.Seats[slot], new(world.Seat))
			sameModes = sameModes && now.Mode == w.Early.Seats[world.Place{Node: m.Name, Slot: slot}].Mode
		}
	}

	passedOn := func(k *world.Key) bool {
		return w.Find(func(o *world.Key) bool { return o != k && o.IsCalled(k.Stem) }) != nil
	}
	return sameModes && onlyKeysChangedSince(w, w.Early.Snapshot) && w.Find(passedOn) == nil
}

// reuseLabel rotates a key as many applications expect it: the key is renamed, and a new one gets its label.
func reuseLabel(w *world.World, t world.Target) error {
	k := newKey(t, p11child.Plain)
	k.Shares = world.Stems.FindString(t.K.Label)
	k.Label = t.K.Label
	if err := cmp.Or(renameKey(w, t), w.Settle()); err != nil {
		return err
	}

	if t.K.Kind == p11child.Symmetric {
		t.How = p11child.Symmetric
	}
	return createKeyAs(w, t, k)
}
