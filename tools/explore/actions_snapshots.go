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

	"github.com/keyferry/keyferry/tools/explore/world"
)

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
func takeSnapshots(w *world.World, _ world.Target) (err error) {
	w.Note("Each machine gets a snapshot.")
	w.Snapshot = describe(w)
	for _, m := range w.Members {
		if err := m.Cmd.Process.Signal(syscall.SIGSTOP); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, m.Cmd.Process.Signal(syscall.SIGCONT)) }()
	}

	for _, m := range w.Members {
		save := func() error { return copyDisk(m.Dir, m.Path("snapshot"), disk) } // its HSM worker may still be deleting a file
		if err := w.Eventually(save); err != nil {
			return err
		}
	}

	return nil
}

// describe returns what the machines and the record are now. It copies no files.
func describe(w *world.World) *world.Snapshot {
	now := &world.Snapshot{Record: w.Clone(), Members: slices.Clone(w.Members), Owner: w.Owner, Seats: map[world.Place]world.Seat{},
		Peers: map[*world.Machine]string{}, Working: working(w)}
	for _, m := range w.Members {
		now.Peers[m] = m.Peer
		for slot, s := range m.Seats {
			now.Seats[world.Place{Node: m.Name, Slot: slot}] = *s
		}
	}
	return now
}

// working returns the credentials that have not ended.
func working(w *world.World) []*world.Credential {
	return slices.DeleteFunc(slices.Clone(w.Credentials), func(c *world.Credential) bool { return c.Ended != "" })
}

// canRollBack reports whether machines have a snapshot in which the cluster has the same members, and they have the same tokens.
func canRollBack(w *world.World, machines ...*world.Machine) bool {
	if w.Snapshot == nil || !slices.Equal(w.Snapshot.Members, w.Members) || w.Snapshot.Owner != w.Owner {
		return false
	}
	for _, m := range machines {
		for _, slot := range world.SlotNames {
			if now, was := m.Seats[slot], w.Snapshot.Seats[world.Place{Node: m.Name, Slot: slot}]; now == nil || now.Failed || now.Serial != was.Serial {
				return false
			}
		}
	}
	return true
}

// onlyKeysChanged reports whether the cluster can return to the snapshot without a change that somebody has to repeat.
func onlyKeysChanged(w *world.World) bool { return onlyKeysChangedSince(w, w.Snapshot) }

func onlyKeysChangedSince(w *world.World, was *world.Snapshot) bool {
	return maps.Equal(was.Slots, w.Slots) && maps.Equal(was.People, w.People) && maps.Equal(was.Policies, w.Policies) && was.Code == w.Code &&
		was.Card == w.Card && was.LockedOut == w.LockedOut &&
		reflect.DeepEqual(was.Clients, w.Clients) && slices.Equal(was.Working, working(w)) && !was.ListsChanged
}

// restoreSnapshots returns machines to the snapshot, and starts them.
func restoreSnapshots(w *world.World, machines ...*world.Machine) error {
	w.Doubt(w.Keys...)
	w.ForgetSubjects()
	w.Faulted = true
	follows := len(machines) == 1 && len(w.Members) > 1 && canRollBackTokens(w, machines[0]) // the others keep the current names
	for _, m := range machines {
		m.Kill()
		w.Note("%s: the machine returns to its snapshot", m.Name)
		if err := errors.Join(copyDisk(m.Path("snapshot"), m.Dir, disk), os.RemoveAll(m.Path("codes"))); err != nil {
			return err
		}
		m.Unread = map[string]bool{}
		for slot, s := range m.Seats {
			*s = w.Snapshot.Seats[world.Place{Node: m.Name, Slot: slot}]
			m.Unread[slot] = true
			s.WentBack = true
		}
	}

	if !follows {
		w.Doubt(w.Keys...)
	}
	for _, m := range machines {
		if err := w.Start(m); err != nil {
			return err
		}
	}

	if len(machines) == 1 || slices.ContainsFunc(machines, func(m *world.Machine) bool { return m.Peer == w.Snapshot.Peers[m] }) {
		return nil
	}
	return locate(w, machines) // all have moved since
}

