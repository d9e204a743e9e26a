package keysync

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

func TestFirstStepNamesTheOrigin(t *testing.T) {
	for want, backup := range map[string]*model.FromBackup{
		"the package from node1 is authentic and for this node: 2 keys": nil,
		"restoring 2 keys from the backup of node3":                     {Node: "node3"},
		"recovering 2 keys from escrow":                                 {Escrow: true},
	} {
		if got := firstStep("node1", 2, backup); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
