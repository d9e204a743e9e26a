package keycmd

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func destroyedTable(list []model.Destruction, row func(...any)) {
	row("LABEL", "SLOT", "FINGERPRINT", "REQUESTED", "BY", "NODE", "DESTROYED", "", base.IfEmpty("No destroyed keys were found."))
	for _, d := range list {
		if len(d.Nodes) == 0 {
			row(base.OrDash(d.Key.Label), d.Slot, d.Key.Fingerprint, base.Ago(d.Time), d.By, "-", "no node had it", "")
		}
		for _, name := range slices.Sorted(maps.Keys(d.Nodes)) {
			n := d.Nodes[name]
			state := "not yet"
			if !n.Time.IsZero() {
				state = base.Ago(n.Time)
			}
			row(base.OrDash(d.Key.Label), d.Slot, d.Key.Fingerprint, base.Ago(d.Time), d.By, name, state, n.Problem)
		}
	}
}

func keysForgetDestroyed(a *base.App) *cobra.Command {
	var before string
	var yes bool
	c := &cobra.Command{
		Use:   "forget-destroyed --before DATE",
		Short: "Forget old orders to destroy keys, to make room for new ones",
		Long: `Forget the orders to destroy keys that were given before a day (UTC) and are carried out. Copies of
these keys that appear later are no longer destroyed, and backups restore them without a confirmation.
The audit log is not changed. This is needed only if an alert says that the list is almost full.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			day, err := time.Parse(time.DateOnly, before)
			if err != nil {
				return base.UsageError("nothing was forgotten: --before needs a date such as 2026-01-01, not %q", before)
			}

			a.RequireAnswer(yes)
			done, err := api.ForgetDestroyedKeys.Call(c.Context(), a.Client(), api.ForgetDestroyedKeysRequest{Before: day})
			if err == nil {
				a.Result = done
				_, err = fmt.Fprintf(a.Out, "Done. The cluster still has %s.\n", base.Count(done.Left, "order"))
			}
			return err
		},
	}

	c.Flags().StringVar(&before, "before", "", "the first `date` whose orders stay, such as 2026-01-01")
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return c
}
