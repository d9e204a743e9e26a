package fsm

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// An approval is returned only if its act was refused, and nothing has ended the request meanwhile.
func TestRefusedActReturnsItsApproval(t *testing.T) {
	const id = "approval-3" // history has asked for it
	act := destroyKey("act-7", "ca-2026")
	begun := append(history(), approves("vera", id, "node1", anna, act), step{"node1", anna, act})
	ends := func(result string) step { return step{"node1", anna, &commands.EndAct{ID: act.ID, Result: result}} }
	again := step{"node1", anna, destroyKey("act-8", "ca-2026")}

	for name, c := range map[string]struct {
		meanwhile func(*state.State)
		result    string
		returned  bool
	}{
		"refused": {func(*state.State) {}, model.Refused, true},
		"done":    {func(*state.State) {}, model.Done, false},
		"failed":  {func(*state.State) {}, model.Failed, false},
		"withdrawn": {func(s *state.State) {
			withdrawRequests(s, model.Meta{Time: epoch}, "a node was stolen", func(model.Approval) bool { return true })
		}, model.Refused, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := play(t, new(state.State), begun...)
			c.meanwhile(s)
			s = play(t, s, ends(c.result))
			if a := s.Approvals[id]; a.Running != "" || (a.State == model.ApprovalWaiting) != c.returned {
				t.Fatalf("the approval is %+v", a)
			}

			if c.returned {
				s = play(t, s, again)
			}
			_, err := try(t, s, step{"node1", anna, destroyKey("act-9", "ca-2026")})
			wantCode(t, err, model.NeedsApproval)
		})
	}
}
