package fsm

import (
	"slices"
	"strings"
	"time"
)

// Before ProtocolPromises, nothing noted when an application ceased to get the codes of a slot. This file derives Slot.DeliveryEnded from
// the audit log when a cluster reaches that protocol. What the log does not rule out counts as having happened.

// recallDeliveries sets DeliveryEnded in all slots, if the step from before to s is the one to ProtocolPromises.
func (s *State) recallDeliveries(before *State) {
	if before.Protocol() >= ProtocolPromises || s.Protocol() < ProtocolPromises {
		return
	}

	ends := s.pastDeliveries()
	for _, slot := range s.allSlots() {
		var last time.Time
		for _, end := range ends {
			if end.concerns(slot) && end.time.After(last) {
				last = end.time
			}
		}

		if last.After(slot.DeliveryEnded) {
			slot.DeliveryEnded = last
			s.putLabeled(slot)
		}
	}
}

// A pastDelivery is what the audit log tells about the settings of an application.
type pastDelivery struct {
	delivers bool
	anySlot  bool      // the log does not tell its slots
	slots    []string  // all that it has had so far, because an entry omits a label that has no slot at the time
	time     time.Time // when the settings were changed or removed
}

// pastDeliveries returns the earlier settings under which applications may have got codes.
func (s *State) pastDeliveries() (ends []pastDelivery) {
	var unlogged pastDelivery // of an application before its first entry
	if len(s.Audit) > 0 && s.Audit[0].Seq > 1 {
		unlogged = pastDelivery{delivers: true, anySlot: true, time: s.Audit[0].Time}
		ends = append(ends, unlogged)
	}

	apps := map[string]pastDelivery{}
	for _, e := range s.Audit {
		removes := e.Act == new(RemoveApp).Kind()
		if e.Result != Done || (e.Act != appPut && !removes) {
			continue
		}

		app, logged := apps[e.Object]
		if !logged {
			app = unlogged
		}
		if app.delivers {
			app.time = e.Time
			ends = append(ends, app)
		}

		if removes {
			apps[e.Object] = pastDelivery{}
			continue
		}

		app.delivers = strings.Contains(e.Detail, "codes go to") // see Delivery.describe
		app.anySlot = app.anySlot || !e.Scoped
		app.slots = slices.Compact(slices.Sorted(slices.Values(slices.Concat(app.slots, e.Slots.Items()))))
		apps[e.Object] = app
	}
	return ends
}

// concerns reports whether the application may have got a code that a token of the slot still has.
func (d pastDelivery) concerns(slot Slot) bool {
	other := func(id string) bool { return id != slot.ID() }
	for _, seat := range slot.Seats {
		if slices.ContainsFunc(seat.From.Items(), other) { // it may have kept its code from that slot
			return true
		}
	}

	named := d.anySlot || slices.Contains(d.slots, slot.Label)
	return named && !d.time.Before(slot.Created)
}
