package explore

import (
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/tools/explore/world"
)

// A history that begins with the step "with-defaults" has one node after "keyferry init", and nothing else. Its actions are those of a
// person who gives no option for safety, and does not wait for the cluster to settle. Only promise 27 is checked.
const withDefaults = "with-defaults"

func defaultActions() []action {
	return []action{
		{name: withDefaults, when: func(w *world.World, _ world.Target) bool { return w.Defaults }, run: func(*world.World, world.Target) error { return nil }},
		{name: "plain-code", weight: 6, takes: aNode, when: func(w *world.World, _ world.Target) bool { return w.Code == "" },
			run: func(w *world.World, t world.Target) error { return createRecoveryCode(w, t.M) }},
		{name: "plain-join", weight: 8, takes: anyNode, run: joinPlainly,
			when: func(w *world.World, t world.Target) bool { return t.M == nil && w.Owner != nil && w.AllRunning() }},
		{name: "plain-slot", weight: 8, takes: aSeat, hows: []string{"", "root-ca", "online-ca", "servers"}, run: createSlotPlainly,
			when: func(w *world.World, t world.Target) bool { return !hasSlot(w, t) }},
		{name: "plain-add-slots", weight: 4, takes: aNode, when: func(w *world.World, _ world.Target) bool { return len(w.Slots) > 0 },
			run: func(w *world.World, t world.Target) error { return typePlainly(w, t.M, "slots", "create", "--all") }},
		{name: "plain-key", weight: 10, takes: aSeat | aNumber, when: hasSlot, run: createKeyPlainly},
		{name: "plain-wait", weight: 16, takes: seatOfKey, when: func(_ *world.World, t world.Target) bool { return !t.K.Confirmed }, run: waitPlainly},
		{name: "plain-close", weight: 2, takes: aSeat, when: hasSlot, run: onSlotPlainly("deactivate")},
		{name: "plain-open", weight: 3, takes: aSeat, when: hasSlot, run: onSlotPlainly("activate")},
		{name: "plain-seal", weight: 1, takes: aSeat, when: hasSlot, run: onSlotPlainly("sync", "--non-extractable")},
		{name: "plain-domain", weight: 2, takes: aSeat, when: hasSlot, run: addDomainPlainly},
		{name: "plain-remove-slot", weight: 2, takes: aSeat, when: hasSlot, run: removeSlotPlainly},
		{name: "plain-stop", weight: 2, takes: aNode, when: func(w *world.World, _ world.Target) bool { return len(w.Running()) == 3 },
			run: func(w *world.World, t world.Target) error { return w.Stop(t.M, "kill") }},
		{name: "plain-start", weight: 4, takes: anyNode, when: func(_ *world.World, t world.Target) bool { return t.M != nil && !t.M.Running() },
			run: func(w *world.World, t world.Target) error { return startMember(w, t.M) }},
		{name: loseMachine, weight: 6, takes: anyNode, run: loseOneMachine,
			when: func(w *world.World, t world.Target) bool { return t.M != nil && len(confirmedKeys(w)) > 0 }},
	}
}

// setUpDefaults creates a cluster of one node, whose configuration has no destination for backups.
func setUpDefaults(w *world.World) error {
	w.WithoutNAS = true
	first, err := w.NewMachine(world.NodeNames[0])
	if err != nil {
		return err
	}

	w.Members = []*world.Machine{first}
	w.Owner = first
	return typePlainly(w, first, "init")
}

// typePlainly runs a command, and answers each question for an authentication code.
func typePlainly(w *world.World, m *world.Machine, args ...string) error {
	_, err := w.Typed(m, world.SlotCode+"\n"+world.SlotCode, args...)
	return err
}

func onSlotPlainly(verb string, flags ...string) func(*world.World, world.Target) error {
	return func(w *world.World, t world.Target) error {
		return typePlainly(w, t.M, slices.Concat([]string{"slots", verb, t.Slot}, flags)...)
	}
}

func hasSlot(w *world.World, t world.Target) bool {
	_, has := w.Slots[t.Slot]
	return has
}

func joinPlainly(w *world.World, t world.Target) error {
	i, err := invite(w, t.Node)
	if err != nil {
		return err
	}

	m, err := w.NewMachine(t.Node)
	if err != nil {
		return err
	}
	return enter(w, m, i)
}

func startMember(w *world.World, m *world.Machine) error {
	if err := w.Start(m); err != nil {
		return err
	}
	return awaitMember(w, m)
}

func createSlotPlainly(w *world.World, t world.Target) error {
	args := []string{"slots", "create", t.Slot}
	if t.How != "" {
		args = append(args, "--for", t.How)
	}
	if err := typePlainly(w, t.M, args...); err != nil {
		return err
	}

	w.Slots[t.Slot] = world.SlotSettings{}
	return nil
}

func createKeyPlainly(w *world.World, t world.Target) error {
	label := fmt.Sprint("key", t.Fresh)
	var created struct{ Fingerprint string }
	if err := w.ChangeInto(&created, t.M, "", "", "keys", "create", t.Slot, label); err != nil {
		return err
	}

	w.Keys = append(w.Keys, &world.Key{Number: t.Fresh, Slot: t.Slot, Fingerprint: created.Fingerprint, Entry: world.Entry{Label: label}})
	return nil
}

// addDomainPlainly gives an existing slot a key domain, for which the recovery code opens the SO PINs of its tokens.
func addDomainPlainly(w *world.World, t world.Target) error {
	_, err := w.Typed(t.M, w.Code, "domains", "create", t.Slot, "--yes")
	return err
}

// waitPlainly has a time limit, which only shortens a refusal.
func waitPlainly(w *world.World, t world.Target) error {
	if err := typePlainly(w, t.M, "wait", t.Slot, t.K.Label, "--timeout", "20s"); err != nil {
		return err
	}

	t.K.Confirmed = true
	return nil
}

// removeSlotPlainly accepts no loss. The person has given up a copy on purpose, and has to wait for the keys again.
func removeSlotPlainly(w *world.World, t world.Target) error {
	if err := typePlainly(w, t.M, "slots", "remove", t.Slot, "--yes"); err != nil {
		return err
	}

	for _, k := range w.Keys {
		k.Confirmed = k.Confirmed && k.Slot != t.Slot
	}
	return nil
}
