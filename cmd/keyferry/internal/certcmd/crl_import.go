package certcmd

import (
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func crlImport(a *base.App) *cobra.Command {
	var q api.ImportCRLRequest
	var dryRun bool
	c := &cobra.Command{
		Use:   "import SLOT KEY FILE",
		Short: "Continue the CRLs that the key has signed earlier",
		Long: `Import the last CRLs that a CA key has signed, in another program or before a restore. FILE may have several,
such as a full CRL and its delta CRL. The CRLs that Keyferry signs afterwards include the imported
revocations, and have higher numbers. This cannot be undone. Use - to read standard input.`,
		Example: "  keyferry keys crl import RootCA root-2026 root.crl --dry-run",
		Args:    cobra.ExactArgs(3),
		RunE: func(c *cobra.Command, args []string) (err error) {
			q.KeyRef = base.KeyRef(args)
			if q.File, err = readPublicFile(args[2], fmt.Sprintf("CRLs with up to %d entries", model.MaxImported), api.MaxCRLFile); err != nil {
				return err
			}
			if dryRun {
				r, err := api.PreviewCRLImport.Call(c.Context(), a.Client(), q)
				return a.Show(r, err, func(row func(...any)) {
					reviewRows(r, row)
					row("Result", "nothing was imported")
				})
			}
			r, err := api.ImportCRL.Call(c.Context(), a.Client(), q)
			return showCRLResult(a, r, err, "imported the CRL")
		},
	}

	c.Flags().BoolVar(&q.OtherName, "other-name", false, "also take over CRLs of this key that write the name of the CA differently")
	c.Flags().BoolVar(&dryRun, "dry-run", false, "show the import, and change nothing")
	return a.AddOutputFlag(c)
}

func crlConfirm(a *base.App) *cobra.Command {
	return a.AddOutputFlag(&cobra.Command{
		Use:   "confirm SLOT KEY",
		Short: "Confirm that the cluster knows the last CRL of a CA key",
		Long: `Confirm that the key has signed no later CRL than "keyferry keys crl show" names, or none at all. Keyferry needs
that for a CA that began elsewhere, and after a restore or a forced recovery. If it is wrong, the next CRL lacks
revocations. Import the last published CRL instead if you can.`,
		Example: "  keyferry keys crl confirm RootCA root-2026",
		Args:    cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			status, err := api.ConfirmCRL.Call(c.Context(), a.Client(), base.KeyRef(args))
			return showCRL(a, status, err)
		},
	})
}