var modeHidden = world.Kind{Name: "a token has returned to an earlier mode, and the cluster still lists the later one"}

// readmit waits until the cluster lists the true mode of each token that went back, and admits the token in that mode.
func readmit(w *world.World) error {
	for _, m := range w.Running() {
		for slot, s := range m.Seats {
			if !s.WentBack || !m.Open(slot) {
				continue
			}

			s.WentBack = false
			if err := cmp.Or(appendEntry(w, m), w.Eventually(func() error { return checkMode(w, m, slot) })); err != nil {
				return err
			}

			if here, err := m.Here(slot); err != nil {
				return err
			} else if !here.Waits {
				continue
			}

			if _, err := w.Change(m, "", "", "slots", "admit", slot, m.Name); err != nil {
				return w.Broken(remedyFails, "%v", err)
			}
		}
	}

	return nil
}

func checkMode(w *world.World, m *world.Machine, slot string) error {
	var l world.SlotList
	here, err := m.Here(slot)
	if err := cmp.Or(err, m.Get("/slots", &l)); err != nil {
		return err
	}
	for _, s := range l.Slots {
		if listed := s.Seats[m.Name]; s.Label == slot && (listed.Mode != here.Mode || listed.Kept != here.Kept) {
			return w.Broken(modeHidden, "%s has %+v, and is listed as %s", m.Name, here, listed.Mode)
		}
	}
	return nil
}

// rollBackNode can leave out the tokens, as with an HSM in the network.
func rollBackNode(w *world.World, t world.Target) error {
	if t.How != "data" {
		return restoreSnapshots(w, t.M)
	}
	if err := backUp(w, t.M); err != nil {
		return err
	}

	backup := t.M.Path("latest.tar")
	own := slices.DeleteFunc(w.StoredFiles(), func(name string) bool { return !strings.Contains(name, t.Node) })
	if err := world.CopyFile(filepath.Join(w.NAS, slices.Max(append(own, ""))), backup); err != nil {
		return err
	}

	t.M.Kill()
	w.Note("%s: the machine returns to its snapshot, and its HSM does not", t.Node)
	if err := errors.Join(copyDisk(t.M.Path("snapshot"), t.M.Dir, []string{"data"}), os.RemoveAll(t.M.Path("codes"))); err != nil {
		return err
	}
	if err := cmp.Or(w.Start(t.M), awaitMember(w, t.M)); err != nil {
		return err
	}

	for _, slot := range world.SlotNames {
		if now, was := t.M.Seats[slot], w.Snapshot.Seats[world.Place{Node: t.Node, Slot: slot}]; now.Mode != was.Mode || now.Code != was.Code {
			now.WentBack = true
			if err := w.Eventually(func() error { return restoreCode(w, t.M, slot, backup) }); err != nil {
				return err
			}
		}
	}

	return nil
}

// canRollBackTokens reports whether the tokens of a machine are open, have the codes of the snapshot, and get changes automatically.
func canRollBackTokens(w *world.World, m *world.Machine) bool {
	if !canRollBack(w, m) {
		return false
	}
	return !slices.ContainsFunc(world.SlotNames, func(slot string) bool {
		now := m.Seats[slot]
		was := w.Snapshot.Seats[world.Place{Node: m.Name, Slot: slot}]
		return m.Shared(slot) || was.Mode != now.Mode || was.Code != now.Code || !m.Open(slot) || w.Slots[slot].Sync != "automatic"
	})
}

