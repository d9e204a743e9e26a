package explore

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/tools/explore/p11child"
	"github.com/keyferry/keyferry/tools/explore/world"
)

var notRecovered = world.Kind{Name: "a key in escrow cannot be recovered, although the node has its master key", Tolerable: true}

var escrowActions = []action{
	{name: "create-master", weight: 1, takes: aSeat | aNumber, ops: "CreateMasterKey SetEscrowSlot", run: createMaster,
		when: func(w *world.World, t world.Target) bool {
			return roomForKey(w, t) && !w.Slots[t.Slot].Limited
		}},
	{name: "remove-master", weight: 2, takes: seatOfKey, ops: "RemoveMasterKey",
		when: func(w *world.World, t world.Target) bool { return w.Last.Escrow.IsMaster(t.K) },
		run:  func(w *world.World, t world.Target) error { return onEscrow(w, t, "remove-master-key") }},
	{name: "escrow-key", weight: 10, takes: seatOfKey, ops: "EscrowKey", run: escrowKey,
		when: func(w *world.World, t world.Target) bool {
			return len(w.Last.Escrow.Masters) > 0 && isCurrent(w, t) && !t.K.Stays() && !t.K.Escrowed && !w.InDomain(t.Slot)
		}},
	{name: "remove-escrow", weight: 2, takes: seatOfKey, ops: "RemoveEscrowedKey", when: func(_ *world.World, t world.Target) bool { return t.K.Escrowed },
		run: func(w *world.World, t world.Target) error {
			err := onEscrow(w, t, "remove")
			t.K.Escrowed = t.K.Escrowed && err != nil
			return err
		}},
	{name: "recover-key", weight: 12, takes: seatOfKey, ops: "RecoverEscrowedKey", run: recoverKey,
		when: func(w *world.World, t world.Target) bool {
			m := w.MasterOf(w.Last, t.K)
			return m != nil && w.Current(t.M, m) && len(w.Holders(t.K)) == 0 && t.M.Open(t.Slot) && w.Twin(t.K) == nil && !w.Slots[t.Slot].Limited
		}},
}

func onEscrow(w *world.World, t world.Target, args ...string) error {
	_, err := w.Change(t.M, "", "", slices.Concat([]string{"escrow"}, args, []string{t.K.Fingerprint})...)
	return err
}

func createMaster(w *world.World, t world.Target) error {
	k := newKey(t, p11child.Master)
	if _, err := w.Change(t.M, "", "", "slots", "purposes", t.Slot, "--allow", "escrow,"+strings.Join(world.AllUses, ",")); err != nil {
		return err
	}

	// the users of a master key are on the lists of the keys in escrow
	w.Lists = nil
	w.Snapshot = nil
	if _, err := w.Change(t.M, "", "", "escrow", "create-master-key", t.Slot, k.Label, "--activate"); err != nil {
		return err
	}

	keys, err := w.Read(t.M, t.Slot)
	if err != nil {
		return err
	}

	for _, h := range keys {
		if h.Label == k.Label {
			k.ID = h.ID
			add(w, k, h.Public)
		}
	}

	_, err = w.Change(t.M, "", "", "escrow", "slot", t.Slot)
	return err
}

func escrowKey(w *world.World, t world.Target) error {
	err := onEscrow(w, t, "add", "--yes", t.Slot)
	t.K.Escrowed = t.K.Escrowed || err == nil
	w.Lists = nil
	return err
}

func recoverKey(w *world.World, t world.Target) error {
	if t.How = "escrow.recover"; !w.Policies[world.Policy{Act: t.How}] {
		if err := setPolicy(w, t); err != nil {
			return err
		}
	}
	if err := w.ReviewOperation(t.M, "/escrow/keys/recover", map[string]any{"slot": t.Slot, "key": t.K.Fingerprint}); err != nil {
		return err
	}

	came, err := restoreWith(w, t, "", "keys", "restore", t.Slot, t.K.Fingerprint, "--escrow")
	if (err == nil || world.Refused(err)) && !slices.Contains(came, t.K) {
		return w.Broken(notRecovered, "%s on %s: %v", t.K, t.Node, err)
	}
	return err
}
