package checklist

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
)

// A key is restored once one node has it. The cluster is as it was only when the other tokens have their copies too.

// Uncopied returns the keys of the lost cluster that a node lacks, is meant to get, and can get from another node, in order.
func Uncopied(s *state.State, slot model.Slot, node string) (prints []string) {
	own := s.Keys[slot.Label][node]
	if own.Reported.IsZero() || !slot.Takes(node) {
		return nil
	}

	for _, fp := range slices.Sorted(maps.Keys(s.Backup.After.Slots[slot.Label].Keys)) {
		has := own.List().Has(fp)
		_, removed := own.Gone[fp]
		_, destroyed := s.Destruction(slot.Label, fp)
		if !has && !removed && !destroyed && !s.KeptFrom(slot.Label, node, fp) && isCopyable(s, slot, fp) {
			prints = append(prints, fp)
		}
	}
	return prints
}

func isCopyable(s *state.State, slot model.Slot, fp string) bool {
	for _, inv := range s.Keys[slot.Label] {
		if h := inv.List().Get(fp); h.Extractable && slot.Sync.Moves(h) {
			return true
		}
	}
	return false
}

// copies returns a task for each token that lacks such keys.
func (f inputs) copies() (tasks []Task) {
	for _, lost := range f.lostSlots() {
		slot := f.s.Slots[lost.Label]
		for _, node := range slices.Sorted(maps.Keys(slot.Seats)) {
			n := len(Uncopied(f.s, slot, node))
			if n == 0 {
				continue
			}

			t := Task{Name: node, Node: node, Slot: slot.Label, Need: CopyKeys, Command: command("keys list", slot.Label) + " --why"}
			t.Text = "Its token lacks " + text.Plural(n, "key") + " of the lost cluster, which other nodes have."
			if slot.Sync.Mode != model.Automatic {
				t.Text += " This slot is not synchronized automatically."
			}
			tasks = append(tasks, t)
		}
	}
	return tasks
}
