package explore

import (
	"cmp"
	"errors"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"
)

// A snapshot is what the machines and the record were at one time. Each machine has its files in the directory "snapshot".
type snapshot struct {
	*record
	members []*machine
	owner   *machine
	seats   map[place]seat
	peers   map[*machine]string
	working []*credential

	listsChanged bool // a person has done something with a revocation list since
}

// disk names what a snapshot of a machine has.
var disk = []string{"data", "tokens"}

func copyDisk(from, to string, parts []string) error {
	for _, name := range parts {
		if err := errors.Join(os.RemoveAll(to+"/"+name), os.MkdirAll(to, 0o700), exec.Command("cp", "-a", from+"/"+name, to).Run()); err != nil {
			return err
		}
	}
	return nil
}

// takeSnapshots copies the running machines while all daemons are paused, as a hypervisor does for a group. If one snapshot had a
// later entry, its node would rightly stop after a rollback: rollBackMajority explores that.
func (w *world) takeSnapshots(target) (err error) {
	w.note("Each machine gets a snapshot.")
	w.snapshot = w.describe()
	for _, m := range w.members {
		if err := m.cmd.Process.Signal(syscall.SIGSTOP); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, m.cmd.Process.Signal(syscall.SIGCONT)) }()
	}

	for _, m := range w.members {
		save := func() error { return copyDisk(m.dir, m.path("snapshot"), disk) } // its HSM worker may still be deleting a file
		if err := w.eventually(save); err != nil {
			return err
		}
	}

	return nil
}

// describe returns what the machines and the record are now. It copies no files.
func (w *world) describe() *snapshot {
	now := &snapshot{w.clone(), slices.Clone(w.members), w.owner, map[place]seat{}, map[*machine]string{}, w.working(), false}
	for _, m := range w.members {
		now.peers[m] = m.peer
		for slot, s := range m.seats {
			now.seats[place{m.name, slot}] = *s
		}
	}
	return now
}

// working returns the credentials that have not ended.
func (w *world) working() []*credential {
	return slices.DeleteFunc(slices.Clone(w.credentials), func(c *credential) bool { return c.ended != "" })
}

// canRollBack reports whether machines have a snapshot in which the cluster has the same members, and they have the same tokens.
func (w *world) canRollBack(machines ...*machine) bool {
	if w.snapshot == nil || !slices.Equal(w.snapshot.members, w.members) || w.snapshot.owner != w.owner {
		return false
	}
	for _, m := range machines {
		for _, slot := range slotNames {
			if now, was := m.seats[slot], w.snapshot.seats[place{m.name, slot}]; now == nil || now.failed || now.serial != was.serial {
				return false
			}
		}
	}
	return true
}

// onlyKeysChanged reports whether the cluster can return to the snapshot without a change that somebody has to repeat.
func (w *world) onlyKeysChanged() bool { return w.onlyKeysChangedSince(w.snapshot) }

func (w *world) onlyKeysChangedSince(was *snapshot) bool {
	return maps.Equal(was.slots, w.slots) && maps.Equal(was.people, w.people) && maps.Equal(was.policies, w.policies) && was.code == w.code &&
		was.card == w.card && was.lockedOut == w.lockedOut &&
		reflect.DeepEqual(was.clients, w.clients) && slices.Equal(was.working, w.working()) && !was.listsChanged
}

// restoreSnapshots returns machines to the snapshot, and starts them.
func (w *world) restoreSnapshots(machines ...*machine) error {
	w.doubt(w.keys...)
	w.forgetSubjects()
	w.faulted = true
	follows := len(machines) == 1 && len(w.members) > 1 && w.canRollBackTokens(machines[0]) // the others keep the current names
	for _, m := range machines {
		m.kill()
		w.note("%s: the machine returns to its snapshot", m.name)
		if err := errors.Join(copyDisk(m.path("snapshot"), m.dir, disk), os.RemoveAll(m.path("codes"))); err != nil {
			return err
		}
		m.unread = map[string]bool{}
		for slot, s := range m.seats {
			*s = w.snapshot.seats[place{m.name, slot}]
			m.unread[slot] = true
			s.wentBack = w.program.carries
		}
	}

	if !follows {
		w.doubt(w.keys...)
	}
	for _, m := range machines {
		if err := w.start(m); err != nil {
			return err
		}
	}

	if len(machines) == 1 || slices.ContainsFunc(machines, func(m *machine) bool { return m.peer == w.snapshot.peers[m] }) {
		return nil
	}
	return w.locate(machines) // all have moved since
}

