package restoreflow

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

func TestNodeDoesNotWaitForAKeyThatCannotBeRestored(t *testing.T) {
	t.Parallel()
	failed := Step{State: Failed, Action: Import}
	for _, c := range []struct {
		name   string
		first  Step
		copied bool
		want   State
	}{
		{"a key has failed", failed, true, Done},
		{"a key is in no backup", waiting(Import, Files, ""), true, Done},
		{"the other keys have not arrived", failed, false, Waiting},
		{"the import is running", Step{State: Working, Action: Import}, true, Waiting},
	} {
		m, _ := newLeader(t, model.Manual, "node2")
		r := m.round()
		r.s = statetest.New(2, 1, 1, longAgo)
		if !c.copied {
			r.s = statetest.WithKey(r.s, slot, "node1", statetest.Key(slot, 1, longAgo))
		}

		c.first.Slot = slot
		second := Step{Slot: slot, State: Waiting, Action: Import, Need: Files}
		all := map[string]report{"node1": {Steps: []Step{c.first}}, "node2": {Steps: []Step{second}}}
		if got := r.reword("node2", second, all); got.State != c.want {
			t.Errorf("%s: got %+v, want %s", c.name, got, c.want)
		}
	}
}
