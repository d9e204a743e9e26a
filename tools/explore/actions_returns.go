package explore

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/keyferry/keyferry/tools/explore/world"
)

// returnActions take tokens, whole slots and nodes away, and bring them back.
func returnActions() []action {
	return []action{
		{name: "fail-token", weight: 2, takes: aSeat, run: switchToken,
			when: func(w *world.World, t world.Target) bool { // a node looks for no other token at its start
				return t.M.Open(t.Slot) && t.M.Seats[t.Slot].Mode == "generated"
			}},
		{name: "repair-token", weight: 4, takes: aSeat, when: func(_ *world.World, t world.Target) bool { return t.M.Failed(t.Slot) }, run: switchToken},
		{name: "confine-slot", weight: 1, takes: aSeat, run: confineSlot,
			when: func(w *world.World, t world.Target) bool {
				return w.AllRunning() && t.M.Open(t.Slot) && len(w.Seated(t.Slot)) > 1
			}},
		{name: "forget-slot", weight: 1, takes: aSeat, ops: "ForgetSlot", run: forgetSlot,
			when: func(w *world.World, t world.Target) bool { return len(w.Seated(t.Slot)) == 0 && !w.InDomain(t.Slot) }},
		{name: "return-node", weight: 8, takes: anyNode, ops: "LeaveCluster AdmitToken", run: returnNode,
			when: func(w *world.World, t world.Target) bool {
				return t.M == nil && w.Left[t.Node] != nil && w.AllRunning() && w.Find(func(k *world.Key) bool { return w.Twin(k) != nil }) == nil
			}},
		{name: "give-way", weight: 2, takes: aNode, when: maySplit, run: giveWay},
	}
}

// findToken returns the directory of the SoftHSM token with a label, or nothing.
func findToken(dir, label string) string {
	files, _ := filepath.Glob(dir + "/*/token.object") // the pattern is valid
	for _, file := range files {
		if content, _ := os.ReadFile(file); bytes.Contains(content, fmt.Appendf(nil, "%-32s", label)) {
			return filepath.Dir(file)
		}
	}
	return ""
}

// moveToken moves a token between two directories in dir. SoftHSM shows only those in "tokens".
func moveToken(dir, from, to, label string) error {
	token := findToken(filepath.Join(dir, from), label)
	return errors.Join(os.MkdirAll(filepath.Join(dir, to), 0o700), os.Rename(token, filepath.Join(dir, to, filepath.Base(token))))
}

// switchToken takes a token out of its HSM, or puts it back, while the machine is off.
func switchToken(w *world.World, t world.Target) error {
	s := t.M.Seats[t.Slot]
	from := "tokens"
	to := "failed"
	if s.Failed {
		from, to = to, from
	}
	if err := w.Stop(t.M, "stop"); err != nil {
		return err
	}

	w.Note("%s: the token of slot %s moves to the directory %q", t.Node, t.Slot, to)
	if err := moveToken(t.M.Dir, from, to, t.Slot); err != nil {
		return err
	}

	s.Failed = !s.Failed
	w.Faulted = true
	w.Snapshot = nil
	if err := w.Start(t.M); err != nil || !s.Failed {
		return err
	}
	return awaitAlert(w, t.M, "slot_broken")
}

// confineSlot removes a slot from all other nodes.
func confineSlot(w *world.World, t world.Target) error {
	for _, m := range w.Others(t.M) {
		if err := do(w, world.Step{Action: "remove-slot", Node: m.Name, Slot: t.Slot}); err != nil && !errors.Is(err, errSkipped) {
			return err
		}
	}
	return nil
}

func forgetSlot(w *world.World, t world.Target) error {
	_, err := w.Change(t.M, "", "", "slots", "forget", t.Slot, "--yes")
	if err == nil {
		w.Weaken(t.Slot, "")
		w.LockedOut = w.LockedOut || hasCustodians(w, t) // their roles for it have ended
	}
	return err
}

// returnNode lets a machine that was removed or left behind join again, with its tokens.
func returnNode(w *world.World, t world.Target) error {
	m := w.Left[t.Node]
	delete(w.Left, t.Node)
	defer func() {
		if w.Member(t.Node) == nil {
			m.Kill()
		}
	}()

	if err := w.Start(m); err != nil {
		return err
	}

	w.Note("%s$ keyferry cluster leave", m.Name)
	if err := w.Eventually(func() error {
		_, err := w.Accepting([]string{"cluster", "leave"}, func(args []string) (string, error) { return w.Run(m, "", args...) })
		return err
	}); err != nil {
		return err // it may know the address of no member
	}
	if err := restart(w, "stop", m); err != nil {
		return err
	}
	return joinAgain(w, m)
}

// joinAgain lets a running machine join that has left its cluster, and checks that its tokens come back.
func joinAgain(w *world.World, m *world.Machine) error {
	i, err := invite(w, m.Name)
	if err != nil {
		return err
	}

	w.Snapshot = nil
	w.Lists = nil
	w.CameBack = true
	if err := enter(w, m, i); err != nil {
		return err
	}

	m.Unread = map[string]bool{}
	for _, slot := range slices.Sorted(maps.Keys(m.Seats)) {
		m.Unread[slot] = true
		if err := w.Eventually(func() error { return checkSeated(w, m, slot) }); err != nil {
			return err
		}
		if err := tokenReturned(w, m, slot); err != nil {
			return err
		}
	}

	return nil
}

// checkSeated checks that the cluster lists a token, and that it is active unless people have to open it.
func checkSeated(w *world.World, m *world.Machine, slot string) error {
	var l world.SlotList
	if err := m.Get("/slots", &l); err != nil {
		return err
	}
	if !slices.ContainsFunc(l.Slots, func(s world.ListedSlot) bool {
		seat, listed := s.Seats[m.Name]
		return s.Label == slot && listed && m.Open(slot) == (seat.State == "active")
	}) {
		return w.Broken(world.TokenLost, "slot %s does not come back with %s: %+v", slot, m.Name, l.Here)
	}
	return nil
}

// tokenReturned lets a token take part again, and records that its keys are back.
func tokenReturned(w *world.World, m *world.Machine, slot string) error {
	if err := admit(w, m, slot); err != nil {
		return err
	}

	w.Doubt(w.Keys...)
	w.ForgetSubjects()
	if !m.Open(slot) { // learn does the rest when it opens
		return nil
	}

	returned, err := w.Read(m, slot)
	for _, k := range w.Keys {
		if k.Slot == slot && k.End == world.ByPolicy && returned.Has(k) { // it counts as created again, which ends a followed deletion
			k.Revive()
		}
	}
	return err
}

// admit does what a token needs after it has come into a slot.
func admit(w *world.World, m *world.Machine, slot string) error {
	here, err := m.Here(slot)
	switch {
	case here.Custodians:
		err = contribute(w, slot, "shared", m)
	case here.Waits:
		_, err = w.Change(m, "", "", "slots", "admit", slot, m.Name)
	}
	if err == nil && w.Emptied[slot] {
		err = deliverCodes(w, m)
	}
	if world.Refused(err) {
		return w.Broken(remedyFails, "%v", err)
	} else if err != nil {
		return err
	}
	return joinDomain(w, m, slot)
}