var modeHidden = kind{"a token has returned to an earlier mode, and the cluster still lists the later one", false}

// readmit waits until the cluster lists the true mode of each token that went back, and admits the token in that mode.
func (w *world) readmit() error {
	for _, m := range w.running() {
		for slot, s := range m.seats {
			if !s.wentBack || !m.open(slot) {
				continue
			}

			s.wentBack = false
			if err := cmp.Or(w.appendEntry(m), w.eventually(func() error { return w.checkMode(m, slot) })); err != nil {
				return err
			}

			if here, err := m.here(slot); err != nil {
				return err
			} else if !here.Waits {
				continue
			}

			if _, err := w.change(m, "", "", "slots", "admit", slot, m.name); err != nil {
				return w.broken(remedyFails, "%v", err)
			}
		}
	}

	return nil
}

func (w *world) checkMode(m *machine, slot string) error {
	var l slotList
	here, err := m.here(slot)
	if err := cmp.Or(err, m.get("/slots", &l)); err != nil {
		return err
	}
	for _, s := range l.Slots {
		if listed := s.Seats[m.name]; s.Label == slot && (listed.Mode != here.Mode || listed.Kept != here.Kept) {
			return w.broken(modeHidden, "%s has %+v, and is listed as %s", m.name, here, listed.Mode)
		}
	}
	return nil
}

// rollBackNode can leave out the tokens, as with an HSM in the network.
func (w *world) rollBackNode(t target) error {
	if t.how != "data" {
		return w.restoreSnapshots(t.m)
	}
	if err := w.backUp(t.m); err != nil {
		return err
	}

	backup := t.m.path("latest.tar")
	own := slices.DeleteFunc(w.storedFiles(), func(name string) bool { return !strings.Contains(name, t.node) })
	if err := copyFile(filepath.Join(w.nas, slices.Max(append(own, ""))), backup); err != nil {
		return err
	}

	t.m.kill()
	w.note("%s: the machine returns to its snapshot, and its HSM does not", t.node)
	if err := errors.Join(copyDisk(t.m.path("snapshot"), t.m.dir, []string{"data"}), os.RemoveAll(t.m.path("codes"))); err != nil {
		return err
	}
	if err := cmp.Or(w.start(t.m), w.awaitMember(t.m)); err != nil {
		return err
	}

	for _, slot := range slotNames {
		if now, was := t.m.seats[slot], w.snapshot.seats[place{t.node, slot}]; now.mode != was.mode || now.code != was.code {
			now.wentBack = w.program.carries
			if err := w.eventually(func() error { return w.restoreCode(t.m, slot, backup) }); err != nil {
				return err
			}
		}
	}

	return nil
}

// canRollBackTokens reports whether the tokens of a machine are open, have the codes of the snapshot, and get changes automatically.
func (w *world) canRollBackTokens(m *machine) bool {
	if !w.program.ensures || !w.canRollBack(m) { // the mark by which a node knows an old copy came with the same release
		return false
	}
	return !slices.ContainsFunc(slotNames, func(slot string) bool {
		now := m.seats[slot]
		was := w.snapshot.seats[place{m.name, slot}]
		return m.shared(slot) || was.mode != now.mode || was.code != now.code || !m.open(slot) || w.slots[slot].sync != "automatic"
	})
}

