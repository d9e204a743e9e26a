package certcmd

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/spf13/cobra"
)

func keysCertificateHistory(a *base.App) *cobra.Command {
	var save, file string
	var putBack bool
	var consent issuing.Consent
	c := &cobra.Command{
		Use:   "certificate-history SLOT KEY",
		Short: "List or save earlier and issued certificates, or put an earlier one back",
		Long: `List the pending request of a key, its earlier certificates, and the last ones that it has signed.
"keyferry keys crl show" lists all certificates that Keyferry has recorded as signed by the key.

  keyferry keys certificate-history SLOT KEY SHA256 --put-back

Make an earlier certificate of a key its current one. "keyferry keys certificate-history" lists them; the
first 8 digits of the SHA-256 are enough. The certificate that it replaces is kept.`,
		Args: func(c *cobra.Command, args []string) error {
			if putBack && len(args) != 3 {
				return base.UsageError("--put-back needs the slot, the key and the SHA-256 of the certificate")
			}
			if putBack {
				return nil
			}
			return cmp.Or(base.OnlyWith(c, "put-back", "confirm", "dry-run"), cobra.ExactArgs(2)(c, args))
		},
		RunE: func(c *cobra.Command, args []string) error {
			if putBack {
				q := api.PutCertificateBackRequest{KeyRef: base.KeyRef(args)}
				q.SHA256 = args[2]
				q.Consent = consent
				status, err := api.PutCertificateBack.Call(c.Context(), a.Client(), q)
				return showCertificate(a, status, err)
			}

			if file != "" && save == "" {
				return base.UsageError("--file needs --save, which says what to write")
			}
			s, err := certificateOf(c.Context(), a, args)
			if err != nil || save == "" {
				return a.Show(s, err, func(row func(...any)) { historyRows(s, row) })
			}
			text, err := storedPEM(s, save)
			if err != nil {
				return err
			}
			return savePublic(a, file, []byte(text))
		},
	}

	c.Flags().StringVar(&save, "save", "", "write the certificate with this `SHA-256` and its chain, or the \"request\", to standard output")
	publicFileFlag(c, &file)
	c.Flags().BoolVar(&putBack, "put-back", false, "put an earlier certificate of a key back")
	c.Flags().BoolVar(&consent.Confirm, "confirm", false, "with --put-back: accept the consequences that the command names without this flag")
	c.MarkFlagsMutuallyExclusive("put-back", "save")
	c.MarkFlagsMutuallyExclusive("put-back", "file")
	return c
}

func storedPEM(s issuing.Status, name string) (string, error) {
	if name != "request" {
		kept, err := issuing.FindKept(s.History(), name)
		return kept.ChainPEM, err
	}
	if s.Request == nil {
		return "", errors.New(`the key has no pending request: create one with "keyferry keys request"`)
	}
	return s.Request.PEM, nil
}

func historyRows(s issuing.Status, row func(...any)) {
	if s.Request == nil && len(s.History()) == 0 {
		row("The key has no pending request, and no earlier or issued certificates.")
		return
	}

	row("KIND", "SHA-256", "RECORDED", "VALID UNTIL", "SUBJECT")
	if r := s.Request; r != nil {
		row("request", "-", r.Created.Format(time.DateOnly), "-", r.Subject)
	}

	rows := func(kind string, list []issuing.Kept) {
		for _, k := range list {
			shown := kind
			if k.Removed {
				shown = "removed"
			}
			if k.Local {
				shown += " (this node only)"
			}
			row(shown, k.SHA256[:16], k.Recorded.Format(time.DateOnly), k.Until.Format(time.DateOnly), k.Subject)
		}
	}

	rows("earlier", s.Earlier)
	rows("issued", s.Issued)
	rows("false issuer", s.RemovedIssuers)
}

// recordRows lists the problems of a key's certificate, and the other records that are stored for the key.
func recordRows(s issuing.Status, row func(...any)) {
	if len(s.Chain) > 0 && s.Chain[0].Expired {
		row("Expired", `renew it with "keyferry keys certify --replace" or "keyferry keys request"`)
	}
	if len(s.Chain) > 0 && s.Chain[0].Revoked != nil {
		row("Revoked", s.Chain[0].Revoked.Time.Format(time.DateOnly)+", "+s.Chain[0].Revoked.Reason)
	}
	if s.Problem != "" {
		row("Check the chain", s.Problem)
	}
	if r := s.Request; r != nil {
		row("Pending request", fmt.Sprintf("%s, created on %s", r.Subject, r.Created.Format(time.DateOnly)))
	}

	if n := len(s.Earlier); n > 0 {
		row("Earlier certificates", fmt.Sprintf(`%d, listed by "keyferry keys certificate-history"`, n))
	}
}
