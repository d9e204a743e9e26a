package explore

import (
	"strings"

	"github.com/keyferry/keyferry/tools/explore/world"
)

var teamActions = []action{
	{name: "set-isolation", weight: 3, takes: aSeat, hows: []string{"on", "off"}, ops: "SetIsolation", run: setIsolation,
		when: func(w *world.World, t world.Target) bool {
			return w.Slots[t.Slot].Isolated == (t.How == "off")
		}},
	{name: "set-slot-policy", weight: 2, takes: aSeat, hows: []string{"key.destroy", "signing.add", "certificate.issue", "keys.restore", "slot.sync"},
		ops: "SetSlotPolicy", run: setSlotPolicy,
		when: func(w *world.World, t world.Target) bool {
			return !w.Policies[world.Policy{Act: t.How, Slot: t.Slot}]
		}},
}

func setIsolation(w *world.World, t world.Target) error {
	s := w.Slots[t.Slot]
	s.Isolated = t.How == "on"
	err := setSlot(w, t, s, "", "isolation", "--"+t.How)
	w.LockedOut = w.LockedOut || w.Named != ""
	return err
}

func setSlotPolicy(w *world.World, t world.Target) error {
	for _, name := range world.Team {
		if err := appoint(w, t.M, name, "crypto-officer", "="+strings.Join(world.SlotNames, ",")); err != nil {
			return err
		}
	}
	return putPolicy(w, t.M, world.Policy{Act: t.How, Slot: t.Slot})
}
