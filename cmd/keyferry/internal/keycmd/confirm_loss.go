package keycmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func keysConfirmLoss(a *base.App) *cobra.Command {
	var reason string
	var all, yes, certificate bool
	c := &cobra.Command{
		Use:   "confirm-loss SLOT (KEY... | --all) --reason TEXT",
		Short: "Confirm that vanished keys are no longer needed",
		Long: `Confirm that keys which have vanished are no longer needed. Their alert ends, they are listed with the
destroyed keys, and their last backups stay for 14 more days.

With --certificate, confirm that keys whose certificates have vanished need none. The keys stay.`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(c *cobra.Command, args []string) (err error) {
			slot := args[0]
			keys := args[1:]
			switch {
			case certificate && (all || len(keys) == 0):
				return base.UsageError("nothing was confirmed: with --certificate, name the keys after the slot, without --all")
			case all == (len(keys) > 0):
				return base.UsageError("nothing was confirmed: either name the keys after the slot, or add --all")
			case strings.TrimSpace(reason) == "":
				return base.UsageError("nothing was confirmed: give the reason with --reason")
			}

			what := "key"
			if certificate {
				what = "certificate"
			}

			if all {
				if keys, err = vanishedIn(c.Context(), a, slot); err != nil {
					return err
				}
			}

			if !certificate {
				a.RequireAnswer(yes)
			}

			var confirmed []model.Vanished
			for some := range slices.Chunk(keys, model.MaxConfirmedKeys) {
				q := api.ConfirmKeyLossRequest{SlotRef: base.SlotRef(args), Keys: some, Reason: reason, Certificate: certificate}
				lost, err := api.ConfirmKeyLoss.Call(c.Context(), a.Client(), q)
				if err != nil {
					return err
				}
				confirmed = append(confirmed, lost...)
				a.Result = confirmed
				fmt.Fprintf(a.Out, "The loss of %s in slot %s is confirmed.\n", base.Count(len(lost), what), slot)
			}

			return nil
		},
	}

	c.Flags().StringVar(&reason, "reason", "", "why they are no longer needed, as `text` that is recorded")
	c.Flags().BoolVar(&certificate, "certificate", false, "only the certificates of the keys have vanished")
	c.Flags().BoolVar(&all, "all", false, "all keys that have vanished from the slot")
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return c
}
