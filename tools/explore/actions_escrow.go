package explore

import (
	"slices"
	"strings"
)

var notRecovered = kind{"a key in escrow cannot be recovered, although the node has its master key", true}

var escrowActions = []action{
	{name: "create-master", weight: 1, takes: aSeat | aNumber, ops: "CreateMasterKey SetEscrowSlot", run: (*world).createMaster,
		when: func(w *world, t target) bool {
			return w.program.domains && roomForKey(w, t) && !w.slots[t.slot].limited
		}},
	{name: "remove-master", weight: 2, takes: seatOfKey, ops: "RemoveMasterKey",
		when: func(w *world, t target) bool { return w.last.escrow.isMaster(t.k) },
		run:  func(w *world, t target) error { return w.onEscrow(t, "remove-master-key") }},
	{name: "escrow-key", weight: 10, takes: seatOfKey, ops: "EscrowKey", run: (*world).escrowKey,
		when: func(w *world, t target) bool {
			return len(w.last.escrow.Masters) > 0 && isCurrent(w, t) && !t.k.stays() && !t.k.escrowed && !w.inDomain(t.slot)
		}},
	{name: "remove-escrow", weight: 2, takes: seatOfKey, ops: "RemoveEscrowedKey", when: func(_ *world, t target) bool { return t.k.escrowed },
		run: func(w *world, t target) error {
			err := w.onEscrow(t, "remove")
			t.k.escrowed = t.k.escrowed && err != nil
			return err
		}},
	{name: "recover-key", weight: 12, takes: seatOfKey, ops: "RecoverEscrowedKey", run: (*world).recoverKey,
		when: func(w *world, t target) bool {
			m := w.masterOf(w.last, t.k)
			return m != nil && w.current(t.m, m) && len(w.holders(t.k)) == 0 && t.m.open(t.slot) && w.twin(t.k) == nil && !w.slots[t.slot].limited
		}},
}

type escrowList struct {
	Masters []struct{ Fingerprint string } `json:"master_keys"`
	Keys    []struct {
		Fingerprint string
		Master      string `json:"master_key"`
	}
}

func (e escrowList) isMaster(k *key) bool {
	return slices.Contains(e.Masters, struct{ Fingerprint string }{k.fingerprint})
}

// masterOf returns the master key of a key in escrow, or nil.
func (w *world) masterOf(v *view, k *key) *key {
	for _, e := range v.escrow.Keys {
		if e.Fingerprint == k.fingerprint {
			return w.find(func(m *key) bool { return m.kind == master && m.label == e.Master })
		}
	}
	return nil
}

// checkEscrow: a key stays in escrow until a person removes it from there.
func (w *world) checkEscrow(v *view) error {
	if k := w.find(func(k *key) bool { return k.escrowed && w.masterOf(v, k) == nil }); k != nil {
		return w.broken(settingsDiffer, "%s is no longer in escrow", k)
	}
	return nil
}

func (w *world) onEscrow(t target, args ...string) error {
	_, err := w.change(t.m, "", "", slices.Concat([]string{"escrow"}, args, []string{t.k.fingerprint})...)
	return err
}

func (w *world) createMaster(t target) error {
	k := newKey(t, master)
	if _, err := w.change(t.m, "", "", "slots", "purposes", t.slot, "--allow", "escrow,"+strings.Join(allUses, ",")); err != nil {
		return err
	}

	// the users of a master key are on the lists of the keys in escrow
	w.lists = nil
	w.snapshot = nil
	if _, err := w.change(t.m, "", "", "escrow", "create-master-key", t.slot, k.label, "--activate"); err != nil {
		return err
	}

	keys, err := w.read(t.m, t.slot)
	if err != nil {
		return err
	}

	for _, h := range keys {
		if h.label == k.label {
			k.id = h.id
			w.add(k, h.public)
		}
	}

	_, err = w.change(t.m, "", "", "escrow", "slot", t.slot)
	return err
}

func (w *world) escrowKey(t target) error {
	err := w.onEscrow(t, "add", t.slot)
	t.k.escrowed = t.k.escrowed || err == nil
	w.lists = nil
	return err
}

func (w *world) recoverKey(t target) error {
	if t.how = "escrow.recover"; !w.policies[policy{Act: t.how}] {
		if err := w.setPolicy(t); err != nil {
			return err
		}
	}
	if err := w.reviewOperation(t.m, "/escrow/keys/recover", map[string]any{"slot": t.slot, "key": t.k.fingerprint}); err != nil {
		return err
	}

	came, err := w.restoreWith(t, "", "keys", "restore", t.slot, t.k.fingerprint, "--escrow")
	if (err == nil || refused(err)) && !slices.Contains(came, t.k) {
		return w.broken(notRecovered, "%s on %s: %v", t.k, t.node, err)
	}
	return err
}
