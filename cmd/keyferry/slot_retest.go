package main

import (
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/node/modules"
	"github.com/spf13/cobra"
)

func (a *app) slotTest() *cobra.Command {
	return a.dataFlag(&cobra.Command{
		Use:   "test LABEL",
		Short: "Test again what the HSM allows for the keys of a slot",
		Long: `Test again whether keys of a slot can be copied to this node and from it. Use this after you have
changed a policy of the HSM: the node does not notice that immediately, and tests again only once a
day.

The test leaves nothing on the token. The HSM's module restarts, and open slots stay open.`,
		Args: cobra.ExactArgs(1),
		RunE: call(a, api.TestSlot, slotArg, func(t modules.SlotTest, row func(...any)) {
			can := map[string]string{hsm.OnlySend: "yes", hsm.OnlyReceive: "yes"}
			for _, l := range t.Limits {
				can[l.Way] = "no: " + l.Why + " " + l.Remedy
			}
			row("Slot", t.Slot)
			row("Node", t.Node)
			row("Private keys can leave", can[hsm.OnlySend])
			row("Private keys can come", can[hsm.OnlyReceive])
			for _, b := range t.Abilities {
				row("Can "+b.Name, abilityWord(b))
			}
		}),
	})
}

func abilityWord(b hsm.Ability) string {
	if b.OK {
		return "yes"
	}
	return "no: " + b.Why()
}
