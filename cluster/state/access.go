package state

import (
	"slices"

	"github.com/keyferry/keyferry/internal/cow"
)

// GuardedLabels returns the labels for which access is compared: those of all slots, those that applications name for future slots, and
// "", which stands for any other label.
func (s *State) GuardedLabels() []string {
	list := append(cow.SortedKeys(s.Slots), "")
	for _, a := range s.Apps {
		list = append(list, a.Slots...)
	}
	slices.Sort(list)
	return slices.Compact(list)
}