// rollBackTokens restores the tokens of the slots from an old copy, as a vendor's tool would. No other node may follow their old names.
func rollBackTokens(w *world.World, t world.Target) error {
	w.Doubt(w.Keys...)
	w.ForgetSubjects()
	w.Faulted = true
	t.M.Kill()
	w.Note("%s: the HSM returns to its snapshot, and the machine does not", t.Node)
	if err := copyDisk(t.M.Path("snapshot"), t.M.Dir, []string{"tokens"}); err != nil {
		return err
	}

	t.M.Unread = map[string]bool{}
	for slot, s := range t.M.Seats {
		*s = w.Snapshot.Seats[world.Place{Node: t.Node, Slot: slot}]
		t.M.Unread[slot] = true
	}
	if err := cmp.Or(w.Start(t.M), awaitMember(w, t.M)); err != nil {
		return err
	}

	for _, slot := range world.SlotNames { // until a token is open, its node cannot know that it is an old copy
		if t.M.Open(slot) {
			continue
		}
		if err := openSlot(w, world.Target{Step: world.Step{Slot: slot}, M: t.M}); err != nil {
			return err
		}
	}
	return nil
}

// restoreCode gives a node the code that its token has got since the snapshot, unless the node has it.
func restoreCode(w *world.World, m *world.Machine, slot, backup string) error {
	here, err := m.Here(slot)
	switch s := m.Seats[slot]; {
	case err != nil:
	case here.Mode == "manual" && (s.Mode == "manual" || s.Mode == "kept") && here.State == "down": // people have it
		s.Mode = "manual"
		s.Closed = true
	case here.Mode == s.Mode && here.State != "failed" && s.Closed != (here.State == "active"): // the node has the right code
	case s.Mode == "manual" || s.Mode == "kept":
		if _, err = w.Change(m, "", s.Code, "slots", "mode", slot, "generated", "--present-code"); err == nil {
			s.Mode = "generated"
			s.Closed = false
		}
	default:
		if _, err = w.Change(m, "", w.Code, "slots", "restore-code", slot, backup); err == nil && m.Shared(slot) {
			err = contribute(w, slot, "shared", m) // only then is it listed as shared
		}
	}
	if world.Refused(err) {
		return w.Broken(world.TokenLost, "%s lacks the code of %+v: %v", m.Name, here, err)
	}
	return err
}

// rollBackMajority returns all machines but one to the snapshot, where they continue. Then one side gives up its data.
func rollBackMajority(w *world.World, t world.Target) error {
	others := w.Others(t.M)
	if err := appendEntry(w, t.M); err != nil {
		return err
	}

	for _, m := range w.Members {
		if err := w.Stop(m, "kill"); err != nil {
			return err
		}
	}

	if err := restoreSnapshots(w, others...); err != nil {
		return err
	}
	if err := appendEntry(w, others[0]); err != nil {
		return err
	}
	if err := w.Start(t.M); err != nil {
		return err
	}

	for _, m := range w.Members {
		if err := awaitAlert(w, m, "data_differs"); err != nil {
			return err
		}
	}

	side := others
	if t.How == "rejoin" {
		side = []*world.Machine{t.M}
		forgetSince(w, w.Snapshot.Record)
	}

	w.WentBack = true
	w.Snapshot = nil // it may have entries that the cluster gives up
	for _, m := range side {
		if _, err := w.Typed(m, "", "cluster", "rejoin", "--yes"); err != nil {
			return w.Broken(remedyFails, "%v", err)
		}
	}
	return restart(w, "stop", side...)
}

// rollBackAll returns all machines to the snapshot. A later backup must reveal that.
func rollBackAll(w *world.World, t world.Target) error {
	if err := cmp.Or(appendEntry(w, t.M), backUp(w, t.M)); err != nil {
		return err
	}
	if err := strandLaterKeys(w, w.Snapshot.Record); err != nil {
		return err
	}
	if err := restoreSnapshots(w, w.Members...); err != nil {
		return err
	}
	rollBack(w, w.Snapshot.Record)
	w.Mark = world.AuditEntry{}
	w.Lists = nil
	w.Snapshot = nil
	w.WentBack = true
	return awaitAlert(w, t.M, "rolled_back")
}

// forgetSince records that the cluster has given up its later history. What was removed from tokens since then looks deleted.
func forgetSince(w *world.World, earlier *world.Record) {
	for _, k := range w.Keys {
		k.Deleted = k.Deleted || k.Ordered
	}
	rollBack(w, earlier)
	w.Mark = world.AuditEntry{}
	w.Lists = nil
}
