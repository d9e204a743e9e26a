package slotpages

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestClosedSlotNamesClients(t *testing.T) {
	s := &state.State{Clients: map[string]model.Client{"ca": {Slot: "root"}, "web": {Slot: "other"}}}
	if got := (closedSlot{Label: "root"}).programs(s); !slices.Equal(got, []string{"ca"}) {
		t.Errorf("used by %v", got)
	}
}
