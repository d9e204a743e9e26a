package state

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// An application knows a code until that is replaced. This file records in Seat.KnownTo which applications no longer get the code of a token.

// AfterDelivery returns a slot after an application has changed from was to is, and whether that ends a delivery of its codes.
func AfterDelivery(slot model.Slot, was, is model.App, now time.Time) (_ model.Slot, ends bool) {
	ends = slot.Label != "" && was.GetsCodes(slot.Label) && !is.GetsCodes(slot.Label)
	for node, seat := range slot.Seats {
		if was.GetsCodeOf(slot.Label, seat) && !is.GetsCodeOf(slot.Label, seat) {
			slot.Seats = cow.With(slot.Seats, node, knownTo(seat, was.Name))
			ends = true
		}
	}

	if ends {
		slot.DeliveryEnded = now
	}
	return slot, ends
}

// AfterUnnamedDelivery returns a slot whose audit log shows that a delivery may have ended at some time.
func (s *State) AfterUnnamedDelivery(slot model.Slot, ended time.Time) model.Slot {
	slot.DeliveryEnded = ended
	for node, seat := range slot.Seats {
		// The log does not tell a change from a removal, so an application that still gets the codes may be the same one.
		if seat.Mode == model.Generated && !seat.CodeSince.After(ended) && !s.deliversCodes(slot.Label) {
			slot.Seats = cow.With(slot.Seats, node, knownTo(seat, model.UnnamedApp))
		}
	}
	return slot
}

// knownTo adds an application to Seat.KnownTo. Beyond the limit of applications, the oldest name gives way.
func knownTo(seat model.Seat, app string) model.Seat {
	names := slices.DeleteFunc(seat.KnownTo.Items(), func(name string) bool { return name == app })
	names = append(names, app)
	seat.KnownTo = model.ListOf(names[max(0, len(names)-model.MaxApps):]...)
	return seat
}

// A FormerApp is an application that knows the code of a token, although it no longer gets it.
type FormerApp struct {
	Name      string `json:"application"` // "*" if its name was not recorded
	Slot      string `json:"slot"`
	Node      string `json:"node"`
	Generated bool   `json:"generated"` // the node replaces the code; otherwise people have to
}

// FormerApps returns the applications that still know a code of a slot, by node.
func (s *State) FormerApps(label string) (list []FormerApp) {
	seats := s.Slots[label].Seats
	for _, node := range cow.SortedKeys(seats) {
		for _, name := range seats[node].KnownTo.Items() {
			if !s.Apps[name].GetsCodeOf(label, seats[node]) {
				list = append(list, FormerApp{Name: name, Slot: label, Node: node, Generated: seats[node].Mode == model.Generated})
			}
		}
	}
	return list
}

// formerAppGrants returns FormerApps as grants. They are only shown, because no command adds such access.
func (s *State) formerAppGrants(label string) (grants []access.Grant) {
	for _, app := range s.FormerApps(label) {
		grants = append(grants, access.Grant{Way: access.FormerApp, Name: app.Name, Slot: label, Node: app.Node})
	}
	return grants
}
