package nodecmd

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/node"
)

// TestDisagreement: what a person is told of nodes that were compared.
func TestDisagreement(t *testing.T) {
	t.Parallel()
	one, same, other, behind, away := node.StateOf{Node: "node1", Index: 7, Hash: "ab"}, node.StateOf{Node: "node2", Index: 7, Hash: "ab"},
		node.StateOf{Node: "node2", Index: 7, Hash: "cd"}, node.StateOf{Node: "node2", Index: 6, Hash: "ef"}, node.StateOf{Node: "node2", Error: "it does not answer"}
	for _, c := range []struct {
		agree bool
		with  node.StateOf
		says  string
	}{{true, same, ""}, {true, away, ""}, {false, other, "data of the nodes differs"}, {false, behind, "could not be compared"}} {
		err := disagreement(node.Agreement{Agree: c.agree, Nodes: []node.StateOf{one, c.with}})
		if (err == nil) != (c.says == "") || err != nil && !strings.Contains(err.Error(), c.says) {
			t.Errorf("%+v: %v", c.with, err)
		}
	}
}
