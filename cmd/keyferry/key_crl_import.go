package main

import (
	"github.com/keyferry/keyferry/internal/api"
	"github.com/spf13/cobra"
)

func (a *app) crlImport() *cobra.Command {
	return a.dataFlag(&cobra.Command{
		Use:   "import SLOT KEY FILE",
		Short: "Continue a list that the key has signed earlier",
		Long: `Import the last list that a CA key has signed, in another program or before a restore. Later lists have its
entries, and higher numbers. No entry is removed. Use - to read standard input.`,
		Example: "  keyferry keys crl import RootCA root-2026 root.crl",
		Args:    cobra.ExactArgs(3),
		RunE: func(c *cobra.Command, args []string) error {
			file, err := readPublicFile(args[2], "a revocation list", api.MaxCRLFile)
			if err != nil {
				return err
			}
			r, err := api.ImportCRL.Call(c.Context(), a.client(), api.ImportCRLRequest{KeyRef: keyRef(args), File: file})
			return a.showCRLResult(r, err, "imported the list")
		},
	})
}

func (a *app) crlConfirm() *cobra.Command {
	return a.dataFlag(&cobra.Command{
		Use:   "confirm SLOT KEY",
		Short: "Confirm that the cluster knows the last list of a CA key",
		Long: `After a restore or a forced recovery, confirm that the key has signed no later list than "keyferry keys crl
show" names. If that is wrong, the next list lacks revocations. Import the last published list instead if you can.`,
		Example: "  keyferry keys crl confirm RootCA root-2026",
		Args:    cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			return a.showCRL(api.ConfirmCRL.Call(c.Context(), a.client(), keyRef(args)))
		},
	})
}
