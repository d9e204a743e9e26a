package situation

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestOwnerKeyGone(t *testing.T) {
	for holder, want := range map[string]string{
		"":      "",
		"node2": "",
		"node1": "The owner key of the cluster is gone: it was on node1, which has been removed.",
	} {
		v := &Situation{OwnerKeyNode: holder, State: &state.State{Nodes: map[string]model.Node{"node2": {}}}}

		got := ""
		for _, p := range v.ownerProblems() {
			got += p.Text
		}
		if got != want {
			t.Errorf("last seen on %q: %q, want %q", holder, got, want)
		}
	}
}
