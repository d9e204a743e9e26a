package slots

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestApplicationThatCouldTakeCAKeys(t *testing.T) {
	app := model.App{Name: "ejbca", Slots: []string{"ca"}, Delivery: model.Delivery{Kind: model.DeliverFile}}
	for name, c := range map[string]struct {
		change func(*model.Slot)
		old    model.App
		want   bool
	}{
		"plain slot":       {change: func(*model.Slot) {}, want: true},
		"had no code":      {change: func(*model.Slot) {}, old: model.App{Slots: app.Slots}, want: true},
		"has the code":     {change: func(*model.Slot) {}, old: app},
		"key domain":       {change: func(s *model.Slot) { s.Domain.ID = "domain" }},
		"non-extractable":  {change: func(s *model.Slot) { s.Sync.Seal = true }},
		"no CA keys":       {change: func(s *model.Slot) { s.Settings = model.SlotSettings{Version: 1, Uses: []string{model.UseOther}} }},
		"people have code": {change: func(s *model.Slot) { s.Seats["node2"] = model.Seat{Mode: model.Manual} }},
	} {
		slot := model.Slot{Label: "ca", Seats: map[string]model.Seat{"node1": {Mode: model.Generated}}}
		c.change(&slot)

		s := &state.State{Slots: map[string]model.Slot{"ca": slot}, Apps: map[string]model.App{app.Name: c.old}}
		if got := ExposedBy(s, app); (len(got) > 0) != c.want {
			t.Errorf("%s: exposes %v", name, got)
		}
	}
}
