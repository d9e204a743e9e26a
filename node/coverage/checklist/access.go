package checklist

import (
	"cmp"
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/explain"
)

// access lists each way to keys that is wider than in the lost cluster. Dismissing the item accepts only those that it has then.
func (f inputs) access() (tasks []Task, summary string) {
	var slots []string
	for _, lost := range f.lostSlots() {
		changes := slices.DeleteFunc(f.s.Widenings(lost.Label), func(c access.Change) bool { return f.s.Hidden().Slot(c.From) })
		if len(changes) == 0 {
			continue
		}

		slots = append(slots, lost.Label)
		ofSlot := slices.DeleteFunc(slices.Clone(changes), func(c access.Change) bool { return c.Key != "" })
		tasks = append(tasks, f.describe(lost.Label, ofSlot, "")...)

		ofKeys := slices.DeleteFunc(changes, func(c access.Change) bool { return c.Key == "" })
		for len(ofKeys) > 0 { // one task for all keys that have the same change
			first := ofKeys[0]
			var names []string
			ofKeys = slices.DeleteFunc(ofKeys, func(c access.Change) bool {
				same := c.Way == first.Way && c.Node == first.Node
				if same {
					names = append(names, cmp.Or(lost.Keys[c.Key].Label, acts.Short(c.Key)))
				}
				return same
			})

			slices.Sort(names)
			tasks = append(tasks, f.describe(lost.Label, []access.Change{{Grant: first.Grant}}, " This applies to "+some(names)+".")...)
		}
	}

	return tasks, "Access is wider than in the lost cluster, in " + some(slots) + ". Undo that, or dismiss the item to accept it."
}

// describe returns a task for each line that explains some changes, with more appended to its text.
func (f inputs) describe(slot string, changes []access.Change, more string) (tasks []Task) {
	for _, section := range explain.Changes(f.s, nil, changes) {
		for _, line := range section.Lines {
			tasks = append(tasks, Task{Name: line.Who, Slot: slot, Need: Check, Text: line.How + more})
		}
	}
	return tasks
}