// rollBackTokens restores the tokens of the slots from an old copy, as a vendor's tool would. No other node may follow their old names.
func (w *world) rollBackTokens(t target) error {
	w.doubt(w.keys...)
	w.forgetSubjects()
	w.faulted = true
	t.m.kill()
	w.note("%s: the HSM returns to its snapshot, and the machine does not", t.node)
	if err := copyDisk(t.m.path("snapshot"), t.m.dir, []string{"tokens"}); err != nil {
		return err
	}

	t.m.unread = map[string]bool{}
	for slot, s := range t.m.seats {
		*s = w.snapshot.seats[place{t.node, slot}]
		t.m.unread[slot] = true
	}
	if err := cmp.Or(w.start(t.m), w.awaitMember(t.m)); err != nil {
		return err
	}

	for _, slot := range slotNames { // until a token is open, its node cannot know that it is an old copy
		if t.m.open(slot) {
			continue
		}
		if err := w.openSlot(target{step: step{slot: slot}, m: t.m}); err != nil {
			return err
		}
	}
	return nil
}

// restoreCode gives a node the code that its token has got since the snapshot, unless the node has it.
func (w *world) restoreCode(m *machine, slot, backup string) error {
	here, err := m.here(slot)
	switch s := m.seats[slot]; {
	case err != nil:
	case here.Mode == "manual" && (s.mode == "manual" || s.mode == "kept") && here.State == "down": // people have it
		s.mode = "manual"
		s.closed = true
	case here.Mode == s.mode && here.State != "failed" && s.closed != (here.State == "active"): // the node has the right code
	case s.mode == "manual" || s.mode == "kept":
		if _, err = w.change(m, "", s.code, "slots", "mode", slot, "generated", "--present-code"); err == nil {
			s.mode = "generated"
			s.closed = false
		}
	case w.program.carries:
		if _, err = w.change(m, "", w.code, "slots", "restore-code", slot, backup); err == nil && m.shared(slot) {
			err = w.contribute(slot, "shared", m) // only then is it listed as shared
		}
	default:
		err = refusal("no command takes it from a backup")
	}
	if refused(err) {
		return w.broken(tokenLost, "%s lacks the code of %+v: %v", m.name, here, err)
	}
	return err
}

// rollBackMajority returns all machines but one to the snapshot, where they continue. Then one side gives up its data.
func (w *world) rollBackMajority(t target) error {
	others := w.others(t.m)
	if err := w.appendEntry(t.m); err != nil {
		return err
	}

	for _, m := range w.members {
		if err := w.stop(m, "kill"); err != nil {
			return err
		}
	}

	if err := w.restoreSnapshots(others...); err != nil {
		return err
	}
	if err := w.appendEntry(others[0]); err != nil {
		return err
	}
	if err := w.start(t.m); err != nil {
		return err
	}

	for _, m := range w.members {
		if err := w.awaitAlert(m, "data_differs"); err != nil {
			return err
		}
	}

	side := others
	if t.how == "rejoin" {
		side = []*machine{t.m}
		w.forgetSince(w.snapshot.record)
	}

	w.wentBack = true
	w.snapshot = nil // it may have entries that the cluster gives up
	for _, m := range side {
		if _, err := w.typed(m, "", "cluster", "rejoin", "--yes"); err != nil {
			return w.broken(remedyFails, "%v", err)
		}
	}
	return w.restart("stop", side...)
}

// rollBackAll returns all machines to the snapshot. A later backup must reveal that.
func (w *world) rollBackAll(t target) error {
	if err := cmp.Or(w.appendEntry(t.m), w.backUp(t.m)); err != nil {
		return err
	}
	if err := w.strandLaterKeys(w.snapshot.record); err != nil {
		return err
	}
	if err := w.restoreSnapshots(w.members...); err != nil {
		return err
	}
	w.rollBack(w.snapshot.record)
	w.mark = auditEntry{}
	w.lists = nil
	w.snapshot = nil
	w.wentBack = true
	return w.awaitAlert(t.m, "rolled_back")
}

// forgetSince records that the cluster has given up its later history. What was removed from tokens since then looks deleted.
func (w *world) forgetSince(earlier *record) {
	for _, k := range w.keys {
		k.deleted = k.deleted || k.ordered
	}
	w.rollBack(earlier)
	w.mark = auditEntry{}
	w.lists = nil
}
