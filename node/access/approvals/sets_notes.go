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

// adoptedSetNotes say which policies a set adds or changes.
func adoptedSetNotes(s *state.State, c *commands.AdoptPolicySet) (notes []string) {
	var added, signed []string
	for _, act := range c.Acts {
		p, exists := s.Policy(c.Slot, act)
		if !exists {
			added = append(added, act)
		}
		if c.Signed && !p.Signed {
			signed = append(signed, act)
		}
	}

	if len(added) > 0 {
		notes = append(notes, "These actions get a policy that needs one approval: "+explain.Acts(added)+".")
	}
	if len(signed) > 0 {
		notes = append(notes, "Approvals of these actions must then be signed with a passkey: "+explain.Acts(signed)+".")
	}
	if c.Slot != "" && !state.GuardsNodes(s) {
		notes = append(notes, "The cluster also gets a policy on removing nodes, because a node leaves with its token of the slot.")
	}
	return notes
}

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
