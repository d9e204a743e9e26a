package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/spf13/cobra"
)

func (a *app) keysDestroy() *cobra.Command {
	var label, reason string
	c := &cobra.Command{
		Use:        "destroy SLOT KEY --confirm LABEL",
		Short:      "Destroy a key on every node",
		SuggestFor: []string{"delete", "rm"},
		Long: `Destroy a key on every node, with its public key and the certificates that have its ID. A node
that is offline or whose slot is closed does so later, and copies that turn up are destroyed, too.
Confirm by repeating the label with --confirm; for a key without a label, use --confirm "".

Only a backup or escrow can bring the key back, and its backups may be deleted automatically from
then on. Without --confirm, the command says which of them has the key, and destroys nothing.`,
		Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			means := destructionWarning(a.lookupKey(c.Context(), keyRef(args)))
			if !c.Flags().Changed("confirm") {
				return fmt.Errorf("nothing was destroyed.%s To destroy the key, repeat its label with --confirm", means)
			}
			d, err := api.DestroyKey.Call(c.Context(), a.client(), api.DestroyKeyRequest{KeyRef: keyRef(args), Label: label, Reason: reason})
			if err != nil {
				return err
			}
			if a.result = d; len(d.Nodes) == 0 {
				_, err = fmt.Fprintf(a.out, "No node has the key %s (%s). A copy that appears later is destroyed.\n", printable(d.Key.Label), d.Key.Fingerprint)
				return err
			}
			_, err = fmt.Fprintf(a.out, "The key %[2]s (%[3]s) is destroyed on %[1]s as soon as the slot is active there. "+
				"\"keyferry keys destroyed\" shows the progress.%[4]s\n",
				strings.Join(slices.Sorted(maps.Keys(d.Nodes)), ", "), d.Key.Label, d.Key.Fingerprint, means)
			return err
		},
	}
	c.Flags().StringVar(&label, "confirm", "", "the `label` of the key, repeated")
	c.Flags().StringVar(&reason, "reason", "", "why, as `text` that is recorded")
	return c
}

func (a *app) keysDestroyed() *cobra.Command {
	return &cobra.Command{
		Use:   "destroyed",
		Short: "List destroyed keys, and the progress on each node",
		Args:  cobra.NoArgs,
		RunE: call(a, api.ListDestroyedKeys, nil, func(list []cluster.Destruction, row func(...any)) {
			row("LABEL", "SLOT", "FINGERPRINT", "REQUESTED", "BY", "NODE", "DESTROYED", "")
			for _, d := range list {
				if len(d.Nodes) == 0 {
					row(orDash(d.Key.Label), d.Slot, d.Key.Fingerprint, ago(d.Time), d.By, "-", "no node had it", "")
				}
				for _, name := range slices.Sorted(maps.Keys(d.Nodes)) {
					n := d.Nodes[name]
					state := "not yet"
					if !n.Time.IsZero() {
						state = ago(n.Time)
					}
					row(orDash(d.Key.Label), d.Slot, d.Key.Fingerprint, ago(d.Time), d.By, name, state, n.Problem)
				}
			}
		}),
	}
}
