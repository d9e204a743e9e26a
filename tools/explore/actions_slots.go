package explore

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/tools/explore/p11child"
	"github.com/keyferry/keyferry/tools/explore/world"
)

var slotActions = []action{
	{name: "close-slot", weight: 5, takes: aSeat, ops: "DeactivateSlot", when: closable,
		run: func(w *world.World, t world.Target) error { return closeSlot(w, t.M, t.Slot) }},
	{name: "close-slot-everywhere", weight: 4, takes: aSlot, hows: []string{"backup", "at-once"}, ops: "DeactivateSlot", run: closeEverywhere,
		when: func(w *world.World, t world.Target) bool {
			return slices.ContainsFunc(w.Members, func(m *world.Machine) bool { return closable(w, world.Target{Step: t.Step, M: m}) })
		}},
	{name: "open-slot", weight: 8, takes: aSeat, ops: "ActivateSlot", run: openSlot,
		when: func(_ *world.World, t world.Target) bool { return t.M.Seats[t.Slot] != nil && !t.M.Open(t.Slot) }},
	{name: "test-slot", weight: 2, takes: aSeat, hows: []string{"", "everywhere"}, ops: "TestSlot StartJob",
		when: func(_ *world.World, t world.Target) bool { return t.M.Open(t.Slot) },
		run: func(w *world.World, t world.Target) error {
			args := []string{"slots", "test", t.Slot}
			if t.How == "everywhere" {
				args = append(args, "--node", "all")
			}
			_, err := w.Run(t.M, "", args...)
			return err
		}},
	{name: "change-mode", weight: 3, takes: aSeat, hows: []string{"manual", "kept", "generated"}, ops: "SetMode", run: changeMode,
		when: func(_ *world.World, t world.Target) bool {
			return t.M.Open(t.Slot) && !t.M.Shared(t.Slot) && t.M.Seats[t.Slot].Mode != t.How && (t.How != "kept" || t.M.Seats[t.Slot].Mode == "manual")
		}},
	{name: "change-code", weight: 2, takes: aSeat, ops: "ChangeCode RotateCode", run: changeCode,
		when: func(_ *world.World, t world.Target) bool {
			return t.M.Open(t.Slot) && t.M.Seats[t.Slot].Mode != "kept" && !t.M.Shared(t.Slot)
		}},
	{name: "set-sync", weight: 3, takes: aSeat, hows: []string{"automatic", "automatic", "approval", "manual"}, ops: "SetSyncPolicy", run: setSync,
		when: func(w *world.World, t world.Target) bool { return w.Slots[t.Slot].Sync != t.How }},
	{name: "set-deletions", weight: 3, takes: aSeat, hows: []string{"5s", "stay"}, ops: "SetSyncPolicy", run: setDeletions,
		when: func(w *world.World, t world.Target) bool {
			return w.Slots[t.Slot].Sync != "manual" && w.Slots[t.Slot].Follows == (t.How == "stay")
		}},
	{name: "set-uses", weight: 2, takes: aSeat, hows: []string{"new-ca", "all"}, ops: "SetSlotUses", run: setUses,
		when: func(w *world.World, t world.Target) bool { return w.Slots[t.Slot].Limited == (t.How == "all") }},
	{name: "set-accounts", weight: 2, takes: aSeat, hows: []string{"anna", "all"}, run: setAccounts,
		when: func(w *world.World, t world.Target) bool { return w.Slots[t.Slot].Selected == (t.How == "all") }},
	{name: "seal-slot", weight: 1, takes: aSeat, hows: []string{"backup", "backup", "at-once"}, run: sealSlot,
		when: func(w *world.World, t world.Target) bool { return !w.Slots[t.Slot].Seals }},
	{name: "remove-slot", weight: 2, takes: aSeat, ops: "RemoveSlot", run: removeSlot,
		when: func(w *world.World, t world.Target) bool { return t.M.Seats[t.Slot] != nil && len(w.SeatedSlots()) > 1 }},
	{name: "add-slot", weight: 8, takes: aSeat, hows: []string{"", "new"}, ops: "CreateSlot", run: addSlot,
		when: func(_ *world.World, t world.Target) bool { return t.M.Seats[t.Slot] == nil }},
}

func closable(_ *world.World, t world.Target) bool {
	return t.M.Open(t.Slot) && (t.M.Seats[t.Slot].Mode == "manual" || t.M.Shared(t.Slot))
}

