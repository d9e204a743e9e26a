package rules

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// This file finds the keys that a command would make harder to reach. It rates each key that may be affected (state.Copies) in the
// State before the command and in the State after it. loss.go decides whether the command is refused for the difference.

// A survey finds the availability of keys in one State.
type survey struct {
	*state.State
	offline []string                // nodes whose tokens count as failed
	before  *survey                 // the survey of the State before the command; nil in that survey itself
	slots   map[string]state.Copies // cache of the method copies, by label
}

// copies returns the Copies of a slot in the surveyed State. It computes them once for each slot.
func (v *survey) copies(slot string) state.Copies {
	c, known := v.slots[slot]
	if known {
		return c
	}

	c = v.Copies(slot, v.offline...)

	if v.before != nil && len(v.Nodes) < len(v.before.Nodes) {
		backups := c.Backups()
		// Each node reports which backup files it has stored (ReportBackedUp), and Copies reads the reports of members only. But a
		// removed node takes only the files on its own machine with it. So for a command that removes a node, the files on other machines
		// still count.
		for _, b := range v.before.UsableBackups(slot) {
			b.Files = slices.DeleteFunc(b.Files, func(f model.StoredBackup) bool { return f.Local })
			backups = append(backups, b)
		}
		c.Backups = func() []model.BackedUp { return backups }
	}

	v.slots[slot] = c
	return c
}

// availability returns the best way to reach a key: on a node for which holds is true, from a backup, or from escrow. A copy in escrow
// counts only if it is verified, and is no more available than the master escrow key that opens it.
func (v *survey) availability(slot, fp string, holds func(node string) bool) model.Availability {
	a := v.copies(slot).Best(fp, holds)
	if e, kept := v.Escrow.Keys[fp]; kept && a < model.Restorable && v.EscrowVerdict(e).Good() {
		a = max(a, min(model.Restorable, v.copies(v.Escrow.Masters[e.Master].Slot).Best(e.Master, AnyNode)))
	}
	return a
}

// AnyNode lets the copies on all nodes count for Copies.Best.
func AnyNode(string) bool { return true }

// CompareAvailability returns what is less available after a command than before it, sorted by slot and key. A key with a destruction
// order is meant to leave its tokens, so it is compared only if it has a copy in escrow.
func CompareAvailability(before, after *state.State, offline []string) (losses []model.LossOfKey) {
	slots, fallbacks := changedSlots(before, after)
	if len(slots) == 0 && !fallbacks {
		return nil
	}

	was := &survey{before, offline, nil, map[string]state.Copies{}}
	is := &survey{after, offline, was, map[string]state.Copies{}}
	compare := func(slot, fp, name string, holds func(string) bool) {
		l := model.LossOfKey{Slot: slot, Key: fp, Name: name, Left: is.availability(slot, fp, holds)}
		losesCarried := false
		if l.Left < model.Restorable {
			l.Word = is.copies(slot).OnWordOf(fp)
			losesCarried = l.Word == "" && was.copies(slot).OnWordOf(fp) != ""
		}

		if losesCarried || (l.Left < model.Usable && l.Left < was.availability(slot, fp, holds)) {
			losses = append(losses, l)
		}
	}

	for _, slot := range slots {
		losses = append(losses, lostCodes(before, after, slot)...)
		for node, inv := range before.Keys[slot] {
			keys := inv.List().Fingerprints()
			// If the token is still usable, so are its keys, except those that an act has begun to remove (Inventory.Removing). The other
			// ways for a key to leave a usable token are never refused as a loss: a destruction order, a node's report, and PutSeat. This
			// shortcut keeps the cost from growing with the number of keys in a working slot.
			if is.copies(slot).Tokens[node] == model.Usable {
				keys = maps.Keys(after.Keys[slot][node].Removing)
			}
			for key := range was.copies(slot).LastCopies(node, keys, is.copies(slot)) {
				compare(slot, key.Fingerprint, cmp.Or(key.Label, key.ID), func(other string) bool { return was.copies(slot).SameKey(node, key, other) })
			}
		}
	}

	// A vanished key is on no token, so the loop above misses it. A backup or escrow may still have the key, and the command may take
	// that last copy away.
	for _, v := range after.Vanished {
		compare(v.Slot, v.Key.Fingerprint, cmp.Or(v.Key.Label, v.Key.ID), AnyNode)
	}

	// A key in escrow may be on no token either, and it also depends on the slot of its master escrow key.
	for fp, e := range before.Escrow.Keys {
		compare(e.Slot, fp, e.Label, AnyNode)
	}

	// A key can have been compared several times. Its lowest availability sorts first, and is kept.
	slices.SortFunc(losses, func(a, b model.LossOfKey) int {
		return cmp.Or(cmp.Compare(a.Slot, b.Slot), cmp.Compare(a.Key, b.Key), cmp.Compare(a.Left, b.Left), cmp.Compare(a.Name, b.Name))
	})
	return slices.CompactFunc(losses, func(a, b model.LossOfKey) bool { return a.Slot == b.Slot && a.Key == b.Key })
}

// lostCodes returns a loss for each shared authentication code of a slot that too few custodians are left to rebuild. Such a loss counts
// even if the slot lists no keys, because a token may have keys that its node has not listed.
func lostCodes(before, after *state.State, slot string) (losses []model.LossOfKey) {
	for _, p := range after.Slots[slot].Custody {
		old, _ := before.Slots[slot].Generation(p.Generation)
		if left := after.SplitAvailability(slot, p); left < before.SplitAvailability(slot, old) {
			losses = append(losses, model.LossOfKey{Slot: slot, Left: left})
		}
	}
	return losses
}

// changedSlots returns the slots whose keys may be less available in b than in a. fallbacks reports whether backups or escrow have
// changed, which can affect the keys of any slot.
func changedSlots(a, b *state.State) (slots []string, fallbacks bool) {
	// The conditions are, in order: the stored backups that nodes have reported, the copies in escrow, the number of card holders who are
	// lacking to open backups, the recovery code, the backup key, and which smart cards are lost. The last four decide which of the
	// stored backups can still be opened (see BackupNeeds).
	fallbacks = !cow.Same(a.Backup.Keys, b.Backup.Keys) || !cow.Same(a.Escrow.Keys, b.Escrow.Keys) ||
		a.Backup.Cards.Lacking() != b.Backup.Cards.Lacking() ||
		!bytes.Equal(a.Backup.Code.Public, b.Backup.Code.Public) || !bytes.Equal(a.Backup.KeyLock(), b.Backup.KeyLock()) ||
		!slices.EqualFunc(a.Backup.Cards.Known, b.Backup.Cards.Known, func(x, y model.BackupCard) bool { return x.Lost == y.Lost })
	fallbacks = fallbacks || !cow.Same(a.Backup.Files, b.Backup.Files)

	// Accounts and custodians decide who can activate a token, and Slots has the tokens themselves. A token also stops counting when the
	// act that removes it begins. After any such change, all slots are compared.
	all := fallbacks || !cow.Same(a.Accounts, b.Accounts) || !cow.Same(a.Custodians, b.Custodians) || !cow.Same(a.Slots, b.Slots)
	if len(b.Acts) > len(a.Acts) {
		for _, act := range b.Acts {
			all = all || act.Act == model.ActSeatRemove
		}
	}

	// Otherwise only the slots whose inventories have changed are compared.
	if all || !cow.Same(a.Keys, b.Keys) {
		slots = slices.DeleteFunc(cow.SortedKeys(a.Slots), func(slot string) bool { return !all && cow.Same(a.Keys[slot], b.Keys[slot]) })
	}
	return slots, fallbacks
}
