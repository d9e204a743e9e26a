package approvals

import (
	"fmt"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/node/coverage/explain"
)

// brokenSetNotes tell approvers of the slots whose own set depends on a policy that a request removes. The officers of those slots
// are not asked, and the requester's review may be older than their sets.
func brokenSetNotes(s *fsm.State, a fsm.Approval, hidden access.Hidden, now time.Time) (notes []string) {
	cmd := a.Asks()
	_, leavesSet := cmd.(*fsm.LeavePolicySet)
	_, removesPolicy := cmd.(*fsm.RemovePolicy)
	if !leavesSet && !removesPolicy {
		return nil
	}

	preview, err := s.Whole().Preview(cmd, a.Asker, []string{a.Node}, nil, now)
	if err != nil { // the request would fail, and remove nothing
		return nil
	}

	for _, set := range explain.BrokenSets(s, preview.After, hidden) {
		notes = append(notes, fmt.Sprintf("The two-person rule of slot %s would no longer hold, because %s.", set.Slot, set.Why))
	}
	return notes
}
