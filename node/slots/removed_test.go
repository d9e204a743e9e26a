package slots

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// People are told to delete a token only if its custodians are gone and no other node uses it.
func TestUnopenable(t *testing.T) {
	for _, c := range []struct {
		mode, other string // other is the serial number on node2
		delete      bool
	}{{model.Shared, "02", true}, {model.Shared, "01", false}, {model.Manual, "02", false}} {
		s := &state.State{Slots: map[string]model.Slot{"ca": {Label: "ca", Seats: map[string]model.Seat{"node2": {Serial: c.other}},
			Removed: model.RemovedParts{Tokens: []model.RemovedToken{{Node: "node1", Module: "hsm", Serial: "01", Mode: c.mode}}}}}}
		if why := unopenable(s, "node1", NewSlot{Label: "ca", Module: "hsm", Serial: "01"},
			"erase 01"); strings.Contains(why, "Delete the token with the HSM's own tool (erase 01)") != c.delete {
			t.Errorf("%+v: %q", c, why)
		}
	}
}
