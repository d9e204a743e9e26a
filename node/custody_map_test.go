package node

import (
	"testing"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/custody"
)

func TestCustodyMap(t *testing.T) {
	s, _ := forecastState0()
	slot := s.Slots["auto"]
	slot.RotateEvery = 90
	s.Slots["auto"] = slot
	list := custody.CustodyMap(s)
	if len(list) != 2 || list[0].Slot != "auto" || list[0].Protector != cluster.ByFile || list[0].Rotate != 90 || list[0].Due.IsZero() {
		t.Errorf("custody: %+v", list)
	}
	if hand := list[1]; hand.Mode != cluster.Manual || hand.Protector != "" || !hand.Due.IsZero() {
		t.Errorf("a manual slot: %+v", hand)
	}
}
