package explore

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/tools/explore/world"
)

// This file compares the protections of each key before the loss of the cluster with those after its restore.

var (
	nameChanged       = world.Kind{Name: "a restored key has an earlier name, and nothing says so"}
	guardWeakened     = world.Kind{Name: "a restored key is on a token that is guarded less, and nothing says so"}
	custodiansChanged = world.Kind{Name: "a restored key has lost its custodians"}
	sealLost          = world.Kind{Name: "a sealed key is extractable after a restore"}
	closedOpened      = world.Kind{Name: "a closed slot is active after a restore"}
	checklistStays    = world.Kind{Name: "the checklist of a restore cannot be finished"}
)

// A keyTarget is what a key had when the cluster was lost.
type keyTarget struct {
	*world.Key
	label, id  string // empty if the copies may differ
	sealed     bool   // on all its tokens
	mode       string // that of its weakest token
	custodians string // if that is shared
}

// recordTargets notes what each key has, and which slots people have closed on all nodes, or open only for ceremonies.
func recordTargets(w *world.World, d *disaster) error {
	var slots world.SlotList
	var declared offlineStatus
	custody, err := custody(w.First())
	if err := cmp.Or(err, w.First().GetAll(world.Query{Path: "/slots", Into: &slots}, world.Query{Path: "/status", Into: &declared})); err != nil {
		return err
	}

	for _, k := range w.Keys {
		holders := w.Holders(k)
		if !k.Usable() || len(holders) == 0 {
			continue
		}

		t := keyTarget{Key: k, sealed: k.Sealed, mode: world.WeakestMode(holders, k.Slot)}
		for _, m := range holders {
			t.sealed = t.sealed && m.Seats[k.Slot].Seen[k.Fingerprint].Sealed
		}

		if !k.Unsure && !slices.ContainsFunc(holders, func(m *world.Machine) bool { return m.Seats[k.Slot].Seen[k.Fingerprint].Entry != k.Entry }) {
			t.label = k.Label
			t.id = k.ID
		}
		if t.mode == "shared" {
			t.custodians = custody[k.Slot]
		}
		d.targets = append(d.targets, t)
	}

	for _, s := range slots.Slots {
		closed := len(s.Seats) > 0
		for _, seat := range s.Seats {
			closed = closed && (seat.ClosedBy != "" || (declared.Ceremony != nil && seat.Mode != "generated" && !seat.Kept))
		}
		if closed {
			d.closed = append(d.closed, s.Label)
		}
	}
	return nil
}

// custody describes the custodians of each slot that has some.
func custody(m *world.Machine) (map[string]string, error) {
	var list []struct {
		Slot      string
		Threshold int
		Holders   []string
	}
	err := m.Get("/custody", &list)

	described := map[string]string{}
	for _, c := range list {
		if len(c.Holders) > 0 { // the list has each token, and only some of a slot's may be shared
			described[c.Slot] = fmt.Sprintf("%d of %v", c.Threshold, c.Holders)
		}
	}
	return described, err
}

type restoreChecklist struct {
	Finished time.Time
	Items    []struct {
		Name string
		Left []task
	}
}

// automaticNeeds are those of the tasks that the nodes do without a person.
var automaticNeeds = []string{"wait", "back-up", "deactivate-slot"}

func (t task) needsPerson() bool { return !slices.Contains(automaticNeeds, t.Need) }

// names reports whether a task for a person is about a key, or about its whole slot. Those about revocation lists and clients follow any
// restore, and name no difference.
func (l restoreChecklist) names(k *world.Key) bool {
	concerns := func(t task) bool {
		return t.needsPerson() && (k.NamedIn(t.Name, t.Fingerprint, t.Text) || (t.Slot == k.Slot && t.Fingerprint == ""))
	}

	for _, item := range l.Items {
		if item.Name != "crls" && item.Name != "clients" && slices.ContainsFunc(item.Left, concerns) {
			return true
		}
	}
	return false
}

// excuseWaitingKeys marks the keys that rightly wait: only stricter tokens had them, and the checklist names them.
func excuseWaitingKeys(w *world.World, d *disaster) error {
	var list restoreChecklist
	if err := d.m.Get("/backups/checklist", &list); err != nil {
		return err
	}

	targets := slices.Clone(d.targets)
	for _, k := range w.Keys {
		if k.Expected() && k.Vanished && d.m.Seats[k.Slot] != nil {
			targets = append(targets, keyTarget{Key: k, mode: k.LastMode})
		}
	}

	for _, t := range targets {
		here, err := d.m.Here(t.Slot)
		if err != nil {
			return err
		}
		t.Waits = world.Weaker(here.Mode, t.mode) && list.names(t.Key)
	}
	return nil
}

