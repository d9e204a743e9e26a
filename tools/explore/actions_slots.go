package explore

import (
	"os"
	"slices"
	"strings"
)

var slotActions = []action{
	{name: "close-slot", weight: 5, takes: aSeat, ops: "DeactivateSlot", when: closable,
		run: func(w *world, t target) error { return w.closeSlot(t.m, t.slot) }},
	{name: "close-slot-everywhere", weight: 4, takes: aSlot, hows: []string{"backup", "at-once"}, ops: "DeactivateSlot", run: (*world).closeEverywhere,
		when: func(w *world, t target) bool {
			return slices.ContainsFunc(w.members, func(m *machine) bool { return closable(w, target{step: t.step, m: m}) })
		}},
	{name: "open-slot", weight: 8, takes: aSeat, ops: "ActivateSlot", run: (*world).openSlot,
		when: func(_ *world, t target) bool { return t.m.seats[t.slot] != nil && !t.m.open(t.slot) }},
	{name: "test-slot", weight: 2, takes: aSeat, ops: "TestSlot", when: func(_ *world, t target) bool { return t.m.open(t.slot) },
		run: func(w *world, t target) error {
			_, err := w.run(t.m, "", "slots", "test", t.slot)
			return err
		}},
	{name: "change-mode", weight: 3, takes: aSeat, hows: []string{"manual", "kept", "generated"}, ops: "SetMode", run: (*world).changeMode,
		when: func(_ *world, t target) bool {
			return t.m.open(t.slot) && !t.m.shared(t.slot) && t.m.seats[t.slot].mode != t.how && (t.how != "kept" || t.m.seats[t.slot].mode == "manual")
		}},
	{name: "change-code", weight: 2, takes: aSeat, ops: "ChangeCode RotateCode", run: (*world).changeCode,
		when: func(_ *world, t target) bool {
			return t.m.open(t.slot) && t.m.seats[t.slot].mode != "kept" && !t.m.shared(t.slot)
		}},
	{name: "set-sync", weight: 3, takes: aSeat, hows: []string{"automatic", "automatic", "approval", "manual"}, ops: "SetSyncPolicy", run: (*world).setSync,
		when: func(w *world, t target) bool { return w.slots[t.slot].sync != t.how }},
	{name: "set-deletions", weight: 3, takes: aSeat, hows: []string{"5s", "stay"}, ops: "SetSyncPolicy", run: (*world).setDeletions,
		when: func(w *world, t target) bool {
			return w.slots[t.slot].sync != "manual" && w.slots[t.slot].follows == (t.how == "stay")
		}},
	{name: "set-uses", weight: 2, takes: aSeat, hows: []string{"new-ca", "all"}, ops: "SetSlotUses", run: (*world).setUses,
		when: func(w *world, t target) bool { return w.slots[t.slot].limited == (t.how == "all") }},
	{name: "set-accounts", weight: 2, takes: aSeat, hows: []string{"anna", "all"}, run: (*world).setAccounts,
		when: func(w *world, t target) bool { return w.slots[t.slot].selected == (t.how == "all") }},
	{name: "seal-slot", weight: 1, takes: aSeat, hows: []string{"backup", "backup", "at-once"}, run: (*world).sealSlot,
		when: func(w *world, t target) bool { return !w.slots[t.slot].seals }},
	{name: "remove-slot", weight: 2, takes: aSeat, ops: "RemoveSlot", run: (*world).removeSlot,
		when: func(w *world, t target) bool { return t.m.seats[t.slot] != nil && len(w.seatedSlots()) > 1 }},
	{name: "add-slot", weight: 8, takes: aSeat, hows: []string{"", "new"}, ops: "CreateSlot", run: (*world).addSlot,
		when: func(_ *world, t target) bool { return t.m.seats[t.slot] == nil }},
}

func closable(_ *world, t target) bool {
	return t.m.open(t.slot) && (t.m.seats[t.slot].mode == "manual" || t.m.shared(t.slot))
}

