package explore

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/keyferry/keyferry/tools/explore/p11child"
	"github.com/keyferry/keyferry/tools/explore/world"
)

// comparedRestore is the action that restores from all stored files after a night's backups, and compares protections. Its variant late
// begins with an early copy, and ends the history, because the record cannot follow a state that is older than the keys.
const (
	comparedRestore = "restore-and-compare"
	late            = "late"
)

func restoreActions() []action {
	return []action{
		{name: comparedRestore, weight: 1, takes: aNumber, run: restoreCluster,
			hows: []string{"calm", "calm", late, late, late, late, "crash-state", "crash-tokens", "crash-objects", "crash-steps"},
			when: func(w *world.World, t world.Target) bool {
				return t.How != late || mayBeginWithCopy(w)
			}},
	}
}

// A disaster is the loss of all nodes, and the restore that follows.
type disaster struct {
	how    string   // the variant of comparedRestore; empty for the action restore-cluster
	choice int      // selects the name of the new machine, and the source and the crash of restore-cluster
	files  []string // those that Keyferry has named
	source string   // the directory that the restore gets

	targets []keyTarget
	closed  []string     // the slots that people had closed, until the restore has closed them again
	offered []*world.Key // those that only another history in source has

	m       *world.Machine
	plan    restorePlan
	input   string   // of the command
	args    []string // likewise
	crashed []string // the moments at which the daemon was killed
}

// restoreCluster loses all nodes while backups are good, and restores the cluster on a new machine by Keyferry's instructions alone.
func restoreCluster(w *world.World, t world.Target) error {
	d := &disaster{how: t.How, choice: t.Fresh}
	if err := prepareDisaster(w, d); err != nil {
		return err
	}
	if err := loseCluster(w, d); err != nil {
		return err
	}

	if err := restoreGuided(w, d); world.Refused(err) {
		return w.Broken(world.RestoreFails, "%v", err)
	} else if err != nil {
		return err
	}

	if d.how == late {
		w.Ended = true
		return nil
	}

	if err := endRestore(w, d); world.Refused(err) {
		return fmt.Errorf("the checklist cannot be finished: %v", err)
	} else if err != nil {
		return err
	}
	return moveReplacedCards(w, "replaced", "tokens")
}

// endRestore works through the checklist. A restore that compares protections also checks what is due at its end.
func endRestore(w *world.World, d *disaster) error {
	if d.how == "" {
		return finishRestore(w, d.m)
	}

	if err := addSecondNode(w, d); err != nil {
		return err
	}
	if err := finishRestore(w, d.m); err != nil {
		return err
	}
	return checkEnd(w, d)
}

// prepareDisaster makes the backups good, and notes what the restore has to bring back.
func prepareDisaster(w *world.World, d *disaster) (err error) {
	if d.how != "" || w.Forked || w.WentBack { // see realHistory
		if err := cmp.Or(backUpNightly(w, w.Running()...), w.Settle()); err != nil {
			return err
		}
	}
	if err := makeGood(w); err != nil {
		return err
	}
	if d.how == late && !mayBeginWithCopy(w) { // mending has changed the cluster
		d.how = "calm"
	}

	if w.Spare != nil { // dates have whole seconds, so only the second backup is certain to be the newest of all
		if err := backUpNightly(w, w.Spare, w.Spare); err != nil {
			return err
		}
	}

	if d.files, err = secureFiles(w); err != nil {
		return err
	}

	d.source = filepath.Dir(d.files[0])
	if d.how != "" || d.choice%2 == 0 {
		d.source = w.NAS
		d.offered = offeredKeys(w)
	}
	return recordTargets(w, d)
}

// loseCluster replaces all machines with a new one.
func loseCluster(w *world.World, d *disaster) (err error) {
	w.Note("Backups are good, and a restore needs %s. All nodes are lost.", strings.Join(d.files, " "))
	w.StopAgents()
	w.DiscardSpare()
	lose(w, w.Members...)
	clear(w.Left)
	if err := moveReplacedCards(w, "tokens", "replaced"); err != nil {
		return err
	}

	if d.m, err = w.NewMachine(world.NodeNames[d.choice%len(world.NodeNames)]); err != nil {
		return err
	}

	w.Members = []*world.Machine{d.m}
	w.Owner = d.m
	w.Mark = world.AuditEntry{}
	w.Changes = nil
	w.Stranded = nil
	w.Forked = true
	w.Restored = true
	w.ForgetSubjects()
	for _, k := range w.Keys {
		k.Request = ""
		k.Waits = false
	}

	for name := range w.Clients {
		endRequest(w, name, false)
	}

	suspend(w)
	doubtLists(w)
	return nil
}

