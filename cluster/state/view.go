package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
)

// A viewOf holds what a view was made from.
type viewOf struct {
	whole  *State
	hidden access.Hidden
}

// AsView marks shown as the view of s that lacks h.
func (s *State) AsView(shown State, h access.Hidden) State {
	shown.view = &viewOf{s, h}
	return shown
}

// Hidden returns what a view lacks. It is zero for the replicated State.
func (s *State) Hidden() access.Hidden {
	if s.view == nil {
		return access.Hidden{}
	}
	return s.view.hidden
}

// Whole returns the replicated State: the one that a view was made from, or else s. Use it for digests and decisions, never for display.
func (s *State) Whole() *State {
	if s.view == nil {
		return s
	}
	return s.view.whole
}

// Conceal is for access.Filter, which would miss much of what a State says about a slot. Only the view that lacks h passes.
func (s *State) Conceal(h access.Hidden) (*State, bool) {
	if s.Hidden().Key() != h.Key() {
		return nil, false
	}
	return s, true
}

// HiddenFrom returns the sorted labels of the slots that an actor does not see.
func (s *State) HiddenFrom(a model.Actor) (list []string) {
	for _, slots := range []map[string]model.Slot{s.Slots, s.Removed} {
		for _, slot := range slots {
			if slot.Isolated && !s.Sees(a, slot.Label) {
				list = append(list, slot.Label)
			}
		}
	}

	if s.Backup.After != nil {
		for label, lost := range s.Backup.After.Slots {
			if lost.Isolated && !s.Sees(a, label) {
				list = append(list, label)
			}
		}
	}

	slices.Sort(list)
	return slices.Compact(list)
}