// createSlot creates a new token. People have the code of the first slot, and the node has that of the second, unless a policy
// allows only manual mode.
func (w *world) createSlot(m *machine, slot string) error {
	err := w.createInMode(m, slot, slot != slotNames[0])
	if refused(err) && strings.Contains(err.Error(), "in manual mode, then request") {
		err = w.createInMode(m, slot, false)
	}
	if err != nil {
		return err
	}

	m.seats[slot] = &seat{code: slotCode}
	return w.admit(m, slot)
}

func (w *world) createInMode(m *machine, slot string, generated bool) error {
	input := slotCode
	flags := []string{"--mode", "manual"}
	if generated {
		input = ""
		flags = []string{"--mode", "generated", "--open-alone"}
	}

	if w.inDomain(slot) {
		flags = append(flags, "--domain")
		if w.program.presets { // histories put keys of all kinds there
			flags = append(flags, "--for", "online-ca", "--allow", "new-ca,new-ocsp,new-other,ca,ocsp,other")
		}
	}

	_, err := w.change(m, "slot.create", input, append([]string{"slots", "create", slot}, flags...)...)
	return err
}

func (w *world) closeSlot(m *machine, slot string, flags ...string) error {
	_, err := w.change(m, "slot.deactivate", "", append([]string{"slots", "deactivate", slot}, flags...)...)
	if err == nil {
		m.seats[slot].closed = true
		w.closed[slot] = true
	}
	return err
}

func (w *world) closeEverywhere(t target) error {
	flag := "--backup=false"
	if t.how == "backup" {
		flag = "--backup"
	}
	for _, member := range w.members {
		t.m = member
		if closable(w, t) {
			if err := w.closeSlot(t.m, t.slot, flag); err != nil {
				return err
			}
		}
	}
	return nil
}

func (w *world) openSlot(t target) error {
	s := t.m.seats[t.slot]
	if t.m.shared(t.slot) {
		if err := w.contribute(t.slot, "shared", t.m); err != nil {
			return err
		}
	} else if _, err := w.change(t.m, "slot.activate", s.code, "slots", "activate", t.slot); err != nil {
		return err
	}
	s.closed = false
	return w.joinDomain(t.m, t.slot)
}

func (w *world) changeMode(t target) error {
	s := t.m.seats[t.slot]
	input := s.code
	if s.mode == "generated" {
		input = slotCode
	}
	_, err := w.change(t.m, "slot.set-mode", input, "slots", "mode", t.slot, t.how)
	if err == nil {
		s.mode = t.how
	}
	return err
}

func (w *world) changeCode(t target) (err error) {
	switch s := t.m.seats[t.slot]; {
	case s.mode == "generated":
		_, err = w.change(t.m, "slot.rotate", "", "slots", "rotate-code", t.slot)
	case s.code == slotCode:
		_, err = w.change(t.m, "slot.change-code", slotCode+"\n"+otherCode, "slots", "change-code", t.slot)
	default:
		_, err = w.change(t.m, "slot.change-code", s.code+"\n"+slotCode, "slots", "change-code", t.slot)
	}
	return err
}

// setSlot runs a command that changes the settings of a slot to s.
func (w *world) setSlot(t target, s slotSettings, act, command string, flags ...string) error {
	was := w.slots[t.slot]
	if _, err := w.change(t.m, act, "", append([]string{"slots", command, t.slot}, flags...)...); err != nil {
		return err
	}
	w.slots[t.slot] = s
	for protection, ends := range map[string]bool{
		"isolation": was.isolated && !s.isolated, "accounts": was.selected && !s.selected, "purposes": was.limited && !s.limited,
	} {
		if ends {
			w.weaken(t.slot, protection)
		}
	}
	return nil
}

func (w *world) setAccounts(t target) error {
	s := w.slots[t.slot]
	s.selected = t.how != "all"
	w.lists = nil
	return w.setSlot(t, s, "slot.partition", "purposes", "--accounts", t.how)
}