// makeGood does as little as is needed for the verdict "good", because the promise is hardest to keep while something else is wrong.
func makeGood(w *world.World) error {
	for _, improve := range []func() error{func() error { return backUp(w, w.Running()...) }, func() error { return mend(w) }} {
		if good, err := good(w); err != nil || good {
			return err
		}
		if err := improve(); err != nil {
			return err
		}
		if err := w.Settle(); err != nil {
			return err
		}
	}
	return nil
}

// secureFiles copies the files that a restore needs, before a node replaces them. The one with the state comes first.
func secureFiles(w *world.World) (paths []string, err error) {
	dir, err := os.MkdirTemp(w.Dir, "needed-")
	if err != nil {
		return nil, err
	}

	err = w.Eventually(func() error {
		var b backups
		if err := w.First().Get("/backups", &b); err != nil {
			return err
		}
		if !b.Coverage.Survives {
			return errors.New("backups are no longer good")
		}

		paths = nil
		for _, f := range b.Coverage.Files {
			if f.Unchecked { // it promises nothing
				continue
			}
			path := filepath.Join(dir, f.File)
			if err := world.CopyFile(filepath.Join(w.NAS, f.File), path); err != nil {
				return w.Broken(world.RestoreFails, "a file that it needs is gone: %v", err)
			}
			paths = append(paths, path)
			if f.State {
				paths[0], paths[len(paths)-1] = path, paths[0]
			}
		}

		if len(paths) == 0 {
			return w.Broken(world.RestoreFails, "Keyferry names no file to restore from")
		}
		return nil
	})

	return paths, err
}

// asRestorers adds the named people to the arguments of a restore command. It also returns the command's input: the recovery code and their
// passwords.
func asRestorers(w *world.World, names []string, args ...string) (input string, _ []string) {
	input = w.Code
	for _, name := range names {
		input = input + "\n" + w.People[name].Password
		args = append(args, "--as", name)
	}
	return input, args
}

// checkRestoredState compares the accounts and settings with the record, and notes who is disabled.
func checkRestoredState(w *world.World, m *world.Machine) error {
	if err := awaitMember(w, m); err != nil {
		return err
	}

	v := &world.View{}
	slots := world.SlotList{}
	if err := m.GetAll(world.Query{Path: "/people", Into: &v.People}, world.Query{Path: "/policies", Into: &v.Policies}, world.Query{Path: "/slots", Into: &slots},
		world.Query{Path: "/signing-clients", Into: &v.Clients}); err != nil {
		return err
	}

	v.Slots = map[string]world.SlotList{m.Name: slots}
	if got, want := v.Settings(false), w.Settings(false); got != want {
		return w.Broken(world.RestoreOld, "they are %s instead of %s", got, want)
	}

	for _, a := range v.People {
		p := w.People[a.Name]
		p.Disabled = a.Disabled
		w.People[a.Name] = p
	}
	w.LockedOut = hasCustodians(w, world.Target{}) // their accounts are disabled
	return nil
}

// checkRestored: a restore returns each expected key with its latest entry, and no key that was ordered destroyed. messages go into the
// report.
func checkRestored(w *world.World, m *world.Machine, messages []string) error {
	tokens, err := m.ReadTokens()
	if err != nil {
		return err
	}

	for slot, t := range tokens { // the restore may close a slot again before the cluster is observed
		m.Seats[slot].Seen = t
	}

	for _, k := range w.Keys {
		switch h, back := tokens[k.Slot][k.Fingerprint]; {
		case back && k.Ordered:
			return w.Broken(world.NotDestroyed, "the restore has brought back %s", k)
		// These keys need not come back: one that has ended, one that was never extractable, one that a person has accepted without a
		// backup, and one whose names another key has too.
		case !k.Expected() || k.Kind == p11child.Fixed || (k.Waived && !back) || w.Twin(k) != nil:
		case !back && k.Waits:
		case !back:
			return w.Broken(world.RestoreLacks, "%s, which had vanished: %t; the commands said %q", k, k.Vanished, messages)
		case k.Sealed: // its last backup lacks later changes
			k.Unsure = true
		case h.Entry != k.Entry && k.Entry == k.Fallback && h.Label == k.Lost.Label && h.ID == k.Lost.ID: // a backup still had what the tokens have lost
			k.Unsure = true
		case h.Entry != k.Entry && !k.Unsure:
			return w.Broken(world.RestoreStale, "%s has %s instead of %s", k, h.Entry, k.Entry)
		}
	}

	return nil
}
