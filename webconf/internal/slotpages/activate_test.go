package slotpages

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster"
)

func TestClosedSlotNamesClients(t *testing.T) {
	s := &cluster.State{SigningClients: map[string]cluster.SigningClient{"ca": {Slot: "root"}, "web": {Slot: "other"}}}
	if got := (closedSlot{Label: "root"}).programs(s); !slices.Equal(got, []string{"ca"}) {
		t.Errorf("used by %v", got)
	}
}