func (w *world) sealSlot(t target) error {
	s := w.slots[t.slot]
	flags := []string{"--non-extractable"}
	s.seals = true
	if t.how == "backup" {
		flags = append(flags, "--backup-first")
	}
	if err := w.setSlot(t, s, "slot.sync", "sync", flags...); err != nil {
		return err
	}

	log := w.reviews
	log.sealOrders[t.slot] = log.sealOrders[t.slot] || log.recent.orderSealing()
	log.unsavedOK[t.slot] = log.unsavedOK[t.slot] || t.how != "backup"
	return nil
}

func (w *world) setSync(t target) error {
	s := w.slots[t.slot]
	flags := []string{"--sync", t.how}
	if s.sync = t.how; s.follows && s.sync == "manual" {
		s.follows = false
		flags = append(flags, "--deletions", "stay")
	}
	return w.setSlot(t, s, "slot.sync", "sync", flags...)
}

func (w *world) setDeletions(t target) error {
	s := w.slots[t.slot]
	s.follows = t.how != "stay"
	w.alarmed = w.alarmed || w.find(func(k *key) bool { return k.deleted }) != nil // a closed token may turn out to have lost most of its keys
	return w.setSlot(t, s, "slot.sync", "sync", "--deletions", t.how)
}

func (w *world) setUses(t target) error {
	s := w.slots[t.slot]
	uses := t.how
	if s.limited = t.how != "all"; !s.limited {
		uses = strings.Join(allUses, ",")
	}
	if w.find(func(k *key) bool { return k.kind == master && k.slot == t.slot }) != nil {
		uses += ",escrow"
	}
	w.lists = nil // the slot's clients get back what they were granted, under the policy for this act
	return w.setSlot(t, s, "slot.partition", "purposes", "--allow", uses)
}

func (w *world) removeSlot(t target) error {
	w.doubt(w.keys...)
	if _, err := w.change(t.m, "seat.remove", "", "slots", "remove", t.slot, "--yes"); err != nil {
		return err
	}

	for _, k := range w.keys {
		if k.slot == t.slot && k.expected() && w.listedOnlyOn(t.m, k) {
			k.end = byPerson
		}
	}

	s := t.m.seats[t.slot]
	delete(t.m.seats, t.slot)
	w.faulted = true // --yes accepts whatever is lost
	if s.failed {
		return os.RemoveAll(findToken(t.m.path("failed"), t.slot))
	}
	t.m.removed[t.slot] = s
	return nil
}

// addSlot takes back the token that has left the slot, or creates one.
func (w *world) addSlot(t target) error {
	s := t.m.removed[t.slot]
	if s != nil && (t.how == "new" || s.mode == "shared") { // nobody can open a shared token that has left
		if err := w.deleteToken(t.m, t.slot); err != nil {
			return err
		}
		s = nil
	}

	if s == nil {
		return w.createSlot(t.m, t.slot)
	}

	input := ""
	args := []string{"slots", "create", t.slot, "--send-keys"}
	if s.mode != "generated" {
		input = s.code
		args = append(args, "--serial", s.serial)
	}
	if _, err := w.change(t.m, "slot.create", input, args...); err != nil {
		return err
	}
	if s.mode == "kept" {
		s.mode = "manual"
	}

	s.closed, t.m.seats[t.slot] = false, s
	delete(t.m.removed, t.slot)
	return w.tokenReturned(t.m, t.slot)
}

// deleteToken frees the label of a token that has left its slot. SoftHSM notices that only at a start.
func (w *world) deleteToken(m *machine, slot string) error {
	m.kill()
	w.note("%s$ softhsm2-util --delete-token --token %s", m.name, slot)
	if err := os.RemoveAll(findToken(m.path("tokens"), slot)); err != nil {
		return err
	}
	delete(m.removed, slot)
	if err := w.start(m); err != nil {
		return err
	}
	return w.awaitMember(m)
}
