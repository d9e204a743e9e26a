package approvals

import (
	"fmt"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/explain"
)

// brokenSetNotes tell approvers of the slots whose own set depends on a policy that a request removes. The officers of those slots
// are not asked, and the requester's review may be older than their sets.
func brokenSetNotes(s *state.State, a model.Approval, hidden access.Hidden, now time.Time) (notes []string) {
	cmd := commands.Requested(a)
	_, leavesSet := cmd.(*commands.LeavePolicySet)
	_, removesPolicy := cmd.(*commands.RemovePolicy)
	if !leavesSet && !removesPolicy {
		return nil
	}

	preview, err := fsm.PreviewOf(s.Whole(), cmd, a.Asker, []string{a.Node}, nil, now)
	if err != nil { // the request would fail, and remove nothing
		return nil
	}

	for _, set := range explain.BrokenSets(s, preview.After, hidden) {
		notes = append(notes, fmt.Sprintf("The two-person rule of slot %s would no longer hold, because %s.", set.Slot, set.Why))
	}
	return notes
}
