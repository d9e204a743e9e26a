package slotpages

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
)

func TestSlotOffers(t *testing.T) {
	seats := func(change func(*model.Seat)) func(*model.Slot) {
		return func(slot *model.Slot) {
			for name, seat := range slot.Seats {
				change(&seat)
				slot.Seats[name] = seat
			}
		}
	}

	mode := func(mode string) func(*model.Slot) { return seats(func(s *model.Seat) { s.Mode = mode }) }
	for name, c := range map[string]struct {
		change  func(*model.Slot)
		modules string
		want    string // mode and module, or the link
		note    string
	}{
		"generated":         {mode(model.Generated), "luna softhsm", "generated softhsm", ""},
		"another module":    {mode(model.Generated), "luna", "generated luna", ""},
		"unknown modules":   {mode(model.Generated), "luna nss", "/new-slot?label=Slot01", "several modules"},
		"manual":            {mode(model.Manual), "softhsm", "manual softhsm", "one code activates it everywhere"},
		"shared":            {mode(model.Shared), "softhsm", "manual softhsm", "set the custodians"},
		"a key domain":      {func(s *model.Slot) { s.Domain.ID = "d" }, "softhsm", "generated softhsm", "key domain"},
		"by package file":   {func(s *model.Slot) { s.Sync.Mode = model.ByHand }, "softhsm", "generated softhsm", "not copied until"},
		"one token for all": {seats(func(s *model.Seat) { s.Serial = "1" }), "softhsm", "/hsm", "take over"},
		"after a restore":   {func(s *model.Slot) { s.Vacant = append(s.Vacant, model.Vacancy{Node: "node1"}) }, "softhsm", "/new-slot?label=Slot01", "lost"},
	} {
		v := pagetest.PlainSituation(3, 1, 0)
		slot := v.State.Slots["Slot01"]
		delete(slot.Seats, "node1")
		slot.Sync.Mode = model.Automatic
		seats(func(s *model.Seat) { s.Serial = s.Node })(&slot)
		c.change(&slot)
		v.State.Slots["Slot01"] = slot
		o := newSlotOffer(v, "Slot01", strings.Fields(c.modules), slots.Return{})
		got := o.Link.Path
		notes := strings.Join(o.Notes, " ")
		if got == "" {
			got = o.Mode + " " + o.Module
		}

		if got != c.want || !strings.Contains(notes, c.note) || (c.note == "" && notes != "") {
			t.Errorf("%s: %s, %q", name, got, notes)
		}
	}
}
