package checklist

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

// A slot that was closed, such as that of a root CA, has to be active while its keys are restored, copied and backed up. Then each node
// closes it again, without waiting for the items that have nothing to do with it.

// closed lists the slots that are active although they were closed in the lost cluster.
func (f inputs) closed() (tasks []Task, summary string) {
	for _, lost := range f.lostSlots() {
		nodes := f.s.Reopened(lost.Label)
		if len(nodes) == 0 {
			continue
		}

		t := Task{Name: lost.Label, Slot: lost.Label, Need: Deactivate, Command: command("slots deactivate", lost.Label)}
		t.Text = "Deactivate it on " + text.And(nodes) + ", unless you still need it."
		if !MayClose(f.s.Whole(), lost.Label) {
			t.Text = "It is active on " + text.And(nodes) + ". The nodes deactivate it once all of them are back with its keys, and a backup has those."
		}
		tasks = append(tasks, t)
	}

	return tasks, summarize(tasks, "slot", "active, but had been deactivated in the lost cluster")
}

// MayClose reports whether a slot was closed in the lost cluster, and the unfinished restore no longer needs it to be active.
func MayClose(s *state.State, label string) bool {
	if !s.Unfinished() || !s.Backup.After.Slots[label].WasClosed() {
		return false
	}

	f := inputs{s: s, after: s.Backup.After}
	for _, r := range []rule{{name: model.ItemSlots, left: inputs.slots}, {name: model.ItemKeys, left: inputs.keys},
		{name: model.ItemNodes, left: inputs.nodes}, {name: model.ItemDestinations, left: inputs.destinations}} {
		tasks, _ := r.left(f)
		if f.waitsFor(r.name) && slices.ContainsFunc(tasks, func(t Task) bool { return t.Slot == "" || t.Slot == label }) {
			return false
		}
	}
	return f.isCopied(label) && (!f.waitsFor(model.ItemBackup) || f.isBackedUp(label))
}

// waitsFor reports whether the checklist has an item, and nobody has dismissed it.
func (f inputs) waitsFor(item string) bool {
	return !f.after.ItemDismissed(item) && !f.isOnlyForReal(item)
}

// isCopied reports whether each participating token of a slot has the keys that it is to get from the others.
func (f inputs) isCopied(label string) bool {
	slot := f.s.Slots[label]
	for node := range slot.Seats {
		if lacking, _ := Lacking(f.s, slot, node); lacking > 0 || (slot.Takes(node) && f.s.Keys[label][node].Reported.IsZero()) {
			return false
		}
	}
	return true
}

// isBackedUp reports whether no key of a slot needs another backup.
func (f inputs) isBackedUp(label string) bool {
	var prints []string
	for _, k := range catalog.OfSlot(f.s, label) {
		if k.Status != catalog.Accepted && k.Cause != catalog.Vanished && k.Cause != catalog.Stays {
			prints = append(prints, k.Fingerprint)
		}
	}
	return len(catalog.Sealable(f.s, label, prints)) == len(prints)
}

// Lacking counts the keys of other nodes that a node is still to get: those that can be copied, and those that are not extractable.
func Lacking(s *state.State, slot model.Slot, node string) (copyable, fixed int) {
	extractable := map[string]bool{}
	own := s.Keys[slot.Label][node]
	for _, other := range s.Keys[slot.Label] {
		for fp, h := range other.List().All() {
			has := own.List().Has(fp)
			_, removed := own.Gone[fp]
			_, destroyed := s.Destruction(slot.Label, fp)
			if !has && !removed && !destroyed && slot.Takes(node) && !s.KeptFrom(slot.Label, node, fp) {
				extractable[fp] = extractable[fp] || h.Extractable
			}
		}
	}

	for _, is := range extractable {
		if is {
			copyable++
		}
	}
	return copyable, len(extractable) - copyable
}
