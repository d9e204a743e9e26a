package keycmd

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/spf13/cobra"
)

func keysCreate(a *base.App) *cobra.Command {
	var q api.CreateKeyRequest
	n := &q.NewKey
	c := &cobra.Command{
		Use:     "create SLOT LABEL",
		Aliases: []string{"generate"},
		Short:   "Create a key",
		Long: `Create a key in the HSM of this node. The other nodes get it as the slot's synchronization says,
and it can be backed up. Types are those that the HSM offers: ec-p256, ec-p384, ec-p521, rsa-2048,
rsa-3072, rsa-4096, ed25519, ml-dsa-44, ml-dsa-65, ml-dsa-87, ec-secp256k1, and the Brainpool curves
from ec-brainpoolp256r1 to ec-brainpoolp512t1. Secret keys are aes-128, aes-192, aes-256, hmac-256,
hmac-384 or hmac-512. A key of the type aes-256-wrap only wraps the data keys of PKCS#11 clients.

With --non-extractable, Keyferry can neither copy the key nor back it up. The HSM's own tools may still
copy it, as sc-hsm-tool does on a card with a DKEK. A TPM, a YubiKey and Cloud KMS
create only such keys, so a script must give --non-extractable there. It must also do so for a type
that the HSM has failed to export in the node's self-test.

On a YubiKey, give --piv-slot instead of a label. The YubiKey's management key is read
from the terminal or from standard input, and is not stored. If the PIV slot is not free, a script
is refused, and must repeat the command with --accept-loss and the ID from the refusal.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			q.Slot = args[0]
			if n.Label == "" && q.PIVSlot == "" {
				return base.UsageError("name the key after the slot, or with --label: programs find it by that")
			}

			if q.PIVSlot != "" {
				if err := preparePIVSlot(c.Context(), a, &q); err != nil {
					return err
				}
			}

			return createKey(c.Context(), a, &q)
		},
	}

	c.Flags().StringVar(&n.Label, "label", "", "`name` of the key (CKA_LABEL)")
	c.Flags().StringVar(&n.Kind, "purpose", "", "its `purpose`: ca, ocsp or other; by default the first that the slot allows")
	c.Flags().StringVar(&n.Type, "type", issuing.DefaultType, "`type` of the key")
	c.Flags().StringVar(&n.ID, "id", "", "`ID` of the key (CKA_ID), hexadecimal; by default made from the label of a key pair")
	c.Flags().BoolVar(&n.Decrypt, "decrypt", false, "let an RSA key also decrypt, or an EC key also agree on secrets (ECDH)")
	c.Flags().BoolVar(&n.Uncertified, "no-certificate", false, "the key needs no certificate")
	c.Flags().BoolVar(&n.Escrow, "escrow", false, "also keep the key in escrow; if that fails, no key is created")
	c.Flags().BoolVar(&q.NotExtractable, "non-extractable", false, "create a key that Keyferry can neither copy nor back up")
	c.Flags().StringVar(&q.PIVSlot, "piv-slot", "", "`place` of the key on a YubiKey: 9a, 9d, or 82 to 95")
	return a.IfNotExists(c, func(c *cobra.Command, args []string) (*base.Existing, error) {
		q.Slot = args[0]
		return existingKey(c.Context(), a, q)
	})
}

// createKey creates a key and shows it, with the warnings that apply to it.
func createKey(ctx context.Context, a *base.App, q *api.CreateKeyRequest) error {
	if q.NewKey.Escrow {
		a.ReviewInScripts()
	}

	made, err := base.SendConfirmed(a, map[string]*bool{"not_extractable": &q.NotExtractable}, "--non-extractable", func() (issuing.Created, error) {
		return api.CreateKey.Call(ctx, a.Client(), *q)
	})
	for _, warning := range made.Warnings() {
		fmt.Fprintln(a.Err, "Warning: "+base.Printable(warning))
	}
	if err == nil && q.NewKey.Escrow {
		a.WarnOfEscrow(ctx, q.Slot, made.Fingerprint)
	}
	if err == nil && pubkey.IsMLDSA(made.Type) && !made.NotExtractable {
		warnOfBlocked(ctx, a, made)
	}

	return a.Show(made, err, func(row func(...any)) {
		row("Label", made.Label)
		row("ID", made.ID)
		row("Type", made.Type)
		row("Fingerprint", made.Fingerprint)
		row("Created on", made.Node)
		if made.NotExtractable {
			row("Non-extractable", "Keyferry can neither copy it nor back it up; the HSM's own tools may")
		}
	})
}

// warnOfBlocked names the nodes that a new key is not copied to, and why.
func warnOfBlocked(ctx context.Context, a *base.App, made issuing.Created) {
	d, err := api.GetKey.Call(ctx, a.Client(), api.KeyRef{Slot: made.Slot, Key: made.Fingerprint})
	if err != nil {
		fmt.Fprintln(a.Err, `It is not known whether all nodes can take the key: see "keyferry keys list --why".`)
		return
	}
	for _, node := range slices.Sorted(maps.Keys(d.Nodes)) {
		if way := d.Ways[node]; way == coverage.WayBlocked || (way == "" && (d.Nodes[node] == coverage.Missing || d.Nodes[node] == coverage.LeftOut)) {
			fmt.Fprintln(a.Err, base.Printable(fmt.Sprintf("The key is not copied to %s: %s.", node, d.Reasons[node])))
		}
	}
}

// preparePIVSlot asks for the management key.
func preparePIVSlot(ctx context.Context, a *base.App, q *api.CreateKeyRequest) error {
	offer, err := api.GetKeyOffer.Call(ctx, a.Client(), q.SlotRef)
	if err != nil {
		return err
	}

	if !slices.ContainsFunc(offer.PIVSlots, func(s issuing.PIVSlot) bool { return strings.EqualFold(s.Name, q.PIVSlot) }) {
		return nil // the node reports the error
	}

	a.ConfirmByReview()
	q.ManagementKey, err = a.AskManagementKey()
	return err
}
