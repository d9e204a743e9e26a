package explore

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// This file compares the protections of each key before the loss of the cluster with those after its restore.

var (
	nameChanged       = kind{"a restored key has an earlier name, and nothing says so", false}
	guardWeakened     = kind{"a restored key is on a token that is guarded less, and nothing says so", false}
	custodiansChanged = kind{"a restored key has lost its custodians", false}
	sealLost          = kind{"a sealed key is extractable after a restore", false}
	closedOpened      = kind{"a closed slot is active after a restore", false}
	checklistStays    = kind{"the checklist of a restore cannot be finished", false}
)

// tokenModes are in the order of how well they guard a token, the weakest first.
var tokenModes = []string{"generated", "kept", "manual", "shared"}

func weaker(mode, than string) bool {
	return slices.Index(tokenModes, mode) < slices.Index(tokenModes, than)
}

// weakestMode returns the weakest mode of some machines' tokens in a slot.
func weakestMode(machines []*machine, slot string) string {
	mode := "shared"
	for _, m := range machines {
		if weaker(m.seats[slot].mode, mode) {
			mode = m.seats[slot].mode
		}
	}
	return mode
}

// A keyTarget is what a key had when the cluster was lost.
type keyTarget struct {
	*key
	label, id  string // empty if the copies may differ
	sealed     bool   // on all its tokens
	mode       string // that of its weakest token
	custodians string // if that is shared
}