// createSlot creates a new token. People have the code of the first slot, and the node has that of the second, unless a policy
// allows only manual mode.
func createSlot(w *world.World, m *world.Machine, slot string) error {
	err := createInMode(w, m, slot, slot != world.SlotNames[0])
	if world.Refused(err) && strings.Contains(err.Error(), "in manual mode, then request") {
		err = createInMode(w, m, slot, false)
	}
	if err != nil {
		return err
	}

	m.Seats[slot] = &world.Seat{Code: world.SlotCode}
	return admit(w, m, slot)
}

func createInMode(w *world.World, m *world.Machine, slot string, generated bool) error {
	input := world.SlotCode
	flags := []string{"--mode", "manual"}
	if generated {
		input = ""
		flags = []string{"--mode", "generated", "--open-alone"}
	}

	if w.InDomain(slot) {
		// Histories put keys of all kinds there.
		flags = append(flags, "--domain", "--for", "online-ca", "--allow", "new-ca,new-ocsp,new-other,ca,ocsp,other")
	} else {
		flags = append(flags, "--domain=false")
	}

	_, err := w.Change(m, "slot.create", input, append([]string{"slots", "create", slot, "--node", m.Name}, flags...)...)
	return err
}

func closeSlot(w *world.World, m *world.Machine, slot string, flags ...string) error {
	_, err := w.Change(m, "slot.deactivate", "", append([]string{"slots", "deactivate", slot}, flags...)...)
	if err == nil {
		m.Seats[slot].Closed = true
		w.Closed[slot] = true
	}
	return err
}

func closeEverywhere(w *world.World, t world.Target) error {
	flag := fmt.Sprint("--backup=", t.How == "backup")
	for _, member := range w.Members {
		t.M = member
		if closable(w, t) {
			if err := closeSlot(w, t.M, t.Slot, flag); err != nil {
				return err
			}
		}
	}
	return nil
}

func openSlot(w *world.World, t world.Target) error {
	s := t.M.Seats[t.Slot]
	if t.M.Shared(t.Slot) {
		if err := contribute(w, t.Slot, "shared", t.M); err != nil {
			return err
		}
	} else if _, err := w.Change(t.M, "slot.activate", s.Code, "slots", "activate", t.Slot); err != nil {
		return err
	}
	s.Closed = false
	return joinDomain(w, t.M, t.Slot)
}

func changeMode(w *world.World, t world.Target) error {
	s := t.M.Seats[t.Slot]
	input := s.Code
	if s.Mode == "generated" {
		input = world.SlotCode
	}
	_, err := w.Change(t.M, "slot.set-mode", input, "slots", "mode", t.Slot, t.How, "--domain=false")
	if err == nil {
		s.Mode = t.How
	}
	return err
}

func changeCode(w *world.World, t world.Target) (err error) {
	switch s := t.M.Seats[t.Slot]; {
	case s.Mode == "generated":
		_, err = w.Change(t.M, "slot.rotate", "", "slots", "rotate-code", t.Slot)
	case s.Code == world.SlotCode:
		_, err = w.Change(t.M, "slot.change-code", world.SlotCode+"\n"+world.OtherCode, "slots", "change-code", t.Slot)
	default:
		_, err = w.Change(t.M, "slot.change-code", s.Code+"\n"+world.SlotCode, "slots", "change-code", t.Slot)
	}
	return err
}

// setSlot runs a command that changes the settings of a slot to s.
func setSlot(w *world.World, t world.Target, s world.SlotSettings, act, command string, flags ...string) error {
	was := w.Slots[t.Slot]
	if _, err := w.Change(t.M, act, "", append([]string{"slots", command, t.Slot}, flags...)...); err != nil {
		return err
	}
	w.Slots[t.Slot] = s
	for protection, ends := range map[string]bool{
		"isolation": was.Isolated && !s.Isolated, "accounts": was.Selected && !s.Selected, "purposes": was.Limited && !s.Limited,
	} {
		if ends {
			w.Weaken(t.Slot, protection)
		}
	}
	return nil
}

func setAccounts(w *world.World, t world.Target) error {
	s := w.Slots[t.Slot]
	s.Selected = t.How != "all"
	w.Lists = nil
	return setSlot(w, t, s, "slot.partition", "purposes", "--accounts", t.How)
}

