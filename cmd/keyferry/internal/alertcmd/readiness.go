package alertcmd

import (
	"context"
	"errors"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/status/readiness"
	"github.com/spf13/cobra"
)

type readinessFlags struct {
	accept, withdraw, reason, slot string
	check                          bool
}

// ReadinessCommand returns "keyferry readiness".
func ReadinessCommand(a *base.App) *cobra.Command {
	var f readinessFlags
	c := &cobra.Command{
		Use:   "readiness",
		Short: "List what is still open before production, or accept the risk of an item",
		Long: `List the steps of the setup, and the weaknesses that you can close. Each item is open, closed, or accepted
with a name and a reason. An acceptance covers only what is true now, so the item reopens if it applies to
a further node, token or person.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if err := f.validate(); err != nil {
				return err
			}

			switch {
			case f.accept != "":
				return acceptRisk(c.Context(), a, f)
			case f.withdraw != "":
				_, err := api.WithdrawRisk.Call(c.Context(), a.Client(), api.RiskRef{Item: f.withdraw, Slot: f.slot})
				return a.Say(err, "The item "+f.withdraw+" is no longer accepted.")
			}
			return listReadiness(c.Context(), a, f.check)
		},
	}

	c.Flags().BoolVar(&f.check, "check", false, "exit with status 3 if an item is open, or if this node may lack the latest changes")
	c.Flags().StringVar(&f.accept, "accept", "", "accept the risk of this open `item`")
	c.Flags().StringVar(&f.reason, "reason", "", "the `text` that says why it is accepted")
	c.Flags().StringVar(&f.withdraw, "withdraw", "", "withdraw the acceptance of this `item`")
	c.Flags().StringVar(&f.slot, "slot", "", "accept or withdraw only for the slot with this `label`")
	return c
}

func (f readinessFlags) validate() error {
	changes := f.accept != "" || f.withdraw != ""
	switch {
	case f.accept != "" && f.withdraw != "":
		return base.UsageError("give either --accept or --withdraw")
	case (f.accept == "") != (strings.TrimSpace(f.reason) == ""):
		return base.UsageError("give --accept and --reason together")
	case f.slot != "" && !changes:
		return base.UsageError("--slot needs --accept or --withdraw")
	case f.check && changes:
		return base.UsageError("--check only lists: leave out --accept and --withdraw")
	}
	return nil
}

func acceptRisk(ctx context.Context, a *base.App, f readinessFlags) error {
	q := api.AcceptRiskRequest{RiskRef: api.RiskRef{Item: f.accept, Slot: f.slot}, Reason: f.reason}
	_, err := api.AcceptRisk.Call(ctx, a.Client(), q)
	return a.Say(err, "The item "+f.accept+" is accepted as it is now.")
}

func listReadiness(ctx context.Context, a *base.App, check bool) error {
	r, err := api.GetReadiness.Call(ctx, a.Client(), api.None{})
	if err := a.Show(r, err, func(row func(...any)) { readinessRows(r, row) }); err != nil {
		return err
	}

	switch {
	case check && r.Open > 0:
		return base.WithStatus(base.ExitNo, errors.New("the cluster is not ready for production"))
	case check && r.Outdated:
		return base.WithStatus(base.ExitNo, errors.New("this node may lack the latest changes"))
	}
	return nil
}

func readinessRows(r readiness.Report, row func(...any)) {
	row(r.Summary() + ".")
	for _, state := range []readiness.State{readiness.Open, readiness.Accepted} {
		for _, item := range r.In(state) {
			row("")
			itemRows(item, row)
		}
	}

	if text := r.AcceptedKeysText(); text != "" {
		row("")
		base.PrintParagraph("", text, row)
		row("    keyferry keys list --show accepted")
	}

	var closed []string
	for _, item := range r.In(readiness.Closed) {
		if item.Unconfirmed {
			item.ID += " (not confirmed now)"
		}
		closed = append(closed, item.ID)
	}

	if len(closed) > 0 {
		row("")
		base.PrintParagraph("", "Closed: "+strings.Join(closed, ", "), row)
	}
}

func itemRows(item readiness.Item, row func(...any)) {
	const indent = "    "
	row(item.ID + " is " + string(item.State) + ": " + item.Title)
	base.PrintParagraph(indent, item.Risk+" "+item.Detail, row)
	for _, text := range item.AcceptanceTexts() {
		base.PrintParagraph(indent, text, row)
	}

	switch {
	case item.State != readiness.Open:
	case item.Command != "":
		row(indent + item.Command)
	case item.Path != "":
		row(indent + "In WebConf: " + item.Path)
	}
}
