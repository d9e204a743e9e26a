package keycmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/spf13/cobra"
)

func keysAccept(a *base.App) *cobra.Command {
	var reason string
	var withdraw bool
	c := &cobra.Command{
		Use:   "accept [SLOT] KEY {--reason TEXT | --withdraw}",
		Short: "Accept that a key stays in its HSM, and that no backup restores it",
		Long: `Accept that a key stays where it is, because Keyferry cannot copy it. No new backup can contain such
a key: unless an earlier one does, no backup restores it. The key is no longer reported as missing
on nodes or in backups; your name and the reason are recorded. The key is reported again after
--withdraw, or once it can be copied, appears on another token, or is gone. If its backup becomes
outdated or is lost, that is reported until you accept the key again.

SLOT can be omitted if only one slot has a key with that name. "keyferry keys list --show stuck"
lists such keys that nodes lack, and "keyferry backup coverage" those that backups lack.`,
		Args: cobra.RangeArgs(1, 2),
		RunE: func(c *cobra.Command, args []string) (err error) {
			if withdraw == (strings.TrimSpace(reason) != "") {
				return base.UsageError("nothing was changed: give the reason with --reason, or use --withdraw to have the key reported again")
			}

			if len(args) == 1 {
				slot, err := slotOfKey(c.Context(), a, args[0])
				if err != nil {
					return err
				}
				args = []string{slot, args[0]}
			}

			before := lookupKey(c.Context(), a, base.KeyRef(args))
			var k *coverage.KeyCoverage
			if withdraw {
				k, err = api.ReportKeyAgain.Call(c.Context(), a.Client(), base.KeyRef(args))
			} else {
				k, err = api.AcceptKey.Call(c.Context(), a.Client(), api.AcceptKeyRequest{KeyRef: base.KeyRef(args), Reason: reason})
			}
			if err != nil {
				return err
			}
			if k == nil {
				return errors.New("the decision was recorded, but no node has the key any more")
			}

			a.Result = k
			if withdraw {
				_, err = fmt.Fprintf(a.Out, "The key with the fingerprint %s is reported again where nodes or backups lack it.\n", k.Key.Fingerprint)
				return err
			}

			_, err = fmt.Fprintf(a.Out, "The key with the fingerprint %s stays on %s and is no longer reported as missing.\n",
				k.Key.Fingerprint, strings.Join(k.Holders, ", "))
			if before.BackedUp.Status != "" {
				fmt.Fprintf(a.Out, "Without its HSM, it %s.\n", base.Printable(before.BackedUp.Words()))
			}
			return err
		},
	}

	c.Flags().StringVar(&reason, "reason", "", "why it stays, as `text` that is recorded")
	c.Flags().BoolVar(&withdraw, "withdraw", false, "have the key reported again")
	return c
}

// slotOfKey returns the only slot that has a key with this label, ID or fingerprint.
func slotOfKey(ctx context.Context, a *base.App, name string) (string, error) {
	list, err := api.ListKeys.Call(ctx, a.Client(), api.ListKeysRequest{Text: name})
	if err != nil {
		return "", err
	}

	var slots []string
	for _, k := range list {
		low := strings.ToLower(name)
		called := k.Key.Label == name || k.Key.ID == low || (len(low) >= 8 && strings.HasPrefix(k.Key.Fingerprint, low))
		if called && !slices.Contains(slots, k.Slot) {
			slots = append(slots, k.Slot)
		}
	}

	switch len(slots) {
	case 0:
		return "", fmt.Errorf("no node has a key with the label, ID or fingerprint %q", name)
	case 1:
		return slots[0], nil
	}
	return "", fmt.Errorf("nothing was changed: the slots %s all have a key %q. Name the slot before the key", strings.Join(slots, ", "), name)
}
