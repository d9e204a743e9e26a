package explore

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
)

// returnActions take tokens, whole slots and nodes away, and bring them back.
func returnActions() []action {
	return []action{
		{name: "fail-token", weight: 2, takes: aSeat, run: (*world).switchToken,
			when: func(w *world, t target) bool { // a node looks for no other token at its start
				return repairs(w, t) && t.m.open(t.slot) && t.m.seats[t.slot].mode == "generated"
			}},
		{name: "repair-token", weight: 4, takes: aSeat, when: func(_ *world, t target) bool { return t.m.failed(t.slot) }, run: (*world).switchToken},
		{name: "confine-slot", weight: 1, takes: aSeat, run: (*world).confineSlot,
			when: func(w *world, t target) bool { return w.allRunning() && t.m.open(t.slot) && len(w.seated(t.slot)) > 1 }},
		{name: "forget-slot", weight: 1, takes: aSeat, ops: "ForgetSlot", run: (*world).forgetSlot,
			when: func(w *world, t target) bool { return len(w.seated(t.slot)) == 0 && !w.inDomain(t.slot) }},
		{name: "return-node", weight: 8, takes: anyNode, ops: "LeaveCluster AdmitToken", run: (*world).returnNode,
			when: func(w *world, t target) bool {
				return repairs(w, t) && t.m == nil && w.left[t.node] != nil && w.allRunning() && w.find(func(k *key) bool { return w.twin(k) != nil }) == nil
			}},
		{name: "give-way", weight: 2, takes: aNode, when: maySplit, run: (*world).giveWay},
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
func (w *world) switchToken(t target) error {
	s := t.m.seats[t.slot]
	from := "tokens"
	to := "failed"
	if s.failed {
		from, to = to, from
	}
	if err := w.stop(t.m, "stop"); err != nil {
		return err
	}

	w.note("%s: the token of slot %s moves to the directory %q", t.node, t.slot, to)
	if err := moveToken(t.m.dir, from, to, t.slot); err != nil {
		return err
	}

	s.failed = !s.failed
	w.faulted = true
	w.snapshot = nil
	if err := w.start(t.m); err != nil || !s.failed {
		return err
	}
	return w.awaitAlert(t.m, "slot_broken")
}

// seated returns the members that have a token in a slot.
func (w *world) seated(slot string) []*machine {
	return slices.DeleteFunc(slices.Clone(w.members), func(m *machine) bool { return m.seats[slot] == nil })
}

func (w *world) seatedSlots() []string {
	return slices.DeleteFunc(slices.Clone(slotNames), func(slot string) bool { return len(w.seated(slot)) == 0 })
}

// confineSlot removes a slot from all other nodes.
func (w *world) confineSlot(t target) error {
	for _, m := range w.others(t.m) {
		if err := w.do(step{action: "remove-slot", node: m.name, slot: t.slot}); err != nil && !errors.Is(err, errSkipped) {
			return err
		}
	}
	return nil
}

func (w *world) forgetSlot(t target) error {
	_, err := w.change(t.m, "", "", "slots", "forget", t.slot, "--yes")
	if err == nil {
		w.weaken(t.slot, "")
		w.lockedOut = w.lockedOut || hasCustodians(w, t) // their roles for it have ended
	}
	return err
}

// learnEmptied updates the record for each slot that has been without tokens. Releases differ in which settings such a slot keeps, so the
// record takes them from Keyferry. checkProtections still requires that the slot's keys keep their protections.
func (w *world) learnEmptied(v *view) {
	for _, slot := range slotNames {
		if w.emptied[slot] = w.emptied[slot] || len(w.seated(slot)) == 0; !w.emptied[slot] {
			continue
		}

		delete(w.slots, slot)
		for _, a := range v.people { // the roles for a label end when its slot is not remembered
			p := w.people[a.Name]
			if len(a.Roles) == 0 && len(w.seated(slot)) == 0 && slices.Contains(slices.Concat(team, custodians), a.Name) {
				p.role = ""
				w.people[a.Name] = p
			}
		}

		all := len(w.policies)
		maps.DeleteFunc(w.policies, func(p policy, _ bool) bool { return p.Slot == slot })
		w.policyLasts = w.policyLasts || len(w.policies) < all
		maps.DeleteFunc(w.clients, func(name string, c client) bool {
			return c.slot == slot && !slices.ContainsFunc(v.clients, func(l listedClient) bool { return l.Name == name })
		})

		if s, listed := v.slot(w.first(), slot); listed {
			w.putSlot(s)
		}
	}
}

// returnNode lets a machine that was removed or left behind join again, with its tokens.
func (w *world) returnNode(t target) error {
	m := w.left[t.node]
	delete(w.left, t.node)
	defer func() {
		if w.member(t.node) == nil {
			m.kill()
		}
	}()

	if err := w.start(m); err != nil {
		return err
	}

	w.note("%s$ keyferry cluster leave", m.name)
	if err := w.eventually(func() error {
		_, err := w.accepting([]string{"cluster", "leave"}, func(args []string) (string, error) { return w.run(m, "", args...) })
		return err
	}); err != nil {
		return err // it may know the address of no member
	}
	if err := w.restart("stop", m); err != nil {
		return err
	}
	return w.joinAgain(m)
}

// joinAgain lets a running machine join that has left its cluster, and checks that its tokens come back.
func (w *world) joinAgain(m *machine) error {
	i, err := w.invite(m.name)
	if err != nil {
		return err
	}

	w.snapshot = nil
	w.lists = nil
	w.cameBack = true
	if err := w.enter(m, i); err != nil {
		return err
	}

	m.unread = map[string]bool{}
	for _, slot := range slices.Sorted(maps.Keys(m.seats)) {
		m.unread[slot] = true
		if err := w.eventually(func() error { return w.checkSeated(m, slot) }); err != nil {
			return err
		}
		if err := w.tokenReturned(m, slot); err != nil {
			return err
		}
	}

	return nil
}

// checkSeated checks that the cluster lists a token, and that it is active unless people have to open it.
func (w *world) checkSeated(m *machine, slot string) error {
	var l slotList
	if err := m.get("/slots", &l); err != nil {
		return err
	}
	if !slices.ContainsFunc(l.Slots, func(s listedSlot) bool {
		seat, listed := s.Seats[m.name]
		return s.Label == slot && listed && m.open(slot) == (seat.State == "active")
	}) {
		return w.broken(tokenLost, "slot %s does not come back with %s: %+v", slot, m.name, l.Here)
	}
	return nil
}

// tokenReturned lets a token take part again, and records that its keys are back.
func (w *world) tokenReturned(m *machine, slot string) error {
	if err := w.admit(m, slot); err != nil {
		return err
	}

	w.doubt(w.keys...)
	w.forgetSubjects()
	if !m.open(slot) { // learn does the rest when it opens
		return nil
	}

	returned, err := w.read(m, slot)
	for _, k := range w.keys {
		if k.slot == slot && k.end == byPolicy && returned.has(k) { // it counts as created again, which ends a followed deletion
			k.revive()
		}
	}
	return err
}

// admit does what a token needs after it has come into a slot.
func (w *world) admit(m *machine, slot string) error {
	here, err := m.here(slot)
	switch {
	case here.Custodians:
		err = w.contribute(slot, "shared", m)
	case here.Waits:
		_, err = w.change(m, "", "", "slots", "admit", slot, m.name)
	}
	if err == nil && w.emptied[slot] {
		err = w.deliverCodes(m)
	}
	if refused(err) {
		return w.broken(remedyFails, "%v", err)
	} else if err != nil {
		return err
	}
	return w.joinDomain(m, slot)
}
