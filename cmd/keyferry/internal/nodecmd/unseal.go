package nodecmd

import (
	"errors"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/members/nodekey"
	"github.com/spf13/cobra"
)

// UnsealCommand returns "keyferry unseal".
func UnsealCommand(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "unseal",
		Short: "Unseal this node after a start",
		Long: `Unseal this node after a start, with the passphrase of its node key. The node then takes part in the
cluster again, and activates its generated and stored slots. If a TPM protects the key, no
passphrase is needed: the node asks the TPM again.`,
		Args: cobra.NoArgs,
		RunE: base.Call(a, api.Unseal, func(c *cobra.Command, _ []string) (q api.UnsealRequest, err error) {
			s, err := api.GetStatus.Call(c.Context(), a.Client(), api.None{})
			switch {
			case err != nil:
				return q, err
			case s.Sealing.Sealed == "":
				return q, errors.New("this node is not sealed")
			case s.Sealing.Protector == model.ByTPM:
				return q, nil
			}
			secret, err := a.Secrets("Passphrase of the node key")
			if err != nil {
				return q, err
			}
			return api.UnsealRequest{Passphrase: secret[0]}, nil
		}, func(s nodekey.Sealing, row func(...any)) {
			if s.Sealed == "" {
				row("Node", "unsealed")
			}
			sealingTable(s, row)
		}),
	}
}
