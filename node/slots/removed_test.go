package slots

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/fsm"
)

// People are told to delete a token only if its custodians are gone and no other node uses it.
func TestUnopenable(t *testing.T) {
	for _, c := range []struct {
		mode, other string // other is the serial number on node2
		delete      bool
	}{{fsm.Shared, "02", true}, {fsm.Shared, "01", false}, {fsm.Manual, "02", false}} {
		s := &fsm.State{Slots: map[string]fsm.Slot{"ca": {Label: "ca", Seats: map[string]fsm.Seat{"node2": {Serial: c.other}},
			Former: fsm.Former{Tokens: []fsm.FormerToken{{Node: "node1", Module: "hsm", Serial: "01", Mode: c.mode}}}}}}
		if why := unopenable(s, "node1", NewSlot{Label: "ca", Module: "hsm", Serial: "01"},
			"erase 01"); strings.Contains(why, "Delete the token with the HSM's own tool (erase 01)") != c.delete {
			t.Errorf("%+v: %q", c, why)
		}
	}
}
