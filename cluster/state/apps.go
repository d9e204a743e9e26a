package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// HandsOut tells whether making or changing an application as a decides anew who gets codes.
func (s *State) HandsOut(a model.App) bool {
	old, exists := s.Apps[a.Name]
	same := exists && slices.Equal(a.Slots, old.Slots) && slices.Equal(a.Nodes, old.Nodes) && a.Restart == old.Restart &&
		a.Delivery.Filled() == old.Delivery.Filled()
	return a.Delivery.Delivers() && !same
}

// Instances lists the members on which an application runs: those of its nodes that have one of its slots.
func (s *State) Instances(a model.App) []string {
	return slices.DeleteFunc(cow.SortedKeys(s.Nodes), func(node string) bool {
		has := func(label string) bool { _, ok := s.Slots[label].Seats[node]; return ok }
		return !a.On(node) || (len(a.Slots) > 0 && !slices.ContainsFunc(a.Slots, has))
	})
}

// CheckAfter refuses an order that cannot be kept: names that are unknown, and circles.
func (s *State) CheckAfter(a model.App) error {
	seen := map[string]bool{}
	var reaches func(name string) bool
	reaches = func(name string) bool {
		if name == a.Name {
			return true
		}
		if seen[name] {
			return false
		}
		seen[name] = true
		return slices.ContainsFunc(s.Apps[name].After, reaches)
	}
	for _, name := range a.After {
		if _, ok := s.Apps[name]; !ok {
			return model.Refuse("no-app-before", name, a.Name)
		}
		if reaches(name) {
			return model.Refuse("apps-in-a-circle", name, a.Name, a.Name)
		}
	}
	return nil
}