// recordTargets notes what each key has, and which slots people have closed on all nodes, or open only for ceremonies.
func (w *world) recordTargets(d *disaster) error {
	var slots slotList
	var declared offlineStatus
	custody, err := w.first().custody()
	if err := cmp.Or(err, w.first().getAll(query{"/slots", &slots}, query{"/status", &declared})); err != nil {
		return err
	}

	for _, k := range w.keys {
		holders := w.holders(k)
		if !k.usable() || len(holders) == 0 {
			continue
		}

		t := keyTarget{key: k, sealed: k.sealed, mode: weakestMode(holders, k.slot)}
		for _, m := range holders {
			t.sealed = t.sealed && m.seats[k.slot].seen[k.fingerprint].sealed
		}

		if !k.unsure && !slices.ContainsFunc(holders, func(m *machine) bool { return m.seats[k.slot].seen[k.fingerprint].entry != k.entry }) {
			t.label = k.label
			t.id = k.id
		}
		if t.mode == "shared" {
			t.custodians = custody[k.slot]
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
func (m *machine) custody() (map[string]string, error) {
	var list []struct {
		Slot      string
		Threshold int
		Holders   []string
	}
	err := m.get("/custody", &list)

	described := map[string]string{}
	for _, c := range list {
		if len(c.Holders) > 0 { // the list has each token, and only some of a slot's may be shared
			described[c.Slot] = fmt.Sprintf("%d of %v", c.Threshold, c.Holders)
		}
	}
	return described, err
}

// namedIn reports whether one of the texts has a label of the key, or its fingerprint.
func (k *key) namedIn(texts ...string) bool {
	text := strings.Join(texts, " ")
	return mentions(text, k) || strings.Contains(text, k.fingerprint[:16])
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
func (l restoreChecklist) names(k *key) bool {
	concerns := func(t task) bool {
		return t.needsPerson() && (k.namedIn(t.Name, t.Fingerprint, t.Text) || (t.Slot == k.slot && t.Fingerprint == ""))
	}

	for _, item := range l.Items {
		if item.Name != "crls" && item.Name != "clients" && slices.ContainsFunc(item.Left, concerns) {
			return true
		}
	}
	return false
}

// excuseWaitingKeys marks the keys that rightly wait: only stricter tokens had them, and the checklist names them.
func (w *world) excuseWaitingKeys(d *disaster) error {
	var list restoreChecklist
	if err := d.m.get("/backups/checklist", &list); err != nil {
		return err
	}

	targets := slices.Clone(d.targets)
	for _, k := range w.keys {
		if k.expected() && k.vanished && d.m.seats[k.slot] != nil {
			targets = append(targets, keyTarget{key: k, mode: k.lastMode})
		}
	}

	for _, t := range targets {
		here, err := d.m.here(t.slot)
		if err != nil {
			return err
		}
		t.waits = weaker(here.Mode, t.mode) && list.names(t.key)
	}
	return nil
}

// checkTargets: a restored key has its last names and its custodians, and its token is guarded as well as one that had it. Other names or a
// weaker token are right only if the plan or the checklist names the key.
func (w *world) checkTargets(d *disaster) error {
	var list restoreChecklist
	tokens, err := d.m.readTokens()
	custody, other := d.m.custody()
	if err := cmp.Or(err, other, d.m.get("/backups/checklist", &list)); err != nil {
		return err
	}

	var gaps []string
	for _, s := range d.plan.Slots {
		gaps = append(gaps, s.Gaps...)
	}

	for _, t := range d.targets {
		here, err := d.m.here(t.slot)
		h, back := tokens[t.slot][t.fingerprint]
		named := t.namedIn(d.plan.Warnings...) || list.names(t.key)
		switch {
		case err != nil:
			return err
		case !back: // checkRestored decides which keys may be missing
		case !named && weaker(here.Mode, t.mode) && t.mode != "kept": // nobody had to open a token with a kept code
			return w.broken(guardWeakened, "%s was only on %s tokens, and is on a %s one", t.key, t.mode, here.Mode)
		case t.custodians != "" && custody[t.slot] != t.custodians:
			return w.broken(custodiansChanged, "%s needed %s, and its slot has %q", t.key, t.custodians, custody[t.slot])
		case !named && t.label != "" && (h.label != t.label || h.id != t.id) && !t.namedIn(gaps...):
			return w.broken(nameChanged, "%s has %s", t.key, h.entry)
		}
	}
	return nil
}

// reopen activates the slots that the restore has closed again, so that the explorer can go on with them.
func (w *world) reopen(d *disaster) error {
	for slot, s := range d.m.seats {
		here, err := d.m.here(slot)
		if err != nil {
			return err
		}
		if here.ClosedBy == "" {
			continue
		}

		d.closed = slices.DeleteFunc(d.closed, func(label string) bool { return label == slot })
		s.mode = here.Mode
		if err := w.openSlot(target{step: step{slot: slot}, m: d.m}); err != nil {
			return err
		}
	}
	return nil
}

func (t keyTarget) isSealed() bool { return t.sealed }

// addSecondNode lets another node join if keys were sealed, because a slot seals only those that have a second copy. Where keys are not
// copied automatically, the new token would hold up the end of the restore instead.
func (w *world) addSecondNode(d *disaster) error {
	byHand := slices.ContainsFunc(slotNames, func(slot string) bool { return w.slots[slot].sync != "automatic" })
	if byHand || !slices.ContainsFunc(d.targets, keyTarget.isSealed) {
		return nil
	}
	return w.addNode(target{step: step{node: nodeNames[(d.choice+1)%len(nodeNames)]}})
}

// checkEnd: when the checklist is finished, sealed keys are sealed again, and closed slots are closed again.
func (w *world) checkEnd(d *disaster) error {
	if len(d.closed) == 0 && !slices.ContainsFunc(d.targets, keyTarget.isSealed) {
		return nil
	}
	if err := w.backUpNightly(d.m); err != nil {
		return err
	}
	if err := w.eventually(func() error { return w.dismissRest(d.m) }); err != nil {
		return err
	}

	return w.eventually(func() error {
		if err := w.reopen(d); err != nil {
			return err
		}
		if len(d.closed) > 0 {
			return w.broken(closedOpened, "slot %s", d.closed[0])
		}

		tokens, err := d.m.readTokens()
		for _, t := range d.targets {
			if h, back := tokens[t.slot][t.fingerprint]; back && t.sealed && !h.sealed {
				return w.broken(sealLost, "%s", t.key)
			}
		}
		return err
	})
}

// dismissRest dismisses the items that wait for a person. It fails until the checklist is finished.
func (w *world) dismissRest(m *machine) error {
	var list restoreChecklist
	if err := m.get("/backups/checklist", &list); err != nil || !list.Finished.IsZero() {
		return err
	}

	for _, item := range list.Items {
		if !slices.ContainsFunc(item.Left, task.needsPerson) {
			continue
		}
		if err := w.dismiss(m, dismissal{item: item.Name}); err != nil {
			return w.broken(checklistStays, "%v", err)
		}
	}
	return w.broken(checklistStays, "%+v", list.Items)
}
