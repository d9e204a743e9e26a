package explain

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// A BrokenSet is the set of policies of a slot that one person could get around, because a policy elsewhere has ended.
type BrokenSet struct{ Slot, Why string }

// BrokenSets returns the sets of slots that hold in before, and not in after. It conceals the labels that are hidden.
func BrokenSets(before, after *state.State, hidden access.Hidden) (list []BrokenSet) {
	before = before.Whole()
	after = after.Whole()
	for _, label := range state.SlotsUnderSet(after) {
		gap := state.SetGap(after, label)
		if gap == nil || state.SetGap(before, label) != nil {
			continue
		}

		broken := BrokenSet{Slot: label, Why: model.AsError(gap).Message}
		if hidden.Slot(label) {
			broken.Slot = access.Concealed
		}
		if !slices.Contains(list, broken) {
			list = append(list, broken)
		}
	}
	return list
}
