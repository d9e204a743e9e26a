package slotpages

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/fsm"
)

func TestClosedSlotNamesClients(t *testing.T) {
	s := &fsm.State{SigningClients: map[string]fsm.SigningClient{"ca": {Slot: "root"}, "web": {Slot: "other"}}}
	if got := (closedSlot{Label: "root"}).programs(s); !slices.Equal(got, []string{"ca"}) {
		t.Errorf("used by %v", got)
	}
}
