package nodecmd

import (
	"context"
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/members/nodekey"
	"github.com/spf13/cobra"
)

// ProtectCommand returns "keyferry protect".
func ProtectCommand(a *base.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "protect file|passphrase|tpm",
		Short: "Choose what protects the authentication codes that this node stores",
		Long: `Choose what protects the node key. That key encrypts the node's TLS key and the authentication codes
that the node stores: those of generated and stored slots, and that of the admin token.

  file        the key is stored in a file (default). The node starts automatically. Anyone who
              has the disk has the codes.
  passphrase  asks for a passphrase. After each start the node stays sealed until somebody runs
              "keyferry unseal". If its configuration has passphrase_file in the section [seal],
              the node reads the passphrase from that file instead.
  tpm         the TPM 2.0 of the machine protects the key. The node starts automatically, and the
              disk alone does not reveal the codes. If the TPM is cleared or replaced, the stored
              codes are lost.

"keyferry protect tpm --node all" protects each node whose key is in a plain file. Every other change
is made on the node itself. A node that joins follows the protection of the others.

The command creates a new node key and replaces the generated codes of this node's slots, so that an
earlier copy of the node key, as in a snapshot, opens none of them. Applications get the new codes as
with "keyferry slots rotate-code". If a code cannot be replaced yet, the exit status is 3, and the
node keeps trying. A crash during the command does no harm.

To change the passphrase, run "keyferry protect passphrase" again.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := a.Client().Check(api.SetProtection.Operation); err != nil {
				return err
			}

			if c.Flags().Changed("node") && args[0] != model.ByTPM {
				return base.UsageError("--node works only with tpm: choose any other protection on each node itself")
			}

			v, err := setProtection(c.Context(), a, args[0])
			if err := a.Show(v, err, func(row func(...any)) { sealingTable(v.Sealing, row) }); err != nil {
				return err
			}
			if len(v.OldCodes) == 0 {
				return nil
			}
			return a.Found(c, `the earlier node key still opens the authentication code of %s. The node keeps trying to replace it; `+
				`"keyferry slots rotate-code SLOT" says what prevents that`, text.And(v.OldCodes))
		},
	}
	return a.OnNodes(c)
}

// setProtection asks for the passphrase, if the protection has one.
func setProtection(ctx context.Context, a *base.App, by string) (v api.SetProtectionResponse, err error) {
	q := api.SetProtectionRequest{By: by}
	if by == model.ByPassphrase {
		prompt := fmt.Sprintf("New passphrase of the node key (at least %d characters)", nodekey.MinPassphrase)
		if q.Passphrase, err = a.NewCheckedSecret(prompt, nodekey.CheckPassphrase); err != nil {
			return v, err
		}
	}
	return api.SetProtection.Call(ctx, a.Client(), q)
}

// sealingTable prints what protects the node key.
func sealingTable(s nodekey.Sealing, row func(...any)) {
	row("Authentication codes", "encrypted with "+s.Where)
	row("", s.Risk)
}
