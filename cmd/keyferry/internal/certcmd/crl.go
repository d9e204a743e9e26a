package certcmd

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

func keysCRL(a *base.App) *cobra.Command {
	list := crlList(a)
	c := &cobra.Command{
		Use:   "crl",
		Short: "List the revocation lists (CRLs) of CA keys; revoke certificates, and sign CRLs",
		Long: `Revoke the certificates that a CA key has signed, and sign its revocation list (CRL). SLOT and KEY always
name the key of the CA. Only "enable" and signing need its slot to be active.`,
		RunE: list.RunE,
	}
	c.AddCommand(list, crlShow(a), crlEnable(a), crlDisable(a), crlRevoke(a), crlSign(a), crlImport(a), crlConfirm(a), crlWatch(a))
	return c
}

func crlEnable(a *base.App) *cobra.Command {
	var days int
	var public, automatic bool
	c := &cobra.Command{
		Use:   "enable SLOT KEY",
		Short: "Switch on the CRLs of a CA key, or change their settings",
		Long: `Let Keyferry sign the CRLs of a CA key. Do not switch this on while a CA program signs CRLs with
the same key. Settings that you leave out stay as they are. To switch one off, use --public=false or
--automatic=false.

The CRLs of a CA below a root are valid for 7 days and renewed automatically. Those of a root, or of a CA that is
kept closed like one, are valid for 365 days, and signed by people. You sign or import the first CRL yourself.`,
		Example: "  keyferry keys crl enable RootCA root-2026 --public\n  keyferry keys crl enable IssuingCA issuing-2026 --days 3",
		Args:    cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			change := issuing.CRLChange{On: new(true), Days: base.IfChanged(c, "days", days), Public: base.IfChanged(c, "public", public),
				Automatic: base.IfChanged(c, "automatic", automatic)}
			status, err := api.SetCRL.Call(c.Context(), a.Client(), api.SetCRLRequest{KeyRef: base.KeyRef(args), CRLChange: change})
			return showCRL(a, status, err)
		},
	}

	c.Flags().IntVar(&days, "days", 0, "`days` for which a CRL is valid (at first 7 or 365)")
	c.Flags().BoolVar(&public, "public", false, "serve the current CRL on each node, without a login")
	c.Flags().BoolVar(&automatic, "automatic", false, "sign a new CRL after a revocation and at half of its validity, without approval")
	return a.IfNotExists(c, func(c *cobra.Command, args []string) (*base.Existing, error) {
		return existingCRL(a, c, args, days, public, automatic)
	})
}

func crlDisable(a *base.App) *cobra.Command {
	return a.AddOutputFlag(&cobra.Command{
		Use:     "disable SLOT KEY",
		Short:   "Stop signing and serving the CRLs of a CA key",
		Long:    "Stop signing and serving CRLs, for example because a CA program takes over. The revocations are kept.",
		Example: "  keyferry keys crl disable IssuingCA issuing-2026",
		Args:    cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			status, err := api.SetCRL.Call(c.Context(), a.Client(), api.SetCRLRequest{KeyRef: base.KeyRef(args), CRLChange: issuing.CRLChange{On: new(false)}})
			return showCRL(a, status, err)
		},
	})
}

func crlSign(a *base.App) *cobra.Command {
	var q api.SignCRLRequest
	var dryRun bool
	c := &cobra.Command{
		Use:     "sign SLOT KEY",
		Short:   "Sign a new CRL",
		Long:    `Sign a CRL with all revocations of a CA key on this node. Then publish it: "keyferry keys crl show --file" saves it.`,
		Example: "  keyferry keys crl sign RootCA root-2026 --dry-run",
		Args:    cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			q.KeyRef = base.KeyRef(args)
			if !dryRun {
				r, err := api.SignCRL.Call(c.Context(), a.Client(), q)
				if err := showCRLResult(a, r, err, "signed the CRL with the number "+r.Number); err != nil {
					return err
				}
				return checkCoverage(c, a, r)
			}

			p, err := api.PreviewCRL.Call(c.Context(), a.Client(), q.KeyRef)
			return a.Show(p, err, func(row func(...any)) {
				row("Number", p.Number)
				reviewRows(p.Review, row)
				row("Digest", p.Digest)
				row("Result", "nothing was signed")
			})
		},
	}

	previewFlags(c, "CRL", &dryRun, &q.Planned)
	return a.AddOutputFlag(c)
}

// checkCoverage reports the revocations that a new CRL does not publish, because programs apply a CRL only to the certificates of its issuer's name.
func checkCoverage(c *cobra.Command, a *base.App, r api.CRLResult) error {
	if r.Number == "" || r.CRL.Uncovered == 0 {
		return nil
	}
	return a.Found(c, "programs still accept %s that the CA issued under another name. For a CRL with that name, put the CA's certificate of that time back",
		words.Plural(r.CRL.Uncovered, "revoked certificate"))
}
