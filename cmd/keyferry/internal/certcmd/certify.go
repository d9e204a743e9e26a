package certcmd

import (
	"context"
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/spf13/cobra"
)

func keysCertify(a *base.App) *cobra.Command {
	var o issuing.CertifyRequest
	var replace, dryRun, keepSerial, newSerial bool
	c := &cobra.Command{
		Use:   "certify SLOT KEY",
		Short: "Create or renew the certificate of a key",
		Long: `Create a certificate for a key on this node: self-signed, for a root CA, or with --ca signed by a CA key
on this node. --dry-run shows it without signing. To have another CA sign it, create a certificate
request with "keyferry keys request".

Without --purpose, the certificate has the purpose that was given to the key. If none was, --host means TLS.
Otherwise a self-signed certificate, or one in a slot for CAs, is that of a CA. A CA below another one
needs --crl-url, which may be empty, unless its issuer has used an address before.

Without --days, a root CA's certificate is valid for 20 years, that of another CA for half as long as its
issuer's, one for TLS for 397 days, one for an OCSP responder for a year, and one for code signing for
3 years. It never ends after the certificate of its issuer.

To renew a certificate, use --replace. The subject, the issuer, the extensions and the number of days
stay unless you change them. An empty value, such as --unit "", removes a field. To roll over to a
new key, name the old one with --like: the new key's first certificate then starts from that of the old one.

Java and EJBCA find only keys that have a certificate. --placeholder creates one for just that: it is no
CA, and does not expire. A real certificate replaces it without --replace.`,
		Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			before, err := certificateOf(c.Context(), a, args)
			if err != nil {
				return err
			}

			if o.Replaces, err = replacedBy(o, before, replace); err != nil {
				return err
			}

			if o.IssuerSlot != "" && o.IssuerKey == "" {
				return base.UsageError("--ca-slot needs --ca, which names the CA key in that slot")
			}

			o.Remove = clearedFields(c)
			if keepSerial {
				o.Serial = issuing.KeepSerial
			} else if newSerial {
				o.Serial = issuing.NewSerial
			}

			q := api.NewCertificateOrder(base.KeyRef(args), o)
			if dryRun {
				plan, err := api.PreviewCertificate.Call(c.Context(), a.Client(), q)
				return showPlan(a, plan, err)
			}
			return createCertificate(c.Context(), a, q)
		},
	}

	contentFlags(c, &o.CertificateSpec)
	previewFlags(c, "certificate", &dryRun, &o.Planned)
	c.Flags().IntVar(&o.Days, "days", 0, "`days` for which it is valid")
	c.Flags().StringVar(&o.IssuerKey, "ca", "", "CA `key` that signs it; in a renewal by default the same as before")
	c.Flags().StringVar(&o.IssuerSlot, "ca-slot", "", "`slot` of the CA key, if it is another one")
	c.Flags().BoolVar(&o.SelfSigned, "self-signed", false, "replace a certificate that a CA has signed by a self-signed one")
	c.Flags().BoolVar(&o.Placeholder, "placeholder", false, "create a certificate that only lets Java find the key")
	c.Flags().BoolVar(&replace, "replace", false, "replace the current certificate")
	c.Flags().BoolVar(&keepSerial, "keep-serial", false, "keep the serial number of a CA, because issued certificates name it")
	c.Flags().BoolVar(&newSerial, "new-serial", false, "use a new serial number, even if issued certificates name the current one")
	c.MarkFlagsMutuallyExclusive("keep-serial", "new-serial")
	return a.IfNotExists(c, func(c *cobra.Command, args []string) (*base.Existing, error) {
		return existingCertificate(a, c, args, o)
	})
}

// createCertificate has the node sign a certificate, and prints it.
func createCertificate(ctx context.Context, a *base.App, q api.CertificateOrder) error {
	made, err := api.CreateCertificate.Call(ctx, a.Client(), q)
	if err != nil || a.Format == base.FormatJSON {
		return a.Show(made, err, nil)
	}
	defer printRemarks(a, made.Remarks)
	return showCertificate(a, made.Status, nil)
}

// replacedBy returns the SHA-256 of the certificate that an order replaces. Only a real certificate may replace a placeholder unasked.
func replacedBy(o issuing.CertifyRequest, before issuing.Status, replace bool) (string, error) {
	switch {
	case len(before.Chain) == 0:
		return "", nil
	case replace, before.HasPlaceholder() && !o.Placeholder:
		return before.Chain[0].SHA256, nil
	case o.Placeholder:
		return "", &api.Error{Code: api.Conflict, Message: "the key already has a certificate, so Java finds it: add --replace to replace that by a placeholder"}
	}

	until := before.Chain[0].Until.Format("2006-01-02")
	return "", &api.Error{Code: api.Conflict, Message: fmt.Sprintf("the key already has a certificate, valid until %s: add --replace to renew it", until)}
}
