package keycmd

import (
	"errors"
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func keysRemove(a *base.App) *cobra.Command {
	var confirm string
	c := &cobra.Command{
		Use:        "remove SLOT KEY --confirm NAME",
		Short:      "Remove a key from this node's token",
		SuggestFor: []string{"delete", "rm"},
		Long: `Remove a key from this node's token, with its public key and certificates. A script confirms
that by repeating its label, or its ID if it has no label, with --confirm.

Other nodes keep the key, and it is not copied back until somebody restores it ("keyferry keys
restore"). But nodes that see the same token, as in a network HSM, lose the key, too.

For the last copy in the cluster, a script is refused, and must repeat the command with --accept-loss and
the ID from the refusal. Copies on offline nodes and failed tokens do not count, nor do those that are
being removed.`,
		Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			a.ConfirmByReview()
			if confirm == "" && a.Loss == "" {
				return errors.New("nothing was removed: repeat the label of the key with --confirm")
			}

			q := api.RemoveKeyRequest{KeyRef: base.KeyRef(args), Name: confirm}
			done, err := api.RemoveKey.Call(c.Context(), a.Client(), q)
			if err != nil {
				return err
			}

			a.Result = done
			fmt.Fprintf(a.Out, "The key with the fingerprint %s was removed from %s%s.\n", done.Fingerprint, done.Node, alsoOn(done.SameToken, "it was removed there, too"))
			return nil
		},
	}
	c.Flags().StringVar(&confirm, "confirm", "", "the `label` or ID of the key, repeated")
	return c
}
