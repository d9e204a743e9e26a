package fsm

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/internal/sys/cow"
)

// A loss is a key that a command makes less available. Without a key, it is a shared code of the slot.
type loss struct {
	slot, key, name string
	left            availability
}

// A survey finds the availability of keys in one State.
type survey struct {
	*State
	offline []string
	before  *survey // nil for the State before the command
	slots   map[string]Copies
}

func (v *survey) copies(slot string) Copies {
	c, known := v.slots[slot]
	if known {
		return c
	}

	c = v.Copies(slot, v.offline...)
	if v.before != nil && len(v.Nodes) < len(v.before.Nodes) {
		backups := c.backups()
		for _, b := range v.before.UsableBackups(slot) { // a node takes its reports with it, but only the files on its own machine
			b.Files = slices.DeleteFunc(b.Files, func(f StoredBackup) bool { return f.Local })
			backups = append(backups, b)
		}
		c.backups = func() []BackedUp { return backups }
	}

	v.slots[slot] = c
	return c
}

// availability says how a key can be reached: on the nodes for which holds is true, from a backup, or from escrow.
func (v *survey) availability(slot, fp string, holds func(node string) bool) availability {
	a := v.copies(slot).best(fp, holds)
	if e, kept := v.Escrow.Keys[fp]; kept && a < restorable && v.EscrowVerdict(e).Good() {
		a = max(a, min(restorable, v.copies(v.Escrow.Masters[e.Master].Slot).best(e.Master, anyNode)))
	}
	return a
}

func anyNode(string) bool { return true }

// compareAvailability returns what is less available after a command than before it, by slot and key. Keys that are destroyed by an
// order count only for their copies in escrow.
func compareAvailability(before, after *State, offline []string) (losses []loss) {
	slots, fallbacks := changedSlots(before, after)
	if len(slots) == 0 && !fallbacks {
		return nil
	}

	was := &survey{before, offline, nil, map[string]Copies{}}
	is := &survey{after, offline, was, map[string]Copies{}}
	compare := func(slot, fp, name string, holds func(string) bool) {
		if left := is.availability(slot, fp, holds); left < usable && left < was.availability(slot, fp, holds) {
			losses = append(losses, loss{slot, fp, name, left})
		}
	}

	for _, slot := range slots {
		losses = append(losses, lostCodes(before, after, slot)...)
		for node, inv := range before.Keys[slot] {
			keys := maps.Keys(inv.Keys)
			if is.copies(slot).tokens[node] == usable { // so the cost does not grow with the keys of a working slot
				keys = maps.Keys(after.Keys[slot][node].Removing)
			}
			for fp := range keys {
				if _, ordered := after.Destruction(slot, fp); !ordered {
					key := inv.Keys[fp]
					compare(slot, fp, cmp.Or(key.Label, key.ID), func(other string) bool { return was.copies(slot).sameKey(node, key, other) })
				}
			}
		}
	}

	for _, v := range after.Vanished {
		compare(v.Slot, v.Key.Fingerprint, cmp.Or(v.Key.Label, v.Key.ID), anyNode)
	}

	for fp, e := range before.Escrow.Keys {
		compare(e.Slot, fp, e.Label, anyNode)
	}

	slices.SortFunc(losses, func(a, b loss) int {
		return cmp.Or(cmp.Compare(a.slot, b.slot), cmp.Compare(a.key, b.key), cmp.Compare(a.left, b.left), cmp.Compare(a.name, b.name))
	})
	return slices.CompactFunc(losses, func(a, b loss) bool { return a.slot == b.slot && a.key == b.key })
}

// lostCodes returns the shared codes of a slot that too few custodians are left for. They count without keys, too: a token may have
// some that it has not listed.
func lostCodes(before, after *State, slot string) (losses []loss) {
	for _, p := range after.Slots[slot].Custody {
		old, _ := before.Slots[slot].Generation(p.Generation)
		if left := after.splitAvailability(slot, p); left < before.splitAvailability(slot, old) {
			losses = append(losses, loss{slot: slot, left: left})
		}
	}
	return losses
}

// changedSlots returns the slots whose keys may be less available, and whether backups or escrow have changed.
func changedSlots(a, b *State) (slots []string, fallbacks bool) {
	fallbacks = !cow.Same(a.Backup.Keys, b.Backup.Keys) || !cow.Same(a.Escrow.Keys, b.Escrow.Keys) || a.Backup.Cards.Lacking() != b.Backup.Cards.Lacking() ||
		!bytes.Equal(a.Backup.Code.Public, b.Backup.Code.Public) || !bytes.Equal(a.Backup.KeyLock(), b.Backup.KeyLock()) ||
		!slices.EqualFunc(a.Backup.Cards.Known, b.Backup.Cards.Known, func(x, y BackupCard) bool { return x.Lost == y.Lost })
	all := fallbacks || !cow.Same(a.Accounts, b.Accounts) || !cow.Same(a.Custodians, b.Custodians) || !cow.Same(a.Slots, b.Slots)
	if len(b.Acts) > len(a.Acts) {
		for _, act := range b.Acts {
			all = all || act.Act == seatRemove
		}
	}
	if all || !cow.Same(a.Keys, b.Keys) {
		slots = slices.DeleteFunc(sorted(a.Slots), func(slot string) bool { return !all && cow.Same(a.Keys[slot], b.Keys[slot]) })
	}
	return slots, fallbacks
}