// checkTargets: a restored key has its last names and its custodians, and its token is guarded as well as one that had it. Other names or a
// weaker token are right only if the plan or the checklist names the key.
func checkTargets(w *world.World, d *disaster) error {
	var list restoreChecklist
	tokens, err := d.m.ReadTokens()
	custody, other := custody(d.m)
	if err := cmp.Or(err, other, d.m.Get("/backups/checklist", &list)); err != nil {
		return err
	}

	var gaps []string
	for _, s := range d.plan.Slots {
		gaps = append(gaps, s.Gaps...)
	}

	for _, t := range d.targets {
		here, err := d.m.Here(t.Slot)
		h, back := tokens[t.Slot][t.Fingerprint]
		named := t.NamedIn(d.plan.Warnings...) || list.names(t.Key)
		switch {
		case err != nil:
			return err
		case !back: // checkRestored decides which keys may be missing
		case !named && world.Weaker(here.Mode, t.mode) && t.mode != "kept": // nobody had to open a token with a kept code
			return w.Broken(guardWeakened, "%s was only on %s tokens, and is on a %s one", t.Key, t.mode, here.Mode)
		case t.custodians != "" && custody[t.Slot] != t.custodians:
			return w.Broken(custodiansChanged, "%s needed %s, and its slot has %q", t.Key, t.custodians, custody[t.Slot])
		case !named && t.label != "" && (h.Label != t.label || h.ID != t.id) && !t.NamedIn(gaps...):
			return w.Broken(nameChanged, "%s has %s", t.Key, h.Entry)
		}
	}
	return nil
}

// reopen activates the slots that the restore has closed again, so that the explorer can go on with them.
func reopen(w *world.World, d *disaster) error {
	for slot, s := range d.m.Seats {
		here, err := d.m.Here(slot)
		if err != nil {
			return err
		}
		if here.ClosedBy == "" {
			continue
		}

		d.closed = slices.DeleteFunc(d.closed, func(label string) bool { return label == slot })
		s.Mode = here.Mode
		if err := openSlot(w, world.Target{Step: world.Step{Slot: slot}, M: d.m}); err != nil {
			return err
		}
	}
	return nil
}

func (t keyTarget) isSealed() bool { return t.sealed }

// addSecondNode lets another node join if keys were sealed, because a slot seals only those that have a second copy. Where keys are not
// copied automatically, the new token would hold up the end of the restore instead.
func addSecondNode(w *world.World, d *disaster) error {
	byHand := slices.ContainsFunc(world.SlotNames, func(slot string) bool { return w.Slots[slot].Sync != "automatic" })
	if byHand || !slices.ContainsFunc(d.targets, keyTarget.isSealed) {
		return nil
	}
	return addNode(w, world.Target{Step: world.Step{Node: world.NodeNames[(d.choice+1)%len(world.NodeNames)]}})
}

// checkEnd: when the checklist is finished, sealed keys are sealed again, and closed slots are closed again.
func checkEnd(w *world.World, d *disaster) error {
	if len(d.closed) == 0 && !slices.ContainsFunc(d.targets, keyTarget.isSealed) {
		return nil
	}
	if err := backUpNightly(w, d.m); err != nil {
		return err
	}
	if err := w.Eventually(func() error { return dismissRest(w, d.m) }); err != nil {
		return err
	}

	return w.Eventually(func() error {
		if err := reopen(w, d); err != nil {
			return err
		}
		if len(d.closed) > 0 {
			return w.Broken(closedOpened, "slot %s", d.closed[0])
		}

		tokens, err := d.m.ReadTokens()
		for _, t := range d.targets {
			if h, back := tokens[t.Slot][t.Fingerprint]; back && t.sealed && !h.Sealed {
				return w.Broken(sealLost, "%s", t.Key)
			}
		}
		return err
	})
}

// dismissRest dismisses the items that wait for a person. It fails until the checklist is finished.
func dismissRest(w *world.World, m *world.Machine) error {
	var list restoreChecklist
	if err := m.Get("/backups/checklist", &list); err != nil || !list.Finished.IsZero() {
		return err
	}

	for _, item := range list.Items {
		if !slices.ContainsFunc(item.Left, task.needsPerson) {
			continue
		}
		if err := dismiss(w, m, dismissal{item: item.Name}); err != nil {
			return w.Broken(checklistStays, "%v", err)
		}
	}
	return w.Broken(checklistStays, "%+v", list.Items)
}
