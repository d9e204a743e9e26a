package fsm

import (
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// recallDeliveries sets DeliveryEnded in all slots, if the step from before to s is the one to ProtocolPromises.
func recallDeliveries(s *state.State, before *state.State) {
	if before.Protocol() >= model.ProtocolPromises || s.Protocol() < model.ProtocolPromises {
		return
	}

	ends := s.PastDeliveries()
	for _, slot := range s.AllSlots() {
		var last time.Time
		for _, end := range ends {
			if end.Concerns(slot) && end.Time.After(last) {
				last = end.Time
			}
		}

		if last.After(slot.DeliveryEnded) {
			slot.DeliveryEnded = last
			putLabeled(s, slot)
		}
	}
}
