package explore

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// comparedRestore is the action that restores from all stored files after a night's backups, and compares protections. Its variant late
// begins with an early copy, and ends the history, because the record cannot follow a state that is older than the keys.
const (
	comparedRestore = "restore-and-compare"
	late            = "late"
)

func restoreActions() []action {
	return []action{
		{name: comparedRestore, weight: 1, takes: aNumber, run: (*world).restoreCluster,
			hows: []string{"calm", "calm", late, late, late, late, "crash-state", "crash-tokens", "crash-objects", "crash-steps"},
			when: func(w *world, t target) bool { return w.program.guides && (t.how != late || w.mayBeginWithCopy()) }},
	}
}

// A disaster is the loss of all nodes, and the restore that follows.
type disaster struct {
	how    string   // the variant of comparedRestore; empty for the action restore-cluster
	choice int      // selects the name of the new machine, and the files and the crash of restore-cluster
	files  []string // those that Keyferry has named
	source string   // the directory that the restore gets

	targets []keyTarget
	closed  []string // the slots that people had closed, until the restore has closed them again
	offered []*key   // those that only another history in source has

	m       *machine
	plan    restorePlan
	input   string   // of the command
	args    []string // likewise
	crashed []string // the moments at which the daemon was killed
}

// restoreCluster loses all nodes while backups are good, and restores the cluster on a new machine by Keyferry's instructions alone.
func (w *world) restoreCluster(t target) error {
	d := &disaster{how: t.how, choice: t.fresh}
	if err := w.prepareDisaster(d); err != nil {
		return err
	}
	if err := w.loseCluster(d); err != nil {
		return err
	}

	restore := w.restoreGuided
	if !w.program.guides {
		restore = w.restoreByHand
	}

	if err := restore(d); refused(err) {
		return w.broken(restoreFails, "%v", err)
	} else if err != nil {
		return err
	}

	if d.how == late {
		w.ended = true
		return nil
	}

	if err := w.endRestore(d); refused(err) {
		return fmt.Errorf("the checklist cannot be finished: %v", err)
	} else if err != nil {
		return err
	}
	return w.moveReplacedCards("replaced", "tokens")
}

// endRestore works through the checklist. A restore that compares protections also checks what is due at its end.
func (w *world) endRestore(d *disaster) error {
	if d.how == "" {
		return w.finishRestore(d.m)
	}

	if err := w.addSecondNode(d); err != nil {
		return err
	}
	if err := w.finishRestore(d.m); err != nil {
		return err
	}
	return w.checkEnd(d)
}

// prepareDisaster makes the backups good, and notes what the restore has to bring back.
func (w *world) prepareDisaster(d *disaster) (err error) {
	if d.how != "" || w.forked || w.wentBack { // see realHistory
		if err := cmp.Or(w.backUpNightly(w.running()...), w.settle()); err != nil {
			return err
		}
	}
	if err := w.makeGood(); err != nil {
		return err
	}
	if d.how == late && !w.mayBeginWithCopy() { // mending has changed the cluster
		d.how = "calm"
	}

	if w.spare != nil { // dates have whole seconds, so only the second backup is certain to be the newest of all
		if err := w.backUpNightly(w.spare, w.spare); err != nil {
			return err
		}
	}

	if d.files, err = w.secureFiles(); err != nil {
		return err
	}

	d.source = filepath.Dir(d.files[0])
	if d.how != "" || d.choice%2 == 0 {
		d.source = w.nas
		d.offered = w.offeredKeys()
	}
	if !w.program.guides {
		return nil
	}
	return w.recordTargets(d)
}

// loseCluster replaces all machines with a new one.
func (w *world) loseCluster(d *disaster) (err error) {
	w.note("Backups are good, and a restore needs %s. All nodes are lost.", strings.Join(d.files, " "))
	w.stopAgents()
	w.discardSpare()
	w.lose(w.members...)
	clear(w.left)
	if err := w.moveReplacedCards("tokens", "replaced"); err != nil {
		return err
	}

	if d.m, err = w.newMachine(nodeNames[d.choice%len(nodeNames)]); err != nil {
		return err
	}

	w.members = []*machine{d.m}
	w.owner = d.m
	w.mark = auditEntry{}
	w.changes = nil
	w.stranded = nil
	w.forked = true
	w.restored = true
	w.forgetSubjects()
	for _, k := range w.keys {
		k.request = ""
		k.waits = false
	}

	for name := range w.clients {
		w.endRequest(name, false)
	}

	w.suspend()
	w.doubtLists()
	return nil
}

