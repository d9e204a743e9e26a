package review

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/fsm"
)

func TestPolicyOnNodesOutlastsSetOfSlot(t *testing.T) {
	for slot, want := range map[string]int{"ca": 1, "": 0} {
		leave := &fsm.LeavePolicySet{}
		leave.Slot = slot

		var c comparison
		c.Command = leave
		c.After = &fsm.State{Policies: map[string]fsm.Policy{"node.remove": {Needs: 1}}}
		c.noteNodePolicy()
		if len(c.review.Consequences) != want {
			t.Errorf("slot %q: %+v", slot, c.review.Consequences)
		}
	}
}
