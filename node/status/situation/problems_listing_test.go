package situation

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/fsm"
)

func TestIncompleteListing(t *testing.T) {
	v := &Situation{Node: "node1", State: &fsm.State{Nodes: map[string]fsm.Node{"node1": {Name: "node1"}}}}
	v.State.Keys = map[string]map[string]fsm.Inventory{"ca": {"node1": {Incomplete: true}}}
	if got := v.listingProblems(); len(got) != 1 || got[0].Text != "The HSM of node1 does not list all objects of slot ca." {
		t.Errorf("%+v", got)
	}
}
