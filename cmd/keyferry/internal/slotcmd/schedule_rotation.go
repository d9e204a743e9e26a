package slotcmd

import (
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func slotRotation(a *base.App) *cobra.Command {
	var days int
	c := &cobra.Command{
		Use:     "schedule-rotation SLOT --days N",
		Aliases: []string{"rotation"},
		Short:   "Replace the generated authentication codes of a slot regularly, on all nodes",
		Long: `Replace the generated authentication codes of a slot automatically, on all nodes, at least every N days
(0: never). Each node does it at a different time, up to a tenth of N early but no more than a day,
so that applications do not all restart together. Changes wait while the slot is closed or a
package is created or imported.`,
		Args: cobra.ExactArgs(1),
		RunE: base.Call(a, api.SetRotation, base.FromArgs(func(args []string) api.SetRotationRequest {
			return api.SetRotationRequest{SlotRef: base.SlotRef(args), Days: days}
		}), func(r api.SetRotationResponse, row func(...any)) {
			row("Slot", r.Slot)
			row("New authentication codes", map[bool]string{true: "only on demand", false: fmt.Sprintf("every %d days", r.RotateEvery)}[r.RotateEvery == 0])
		}),
	}
	c.Flags().IntVar(&days, "days", 0, "maximum age of a code in `days`; 0: no limit")
	c.MarkFlagRequired("days")
	return c
}
