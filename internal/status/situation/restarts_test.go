package situation

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/node/apps"
)

// A wait that ends without help is no problem. Nodes that have stopped for the same cause are one.
func TestStoppedRestarts(t *testing.T) {
	failed := apps.Hold{Cause: "its restart failed on node1", Remedy: "Fix it."}
	v := &Situation{AppHolds: map[string]map[string]apps.Hold{
		"ejbca": {"node2": failed, "node3": failed, "node4": {Cause: "node4 does not answer"}},
		"nginx": {"node2": {Cause: "it waits for its turn"}},
	}}
	list := v.stoppedRestarts()
	if len(list) != 1 || list[0].Text != "The restart of application ejbca on node2 and node3 is postponed, because its restart failed on node1." || !strings.Contains(list[0].Remedy, failed.Remedy) {
		t.Errorf("%+v", list)
	}
}
