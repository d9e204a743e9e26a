package review

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestPolicyOnNodesOutlastsSetOfSlot(t *testing.T) {
	for slot, want := range map[string]int{"ca": 1, "": 0} {
		leave := &commands.LeavePolicySet{}
		leave.Slot = slot

		var c comparison
		c.Command = leave
		c.After = &state.State{Policies: map[string]model.Policy{"node.remove": {Needs: 1}}}
		c.noteNodePolicy()
		if len(c.review.Consequences) != want {
			t.Errorf("slot %q: %+v", slot, c.review.Consequences)
		}
	}
}
