package slotcmd

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/hsms/modules"
	"github.com/spf13/cobra"
)

func slotTest(a *base.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "test SLOT",
		Short: "Test again what the HSM allows for the keys of a slot",
		Long: `Test again whether keys of a slot can be copied to this node and from it. Use this after you have
changed the settings of the HSM. Otherwise the node notices most changes within a day, and the others within 30 days.

The test leaves nothing on the token. The HSM's module restarts, and active slots stay active.
On a small device or a distant HSM it takes a minute or more. A terminal shows its progress.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			slot := base.SlotRef(args)
			stop := a.ShowJob(c.Context(), "test", slot.Slot)
			t, err := api.TestSlot.Call(c.Context(), a.Client(), slot)
			stop()
			if err := a.Show(t, err, func(row func(...any)) { slotTestTable(t, row) }); err != nil || len(t.Limits) == 0 {
				return err
			}
			return a.Found(c, "private keys of slot %s cannot be copied both to and from %s", t.Slot, t.Node)
		},
	}
	return base.AddCheckFlag(c, "private keys cannot leave or cannot come")
}

func slotTestTable(t modules.SlotTest, row func(...any)) {
	can := map[string]string{hsm.OnlySend: "yes", hsm.OnlyReceive: "yes"}
	for _, l := range t.Limits {
		can[l.Way] = "no: " + l.Why + " " + l.Remedy
	}
	row("Slot", t.Slot)
	row("Node", t.Node)
	row("Private keys can leave", can[hsm.OnlySend])
	row("Private keys can come", can[hsm.OnlyReceive])
	for _, b := range t.Abilities {
		row("Can "+b.Name, base.AbilityWord(b))
	}
}
