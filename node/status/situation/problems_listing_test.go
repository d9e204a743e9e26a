package situation

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestIncompleteListing(t *testing.T) {
	v := &Situation{Node: "node1", State: &state.State{Nodes: map[string]model.Node{"node1": {Name: "node1"}}}}
	v.State.Keys = map[string]map[string]model.Inventory{"ca": {"node1": {Incomplete: true}}}
	if got := v.listingProblems(); len(got) != 1 || got[0].Text != "The HSM of node1 does not list all objects of slot ca." {
		t.Errorf("%+v", got)
	}
}
