package situation

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/keys/keysync"
)

func TestRemovedKeysNameAnErasedToken(t *testing.T) {
	key := keysync.WaitingKey{Nodes: []string{"node2"}}
	key.Key.Fingerprint = "f1"
	for _, wiped := range []bool{false, true} {
		held := map[string]model.Inventory{"node2": {Gone: map[string]model.Gone{"f1": {Wiped: wiped}}}}
		v := &Situation{State: &state.State{Keys: map[string]map[string]model.Inventory{"ca": held}},
			Waiting: []keysync.Waiting{{Slot: "ca", Removed: []keysync.WaitingKey{key}}}}

		list := v.WaitingProblems()
		if len(list) != 1 || strings.Contains(list[0].Remedy, "This token was erased or initialized again: ca on node2.") != wiped {
			t.Errorf("wiped %t: %+v", wiped, list)
		}
	}
}
