package explain

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// A BrokenSet is the set of policies of a slot that one person could get around, because a policy elsewhere has ended.
type BrokenSet struct{ Slot, Why string }

// escrowGap does not name the other slot, which may be isolated.
const escrowGap = "its keys are in escrow, and one person could take them through the slot that has the master escrow key. " +
	"To prevent that, first switch the two-person rule on for the slot with the master key"

// BrokenSets returns the sets of slots that hold in before, and not in after. It conceals the labels that are hidden.
func BrokenSets(before, after *state.State, hidden access.Hidden) (list []BrokenSet) {
	before = before.Whole()
	after = after.Whole()
	for _, label := range state.SlotsUnderSet(after) {
		gap := state.SetGap(after, label)
		if gap == nil || state.SetGap(before, label) != nil {
			continue
		}

		broken := BrokenSet{Slot: label, Why: escrowGap}
		if !state.GuardsNodes(after) {
			broken.Why = model.AsError(gap).Message
		}
		if hidden.Slot(label) {
			broken.Slot = access.Concealed
		}
		if !slices.Contains(list, broken) {
			list = append(list, broken)
		}
	}
	return list
}