func sealSlot(w *world.World, t world.Target) error {
	s := w.Slots[t.Slot]
	s.Seals = true
	if err := setSlot(w, t, s, "slot.sync", "sync", "--non-extractable", fmt.Sprint("--backup-first=", t.How == "backup")); err != nil {
		return err
	}

	log := w.Reviews
	log.SealOrders[t.Slot] = log.SealOrders[t.Slot] || log.Recent.OrderSealing()
	log.UnsavedOK[t.Slot] = log.UnsavedOK[t.Slot] || t.How != "backup"
	return nil
}

func setSync(w *world.World, t world.Target) error {
	s := w.Slots[t.Slot]
	flags := []string{"--sync", t.How}
	if s.Sync = t.How; s.Follows && s.Sync == "manual" {
		s.Follows = false
		flags = append(flags, "--deletions", "stay")
	}
	return setSlot(w, t, s, "slot.sync", "sync", flags...)
}

func setDeletions(w *world.World, t world.Target) error {
	s := w.Slots[t.Slot]
	s.Follows = t.How != "stay"
	w.Alarmed = w.Alarmed || w.Find(func(k *world.Key) bool { return k.Deleted }) != nil // a closed token may turn out to have lost most of its keys
	return setSlot(w, t, s, "slot.sync", "sync", "--deletions", t.How)
}

func setUses(w *world.World, t world.Target) error {
	s := w.Slots[t.Slot]
	uses := t.How + ",new-ocsp" // with CA keys alone, it would be a root CA's slot, which is closed and activated on all nodes
	if s.Limited = t.How != "all"; !s.Limited {
		uses = strings.Join(world.AllUses, ",")
	}
	if w.Find(func(k *world.Key) bool { return k.Kind == p11child.Master && k.Slot == t.Slot }) != nil {
		uses += ",escrow"
	}
	w.Lists = nil // the slot's clients get back what they were granted, under the policy for this act
	return setSlot(w, t, s, "slot.partition", "purposes", "--allow", uses)
}

func removeSlot(w *world.World, t world.Target) error {
	w.Doubt(w.Keys...)
	if _, err := w.Change(t.M, "seat.remove", "", "slots", "remove", t.Slot, "--yes"); err != nil {
		return err
	}

	for _, k := range w.Keys {
		if k.Slot == t.Slot && k.Expected() && w.ListedOnlyOn(t.M, k) {
			k.End = world.ByPerson
		}
	}

	s := t.M.Seats[t.Slot]
	delete(t.M.Seats, t.Slot)
	w.Faulted = true // the token keeps its keys, so a key that is in a backup needs no confirmation
	if s.Failed {
		return os.RemoveAll(findToken(t.M.Path("failed"), t.Slot))
	}
	t.M.Removed[t.Slot] = s
	return nil
}

// addSlot takes back the token that has left the slot, or creates one.
func addSlot(w *world.World, t world.Target) error {
	s := t.M.Removed[t.Slot]
	if s != nil && (t.How == "new" || s.Mode == "shared") { // nobody can open a shared token that has left
		if err := deleteToken(w, t.M, t.Slot); err != nil {
			return err
		}
		s = nil
	}

	if s == nil {
		return createSlot(w, t.M, t.Slot)
	}

	input := ""
	args := []string{"slots", "create", t.Slot, "--node", t.M.Name, "--send-keys"}
	if s.Mode != "generated" {
		input = s.Code
		args = append(args, "--serial", s.Serial)
	}
	if _, err := w.Change(t.M, "slot.create", input, args...); err != nil {
		return err
	}
	if s.Mode == "kept" {
		s.Mode = "manual"
	}

	s.Closed, t.M.Seats[t.Slot] = false, s
	delete(t.M.Removed, t.Slot)
	return tokenReturned(w, t.M, t.Slot)
}

// deleteToken frees the label of a token that has left its slot. SoftHSM notices that only at a start.
func deleteToken(w *world.World, m *world.Machine, slot string) error {
	m.Kill()
	w.Note("%s$ softhsm2-util --delete-token --token %s", m.Name, slot)
	if err := os.RemoveAll(findToken(m.Path("tokens"), slot)); err != nil {
		return err
	}
	delete(m.Removed, slot)
	if err := w.Start(m); err != nil {
		return err
	}
	return awaitMember(w, m)
}
