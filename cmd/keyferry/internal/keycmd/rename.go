package keycmd

import (
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/keys/inventory"
	"github.com/spf13/cobra"
)

func keysRename(a *base.App) *cobra.Command {
	var n inventory.NewNames
	c := &cobra.Command{
		Use:   "rename SLOT KEY [LABEL] [--id HEX]",
		Short: "Change the label or ID of a key",
		Long: `Change the label or ID of a key on this node's token, and of its public key and certificates.
Programs that look for the old names no longer find it. The other nodes rename their copies if
the slot's keys are copied automatically or after release. Otherwise they keep the old names.`,
		Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			if n.Label == "" && n.ID == "" {
				return base.UsageError("give the new label, or the new ID with --id, or both")
			}
			done, err := api.RenameKey.Call(c.Context(), a.Client(), api.RenameKeyRequest{KeyRef: base.KeyRef(args), NewNames: n})
			if err != nil {
				return err
			}
			a.Result = done
			fmt.Fprintf(a.Out, "The key with the fingerprint %s was renamed on %s%s.\n", done.Fingerprint, done.Node, alsoOn(done.SameToken, "it was renamed there, too"))
			return nil
		},
	}
	c.Flags().StringVar(&n.Label, "label", "", "new `label` (CKA_LABEL)")
	c.Flags().StringVar(&n.ID, "id", "", "new `ID` (CKA_ID), hexadecimal")
	return c
}
