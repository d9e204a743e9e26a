package certcmd

import (
	"fmt"
	"io"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func keysSignRequest(a *base.App) *cobra.Command {
	var s api.SignCSRRequest
	var dryRun bool
	c := &cobra.Command{
		Use:   "sign-request SLOT KEY [FILE]",
		Short: "Sign a certificate request with a CA key",
		Long: `Sign a certificate request with a CA key on this node, for a key in another HSM or on another node. The
certificate and its chain are written to standard output. Use - to read standard input.

The subject and the key identifier are those of the request. So are the alternative names, unless you give
--host. Without --purpose, only a request for TLS is signed. If the CA has certified the key or the subject
before, the certificate keeps that lifetime. The other defaults are those of "keyferry keys certify".

After the rollover of a root CA, --link signs a link certificate for its other key, in place of a request. Programs
that trust KEY then accept what the other key issues. Sign one in each direction.`,
		Args: cobra.RangeArgs(2, 3),
		RunE: func(c *cobra.Command, args []string) (err error) {
			hasFile := len(args) == 3
			if hasFile == (s.Link != "") {
				return base.UsageError("name either the file with the request, or the other key of the CA with --link")
			}
			if hasFile {
				if s.Request, err = readCertificateFile(args[2]); err != nil {
					return err
				}
			}

			s.KeyRef = base.KeyRef(args)
			s.Remove = clearedFields(c)
			if dryRun {
				plan, err := api.PreviewCSR.Call(c.Context(), a.Client(), s)
				return showPlan(a, plan, err)
			}

			made, err := api.SignCSR.Call(c.Context(), a.Client(), s)
			if err != nil || a.Format == base.FormatJSON {
				return a.Show(made, err, nil)
			}

			fmt.Fprintf(a.Err, "Signed a certificate for %s (purpose: %s), valid until %s.\n",
				base.Printable(made.Plan.Subject), made.Plan.Use, made.Plan.Until.Format("2006-01-02"))
			printRemarks(a, made.Plan.Remarks)
			_, err = io.WriteString(a.Out, made.Chain)
			return err
		},
	}

	termsFlags(c, &s.Use, &s.Hosts, &s.Terms)
	previewFlags(c, "certificate", &dryRun, &s.Planned)
	c.Flags().BoolVar(&s.Copy, "copy-extensions", false, "also take the other extensions of the request, for example to renew another CA")
	c.Flags().StringVar(&s.Link, "link", "", "sign a link certificate for this other `key` of the same CA")
	c.Flags().IntVar(&s.Days, "days", 0, "`days` for which the certificate is valid")
	return c
}
