package certcmd

import (
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func keysWriteCertificate(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "write-certificate SLOT KEY",
		Short: "Write the certificate of a key to its YubiKey",
		Long: `Write the certificate that Keyferry keeps for a key to its YubiKey, so that applications find it there.
The management key is read from the terminal or from standard input, and is not stored.`,
		Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			offer, err := api.GetKeyOffer.Call(c.Context(), a.Client(), api.SlotRef{Slot: args[0]})
			if err != nil {
				return err
			}
			if len(offer.PIVSlots) == 0 {
				return fmt.Errorf("slot %q is not on a YubiKey. On other devices, Keyferry stores certificates automatically where that is possible", args[0])
			}
			key, err := a.AskManagementKey()
			if err != nil {
				return err
			}
			status, err := api.WriteCertificate.Call(c.Context(), a.Client(), api.WriteCertificateRequest{KeyRef: base.KeyRef(args), ManagementKey: key})
			return showCertificate(a, status, err)
		},
	}
}
