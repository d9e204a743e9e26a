package explore

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/tools/explore/world"
)

// Mending ends by accepting the wider access that the checklist of an unfinished restore lists. So each of its steps may add to that list
// only what the step is for.

var accessUnneeded = world.Kind{Name: "mending a restored cluster gives more access than it needs"}

// doRemedy does a step of mending, and checks the access that it adds.
func doRemedy(w *world.World, s world.Step) error {
	// A stopped node shows no checklist, and a slot that has ended shows none of the access that the history has given to it.
	hidden := s.Action == "start-node" || (s.Action == "add-slot" && len(w.Seated(s.Slot)) == 0)
	if hidden || !w.Last.Reports("restore_unfinished") {
		return do(w, s)
	}

	before, err := tasks(w.First(), "access")
	if err != nil {
		return err
	}
	if err := do(w, s); err != nil {
		return err
	}

	after, err := tasks(w.First(), "access")
	if err != nil {
		return err
	}
	if unneeded := unneededAccess(s, before, after); len(unneeded) > 0 {
		return w.Broken(accessUnneeded, "after %s, the checklist has %+v", s, unneeded)
	}
	return nil
}

// unneededAccess returns the tasks that a step has added to the item "access", and does not need.
func unneededAccess(s world.Step, before, after []task) []task {
	return slices.DeleteFunc(slices.Clone(after), func(t task) bool {
		listed := slices.ContainsFunc(before, func(b task) bool { return b.Slot == t.Slot && b.Name == t.Name })
		return listed || t.isNeededBy(s)
	})
}

// isNeededBy reports whether a step of mending is meant to give the access that a task describes.
func (t task) isNeededBy(s world.Step) bool {
	switch s.Action {
	case "add-node", "add-slot":
		return t.namesNode(s.Node) || t.isAboutCopies()
	case "repair-token", "open-slot", "restore-key", "decide-deletion":
		return t.isAboutCopies()
	case "set-sync":
		return t.isAboutCopies() || strings.HasPrefix(t.Name, "Copied automatically:")
	case "set-uses":
		return strings.HasPrefix(t.Name, "Additional purposes:")
	case "resume-client":
		return t.names(s.Client)
	case "reinstate-custodians":
		return slices.ContainsFunc(world.Custodians, t.names)
	}
	return false
}

// names reports whether a task says that somebody has access.
func (t task) names(holder string) bool { return strings.Contains(t.Name, holder) }

// namesNode reports whether a task is about the token of a node, or about who is trusted there.
func (t task) namesNode(node string) bool { return t.names(node) || strings.Contains(t.Text, node) }

// isAboutCopies reports whether a task says that single keys have reached another token, or that keys are copied there.
func (t task) isAboutCopies() bool {
	ofKeys := strings.Contains(t.Text, "This applies to ") && slices.ContainsFunc(world.NodeNames, t.namesNode)
	return ofKeys || strings.HasPrefix(t.Name, "Synchronization to ")
}
