package node

import (
	"errors"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/node/hsms/modules"
)

// A restore that continues right after a restart must not ask for a module that is starting.
func TestStartingModuleIsNotMissing(t *testing.T) {
	n := &Node{healths: map[string]modules.Health{"up": {Up: true}, "starting": {}, "failed": {Err: errors.New("it does not load")}}}
	if got := slices.Sorted(slices.Values(n.modulesUp())); !slices.Equal(got, []string{"starting", "up"}) {
		t.Errorf("got %v", got)
	}
}
