package certcmd

import (
	"context"
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

func crlRevoke(a *base.App) *cobra.Command {
	var q api.RevokeCertificateRequest
	var file string
	var sign, dryRun bool
	var reasons []string
	for _, r := range issuing.Reasons {
		reasons = append(reasons, fmt.Sprintf("  %-24s%s", r.Name, r.Words))
	}

	c := &cobra.Command{
		Use:   "revoke SLOT KEY --serial NUMBER|--file FILE --reason REASON",
		Short: "Revoke a certificate that a CA key has signed",
		Long: `Revoke a certificate that the CA key KEY has signed, and sign a new CRL. This cannot be undone. If no CRL
can be signed, as while the slot is closed, the command fails. The revocation is then still recorded, provided that
CRLs are switched on. A compromised key is never certified again. "keyferry keys crl show" has the serial numbers.
The reasons are:

` + strings.Join(reasons, "\n"),
		Example: "  keyferry keys crl revoke RootCA root-2026 --file issuing.pem --reason superseded --dry-run\n" +
			"  keyferry keys crl revoke RootCA root-2026 --serial 5f:3a:9c:01 --reason key-compromise",
		Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) (err error) {
			q.KeyRef = base.KeyRef(args)
			q.Sign = base.IfChanged(c, "sign", sign)
			if file != "" {
				if q.File, err = readCertificateFile(file); err != nil {
					return err
				} else if len(q.File) == 0 {
					return fmt.Errorf("%s is empty", file)
				}
			}

			if dryRun {
				return previewRevocation(c.Context(), a, q)
			}
			return revoke(c, a, q)
		},
	}

	c.Flags().StringVar(&q.Serial, "serial", "", "serial `number` of the certificate, as programs print it; 0x marks it as hexadecimal")
	c.Flags().BoolVar(&sign, "sign", true, "also sign a new CRL; use --sign=false for all but the last of several revocations")
	c.Flags().StringVar(&file, "file", "", "`file` with the certificate, or - for standard input")
	c.Flags().StringVar(&q.Reason, "reason", "", "`reason` for the revocation")
	c.Flags().BoolVar(&q.Unrecorded, "unrecorded", false, "accept a serial number that Keyferry has not recorded")
	c.Flags().BoolVar(&dryRun, "dry-run", false, "show the revocation, and change nothing")
	return a.AddOutputFlag(c)
}

func previewRevocation(ctx context.Context, a *base.App, q api.RevokeCertificateRequest) error {
	r, err := api.PreviewRevocation.Call(ctx, a.Client(), q)
	defer a.Note(base.Consequences(ctx, a, api.RevokeCertificate, q))
	return a.Show(r, err, func(row func(...any)) {
		reviewRows(r, row)
		row("Result", "nothing was revoked")
	})
}

func revoke(c *cobra.Command, a *base.App, q api.RevokeCertificateRequest) error {
	r, err := api.RevokeCertificate.Call(c.Context(), a.Client(), q)
	if err != nil {
		return err
	}
	if a.Review.Ask { // the review has shown them
		r.Warnings = nil
	}

	done := fmt.Sprintf("revoked the serial number %s (subject %s)", r.Parts[1], r.Parts[0])
	if r.Number != "" {
		done += ", and signed the CRL with the number " + r.Number
	}
	if err := showCRLResult(a, r, nil, done); err != nil {
		return err
	}
	if r.StillValid == 0 {
		return checkCoverage(c, a, r)
	}
	return a.Found(c, "programs still accept %s for the compromised key", words.Plural(r.StillValid, "other certificate"))
}
