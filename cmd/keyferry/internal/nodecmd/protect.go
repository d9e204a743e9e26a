package nodecmd

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/members/nodekey"
	"github.com/spf13/cobra"
)

// ProtectCommand returns "keyferry protect".
func ProtectCommand(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "protect file|passphrase|tpm",
		Short: "Choose what protects the authentication codes that this node stores",
		Long: `Choose what protects the node key. That key encrypts the node's TLS key and the authentication codes
that the node stores: those of generated and stored slots, and that of the admin token.

  file        the key is stored in a file (default). The node starts automatically. Anyone who
              has the disk has the codes.
  passphrase  asks for a passphrase. After each start the node stays sealed until somebody runs
              "keyferry unseal". If its configuration has passphrase_file in the section [seal],
              the node reads the passphrase from that file instead.
  tpm         the TPM 2.0 named in the section [seal] protects the key. The node starts
              automatically, and the disk alone does not reveal the codes. If the TPM is cleared
              or replaced, the stored codes are lost.

The node key itself does not change, and a crash during the command does no harm. So an older copy
of node.key, as in a snapshot, still opens the stored codes with its earlier protection. To change
the passphrase, run "keyferry protect passphrase" again.`,
		Args: cobra.ExactArgs(1),
		RunE: base.Call(a, api.SetProtection, func(_ *cobra.Command, args []string) (q api.SetProtectionRequest, err error) {
			if q.By = args[0]; q.By == model.ByPassphrase {
				q.Passphrase, err = a.NewSecret("New passphrase of the node key")
			}
			return q, err
		}, sealingTable),
	}
}

// sealingTable prints what protects the node key.
func sealingTable(s nodekey.Sealing, row func(...any)) {
	row("Authentication codes", "encrypted with "+s.Where)
	row("", s.Risk)
}
