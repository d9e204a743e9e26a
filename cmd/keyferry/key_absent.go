package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/sys/text"
	"github.com/spf13/cobra"
)

func (a *app) keysVanished() *cobra.Command {
	return &cobra.Command{
		Use:   "vanished",
		Short: "List the keys whose last copy is gone without a decision",
		Long: `List the keys whose last copy is gone although nobody has decided that: another program has deleted
it, or it was only on a node or token that the cluster no longer has. An alert stays until each is
back ("keyferry keys restore") or its loss is confirmed ("keyferry keys confirm-loss").`,
		Args: cobra.NoArgs,
		RunE: call(a, api.ListVanishedKeys, nil, func(list []cluster.Vanished, row func(...any)) {
			row("LABEL", "SLOT", "FINGERPRINT", "VANISHED", "THE KEY")
			for _, v := range list {
				row(orDash(v.Key.Label), v.Slot, fmt.Sprintf("%.16s", v.Key.Fingerprint), ago(v.Time), v.Words())
			}
		}),
	}
}

func (a *app) keysRestore() *cobra.Command {
	var q restoreFlags
	c := &cobra.Command{
		Use:   "restore SLOT KEY",
		Short: "Restore a vanished or destroyed key from its backup",
		Long: `Restore a key that no node has any more to this node's token, from the best stored backup that has
it. It asks for the recovery code. Other nodes then get the key as the slot synchronizes keys.
To restore from a file of your choice, use "keyferry backup restore".`,
		Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			k, err := api.GetAbsentKey.Call(c.Context(), a.client(), keyRef(args))
			switch {
			case err != nil:
				return err
			case k.Destruction != nil && !q.destroyed:
				return fmt.Errorf("nothing was restored: the key %s %s. To confirm that you want it back, add --destroyed", k.Name(), k.Why)
			case k.Stored == "":
				return fmt.Errorf("the key %s was not restored: %s", k.Name(), k.Problem)
			}
			fmt.Fprintf(a.err, "Backup %s in %s\n", printable(k.Backup.File), k.Backup.Target)
			if k.NameTaken {
				fmt.Fprintln(a.err, `Warning: another key of the slot has its ID, or a label that they may not share. Rename that key first, with "keyferry keys rename" (--id changes its ID).`)
			}
			if k.DrillFailed {
				fmt.Fprintln(a.err, "Warning: the key has failed in a drill. If this fails too, try an older backup, or a node with another HSM.")
			}
			if k.Outdated {
				fmt.Fprintln(a.err, "Warning: it has the key with earlier names or certificates. No stored backup has the last ones.")
			}
			q.slots, q.keys = []string{k.Slot}, []string{k.Key.Fingerprint}
			return a.restoreKeysFrom(c.Context(), backupSource{stored: k.Stored}, q)
		},
	}
	c.Flags().BoolVar(&q.destroyed, "destroyed", false, "confirm that a key comes back that was destroyed on every node")
	c.Flags().BoolVar(&q.dryRun, "dry-run", false, "show what would be restored, and change nothing")
	c.Flags().BoolVar(&q.reader, "reader", false, "read the smart cards that protect the keys in readers of this machine")
	q.cards.library(c)
	return c
}

func (a *app) keysConfirmLoss() *cobra.Command {
	var reason string
	var all, yes, certificate bool
	c := &cobra.Command{
		Use:   "confirm-loss SLOT (KEY... | --all) --reason TEXT",
		Short: "Confirm that vanished keys are no longer needed",
		Long: `Confirm that keys which have vanished are no longer needed. Their alert ends, they are listed with the
destroyed keys, and their last backups may be deleted automatically from then on.

With --certificate, confirm that keys whose certificates have vanished need none. The keys stay.`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(c *cobra.Command, args []string) (err error) {
			slot, keys := args[0], args[1:]
			switch {
			case certificate && (all || len(keys) == 0):
				return usageError("nothing was confirmed: with --certificate, name the keys after the slot, without --all")
			case all == (len(keys) > 0):
				return usageError("nothing was confirmed: either name the keys after the slot, or add --all")
			case strings.TrimSpace(reason) == "":
				return usageError("nothing was confirmed: give the reason with --reason")
			}
			names, what := keys, "key"
			if certificate {
				what = "certificate"
			}
			if all {
				if keys, names, err = a.vanishedIn(c.Context(), slot); err != nil {
					return err
				}
			}
			if err := a.confirm(yes || certificate, "The last backups of "+printable(text.Some(names, 10))+" may then be deleted. Confirm the loss?"); err != nil {
				return err
			}
			var confirmed []cluster.Vanished
			for some := range slices.Chunk(keys, cluster.MaxConfirmedKeys) {
				q := api.ConfirmKeyLossRequest{SlotRef: slotRef(args), Keys: some, Reason: reason, Certificate: certificate}
				lost, err := api.ConfirmKeyLoss.Call(c.Context(), a.client(), q)
				if err != nil {
					return err
				}
				confirmed = append(confirmed, lost...)
				a.result = confirmed
				fmt.Fprintf(a.out, "The loss of %s in slot %s is confirmed.\n", count(len(lost), what), slot)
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

// vanishedIn returns the fingerprints and names of the keys that have vanished from a slot.
func (a *app) vanishedIn(ctx context.Context, slot string) (fingerprints, names []string, err error) {
	list, err := api.ListVanishedKeys.Call(ctx, a.client(), api.Page{})
	for _, v := range list {
		if v.Slot == slot {
			fingerprints, names = append(fingerprints, v.Key.Fingerprint), append(names, cmp.Or(v.Key.Label, v.Key.ID))
		}
	}
	if err == nil && len(names) == 0 {
		err = fmt.Errorf("no key has vanished from slot %q", slot)
	}
	return fingerprints, names, err
}

func (a *app) keysWithdrawDestruction() *cobra.Command {
	return &cobra.Command{
		Use:   "withdraw-destruction SLOT KEY",
		Short: "Withdraw an order to destroy a key that no node has carried out",
		Long: `Withdraw an order to destroy a key. This is possible until the first node has destroyed its copy,
for example while the slot is closed. After that, use "keyferry keys restore".`,
		Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			d, err := api.WithdrawDestruction.Call(c.Context(), a.client(), keyRef(args))
			if err == nil {
				a.result = d
				_, err = fmt.Fprintf(a.out, "The order is withdrawn. The key %s (%s) stays.\n", printable(d.Key.Label), d.Key.Fingerprint)
			}
			return err
		},
	}
}

func (a *app) keysForgetDestroyed() *cobra.Command {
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
				return usageError("nothing was forgotten: --before needs a date such as 2026-01-01, not %q", before)
			}
			if err := a.confirm(yes, "Keys that were destroyed before "+before+" can then come back. Forget their orders?"); err != nil {
				return err
			}
			done, err := api.ForgetDestroyedKeys.Call(c.Context(), a.client(), api.ForgetDestroyedKeysRequest{Before: day})
			if err == nil {
				a.result = done
				_, err = fmt.Fprintf(a.out, "Done. The cluster still has %s.\n", count(done.Left, "order"))
			}
			return err
		},
	}
	c.Flags().StringVar(&before, "before", "", "the first `date` whose orders stay, such as 2026-01-01")
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return c
}
