package situation

import (
	"testing"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/acts"
)

func TestIncompleteListing(t *testing.T) {
	v := &Situation{Node: "node1", State: &cluster.State{Nodes: map[string]cluster.Node{"node1": {Name: "node1"}}}}
	v.Seen = map[string]acts.Seen{"node1": {Answers: true, Health: acts.Health{Incomplete: []string{"ca"}}}}
	if got := v.reportProblems(); len(got) != 1 || got[0].Text != "The HSM of node1 does not list all objects of slot ca." {
		t.Errorf("%+v", got)
	}
}
