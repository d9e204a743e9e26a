package keycmd

import (
	"context"
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func keysVanished(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "vanished",
		Short: "List the keys whose last copy is gone without a decision",
		Long: `List the keys whose last copy is gone although nobody has decided that: another program has deleted
it, or it was only on a node or token that the cluster no longer has. An alert stays until each is
back ("keyferry keys restore") or its loss is confirmed ("keyferry keys confirm-loss").`,
		Args: cobra.NoArgs,
		RunE: base.Call(a, api.ListVanishedKeys, nil, vanishedTable),
	}
}

func vanishedTable(list []fsm.Vanished, row func(...any)) {
	row("LABEL", "SLOT", "FINGERPRINT", "VANISHED", "THE KEY", base.IfEmpty("No vanished keys were found."))
	for _, v := range list {
		row(base.OrDash(v.Key.Label), v.Slot, fmt.Sprintf("%.16s", v.Key.Fingerprint), base.Ago(v.Time), v.Words())
	}
}

// vanishedIn returns the fingerprints of the keys that have vanished from a slot.
func vanishedIn(ctx context.Context, a *base.App, slot string) (fingerprints []string, err error) {
	list, err := api.ListVanishedKeys.Call(ctx, a.Client(), api.Page{})
	for _, v := range list {
		if v.Slot == slot {
			fingerprints = append(fingerprints, v.Key.Fingerprint)
		}
	}
	if err == nil && len(fingerprints) == 0 {
		err = fmt.Errorf("no key has vanished from slot %q", slot)
	}
	return fingerprints, err
}
