package state

import (
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

// Before ProtocolPromises, nothing noted when an application ceased to get the codes of a slot. This file derives Slot.DeliveryEnded from
// the audit log when a cluster reaches that protocol. What the log does not rule out counts as having happened.

// A PastDelivery is what the audit log tells about the settings of an application.
type PastDelivery struct {
	delivers bool
	anySlot  bool      // the log does not tell its slots
	slots    []string  // all that it has had so far, because an entry omits a label that has no slot at the time
	Time     time.Time // when the settings were changed or removed
}

// PastDeliveries returns the earlier settings under which applications may have got codes.
func (s *State) PastDeliveries() (ends []PastDelivery) {
	var unlogged PastDelivery // of an application before its first entry
	if len(s.Audit) > 0 && s.Audit[0].Seq > 1 {
		unlogged = PastDelivery{delivers: true, anySlot: true, Time: s.Audit[0].Time}
		ends = append(ends, unlogged)
	}

	apps := map[string]PastDelivery{}
	for _, e := range s.Audit {
		removes := e.Act == new(commands.RemoveApp).Kind()
		if e.Result != model.Done || (e.Act != model.ActAppPut && !removes) {
			continue
		}

		app, logged := apps[e.Object]
		if !logged {
			app = unlogged
		}
		if app.delivers {
			app.Time = e.Time
			ends = append(ends, app)
		}

		if removes {
			apps[e.Object] = PastDelivery{}
			continue
		}

		app.delivers = strings.Contains(e.Detail, "codes go to") // see Delivery.describe
		app.anySlot = app.anySlot || !e.Scoped
		app.slots = slices.Compact(slices.Sorted(slices.Values(slices.Concat(app.slots, e.Slots.Items()))))
		apps[e.Object] = app
	}
	return ends
}

// Concerns reports whether the application may have got a code that a token of the slot still has.
func (d PastDelivery) Concerns(slot model.Slot) bool {
	other := func(id string) bool { return id != slot.ID() }
	for _, seat := range slot.Seats {
		if slices.ContainsFunc(seat.From.Items(), other) { // it may have kept its code from that slot
			return true
		}
	}

	named := d.anySlot || slices.Contains(d.slots, slot.Label)
	return named && !d.Time.Before(slot.Created)
}