// makeGood does as little as is needed for the verdict "good", because the promise is hardest to keep while something else is wrong.
func (w *world) makeGood() error {
	for _, improve := range []func() error{func() error { return w.backUp(w.running()...) }, w.mend} {
		if good, err := w.good(); err != nil || good {
			return err
		}
		if err := improve(); err != nil {
			return err
		}
		if err := w.settle(); err != nil {
			return err
		}
	}
	return nil
}

// secureFiles copies the files that a restore needs, before a node replaces them. The one with the state comes first.
func (w *world) secureFiles() (paths []string, err error) {
	dir, err := os.MkdirTemp(w.dir, "needed-")
	if err != nil {
		return nil, err
	}

	err = w.eventually(func() error {
		var b backups
		if err := w.first().get("/backups", &b); err != nil {
			return err
		}
		if !b.Coverage.Survives {
			return errors.New("backups are no longer good")
		}

		paths = nil
		for _, f := range b.Coverage.Files { // earlier releases mark no file, and list the newest first
			if f.Unchecked { // it promises nothing
				continue
			}
			path := filepath.Join(dir, f.File)
			if err := copyFile(filepath.Join(w.nas, f.File), path); err != nil {
				return w.broken(restoreFails, "a file that it needs is gone: %v", err)
			}
			paths = append(paths, path)
			if f.State {
				paths[0], paths[len(paths)-1] = path, paths[0]
			}
		}

		if len(paths) == 0 {
			return w.broken(restoreFails, "Keyferry names no file to restore from")
		}
		return nil
	})

	return paths, err
}

// asRestorers adds the named people to the arguments of a restore command. It also returns the command's input: the recovery code and their
// passwords.
func (w *world) asRestorers(names []string, args ...string) (input string, _ []string) {
	input = w.code
	for _, name := range names {
		input = input + "\n" + w.people[name].password
		args = append(args, "--as", name)
	}
	return input, args
}

// checkRestoredState compares the accounts and settings with the record, and notes who is disabled.
func (w *world) checkRestoredState(m *machine) error {
	if err := w.awaitMember(m); err != nil {
		return err
	}

	v := &view{}
	slots := slotList{}
	if err := m.getAll(query{"/people", &v.people}, query{"/policies", &v.policies}, query{"/slots", &slots},
		query{"/signing-clients", &v.clients}); err != nil {
		return err
	}

	v.slots = map[string]slotList{m.name: slots}
	if got, want := v.settings(false), w.settings(false); got != want {
		return w.broken(restoreOld, "they are %s instead of %s", got, want)
	}

	for _, a := range v.people {
		p := w.people[a.Name]
		p.disabled = a.Disabled
		w.people[a.Name] = p
	}
	w.lockedOut = hasCustodians(w, target{}) // their accounts are disabled
	return nil
}

// checkRestored: a restore returns each expected key with its latest entry, and no key that was ordered destroyed. messages go into the
// report.
func (w *world) checkRestored(m *machine, messages []string) error {
	tokens, err := m.readTokens()
	if err != nil {
		return err
	}

	for slot, t := range tokens { // the restore may close a slot again before the cluster is observed
		m.seats[slot].seen = t
	}

	for _, k := range w.keys {
		switch h, back := tokens[k.slot][k.fingerprint]; {
		case back && k.ordered:
			return w.broken(notDestroyed, "the restore has brought back %s", k)
		// These keys need not come back: one that has ended, one that was never extractable, one that a person has accepted without a
		// backup, and one whose names another key has too.
		case !k.expected() || k.kind == fixed || (k.waived && !back) || w.twin(k) != nil:
		case !back && k.waits:
		case !back:
			return w.broken(restoreLacks, "%s, which had vanished: %t; the commands said %q", k, k.vanished, messages)
		case k.sealed: // its last backup lacks later changes
			k.unsure = true
		case h.entry != k.entry && k.entry == k.fallback && h.label == k.lost.label && h.id == k.lost.id: // a backup still had what the tokens have lost
			k.unsure = true
		case h.entry != k.entry && !k.unsure:
			return w.broken(restoreStale, "%s has %s instead of %s", k, h.entry, k.entry)
		}
	}

	return nil
}
