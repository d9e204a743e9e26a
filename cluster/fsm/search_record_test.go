//go:build !race

package fsm_test

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

// Anybody who manages a client may switch its record on. Switching it off is a gain.

var recordMoves = []generator{
	{"switch the record", onClients, func(w *world, add adder) {
		if len(w.s.Clients) == 0 || w.s.Protocol() < model.MinProtocol {
			return
		}

		c := w.s.Clients[slices.Min(slices.Collect(maps.Keys(w.s.Clients)))] // further clients would only multiply the states
		add("of "+c.Name, func(t *turn) bool {
			changed := t.command(&commands.ChangeClient{Name: c.Name, Slot: c.Slot, Keys: c.Keys, Uses: c.Uses, Until: c.Until, PerMinute: c.PerMinute,
				Rights: c.Rights, NewKeys: c.NewKeys, Replaces: c.Version, Record: !c.Record})
			if changed && !t.s.Clients[c.Name].Record && c.Record {
				t.done |= dropsRecord
			}
			return changed
		})
	}},
}
