package certcmd

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/spf13/cobra"
)

func crlShow(a *base.App) *cobra.Command {
	var file string
	var asPEM, outdated bool
	c := &cobra.Command{
		Use:   "show SLOT KEY",
		Short: "Show the CRL of a CA key with the certificates that it has signed, or download it",
		Long: `Show the CRL of a CA key, and the certificates that it has signed.

  keyferry keys crl show SLOT KEY --file FILE

Save the current CRL of a CA key. Publish it in DER at the CRL address in the certificates that the CA
has issued. OpenSSL and nginx read PEM. A CRL that lacks a revocation or has expired is not saved.`,
		Example: "  keyferry keys crl show RootCA root-2026",
		Args:    cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			switch {
			case file != "" || asPEM:
				return downloadCRL(c.Context(), a, api.DownloadCRLRequest{KeyRef: base.KeyRef(args), Outdated: outdated}, file, asPEM)
			case c.Flags().Changed("file") || outdated:
				return base.UsageError("name a file with --file, or print the CRL as text with --pem")
			}

			s, err := api.GetCRL.Call(c.Context(), a.Client(), base.KeyRef(args))
			if err := showCRL(a, s, err); err != nil || a.Format == "json" || len(s.Certificates) == 0 {
				return err
			}
			fmt.Fprintln(a.Out)
			return a.Print(s, func(row func(...any)) { issuedRows(s.Certificates, row) })
		},
	}

	c.Flags().StringVar(&file, "file", "", base.FileUsage)
	c.Flags().BoolVar(&asPEM, "pem", false, "write PEM instead of DER")
	c.Flags().BoolVar(&outdated, "outdated", false, "save the last CRL even if it lacks a revocation or has expired; do not publish it")
	return c
}

// downloadCRL saves the current CRL of a CA key. Without a file, it prints it.
func downloadCRL(ctx context.Context, a *base.App, q api.DownloadCRLRequest, file string, asPEM bool) error {
	var der bytes.Buffer
	if err := base.CopyFile(ctx, a.Client(), api.DownloadCRL, q, &der); err != nil {
		return err
	}

	content := der.Bytes()
	if asPEM {
		content = issuing.CRLPEM(content)
	}
	return savePublic(a, file, content)
}

func issuedRows(list []issuing.Issued, row func(...any)) {
	row("SERIAL NUMBER", "VALID UNTIL", "REVOKED", "SUBJECT")
	for _, c := range list {
		until := "-"
		revoked := "no"
		if !c.Until.IsZero() {
			until = c.Until.Format(time.DateOnly)
		}

		if c.Revoked != nil {
			revoked = c.Revoked.Time.Format(time.DateOnly) + ", " + c.Revoked.Reason
			if !c.Listed {
				revoked += ", in no CRL yet"
			}
		}

		if c.Request != "" {
			revoked += "; request " + c.Request + " waits"
		}
		if c.Uncovered {
			revoked += "; not covered, because the CA had another name then"
		}
		row(c.Serial, until, revoked, cmp.Or(c.Subject, "-"))
	}
}

func showCRL(a *base.App, s issuing.CRLStatus, err error) error {
	return a.Show(s, err, func(row func(...any)) { crlRows(s, row) })
}

func crlRows(s issuing.CRLStatus, row func(...any)) {
	row("Key", s.Label+" in slot "+s.Slot)
	if s.Waiting > 0 {
		row("Waiting", text.Plural(s.Waiting, "request")+` to revoke a certificate: see "keyferry approvals"`)
	}
	if !s.Settings.On {
		row("CRLs", `off: switch them on with "keyferry keys crl enable"`)
		if s.Unlisted > 0 {
			row("To do", "no CRL has "+text.Plural(s.Unlisted, "revocation")+": switch CRLs on, and sign one or import one that has them")
		}
		return
	}

	how := "signed by people"
	if s.Settings.Automatic {
		how = "renewed automatically while the slot is active"
	}

	row("CRLs", "valid for "+text.Plural(s.Settings.Days, "day")+", "+how)
	row("Public path", cmp.Or(s.Path, "none"))
	if l := s.Current; l != nil {
		name := "Current CRL"
		if s.Unconfirmed || s.Unlisted > 0 {
			name = "Last known CRL"
		}
		row(name, "of "+l.ThisUpdate.Format("2006-01-02 15:04 UTC"))
		row("Number", cmp.Or(l.Number, "none"))
		row("Entries", l.Entries)
		if l.Expired {
			row("Expired", l.NextUpdate.Format("2006-01-02 15:04 UTC"))
		} else if !l.NextUpdate.IsZero() {
			row("Next CRL by", l.NextUpdate.Format("2006-01-02 15:04 UTC"))
		}
	}

	const sign = `"keyferry keys crl sign"`
	switch {
	case s.Unconfirmed && s.Current == nil:
		row("To do", `the key may have signed CRLs elsewhere: "import" the last one, or "confirm" that there is none`)
	case s.Unconfirmed:
		row("To do", `the key may have signed CRLs that the cluster does not know: "import" the last published one, or "confirm" that there is no later one`)
	case s.KeyGone:
		row("Warning", "no node has the key, so this CRL is the last one")
	case s.CAInvalid:
		row("To do", "the key has no valid CA certificate, so programs cannot verify its CRLs: renew or import that certificate")
	case s.Current == nil && s.Unlisted == 0:
		row("To do", "sign the first CRL with "+sign)
	case s.Current == nil:
		row("To do", "no CRL has "+text.Plural(s.Unlisted, "revocation")+" yet: sign one with "+sign+", and publish it")
	case s.Unlisted > 0:
		row("To do", "the last CRL lacks "+text.Plural(s.Unlisted, "revocation")+": sign a new one with "+sign+", and publish it")
	case s.Current.Due:
		row("To do", "sign a new CRL with "+sign+", and publish it")
	}

	if s.Current != nil && s.Current.OtherKeyID {
		row("Warning", "programs reject the current CRL, because the CA's certificate has another key identifier")
	}
	if s.Uncovered > 0 {
		row("Warning", "the CRL does not cover "+text.Plural(s.Uncovered, "revoked certificate")+", because the CA had another name then")
	}
}

func reviewRows(r issuing.Review, row func(...any)) {
	for _, part := range r.Parts {
		row(part.Name, part)
	}
	if !r.NextUpdate.IsZero() {
		row("Next update", r.NextUpdate.Format("2006-01-02 15:04 UTC"))
	}
	for _, text := range r.Warnings {
		row("Warning", text)
	}
	for _, text := range r.Notes {
		row("Note", text)
	}
}

// showCRLResult prints a sentence on what was done, and the list afterwards.
func showCRLResult(a *base.App, r api.CRLResult, err error, done string) error {
	if err == nil && a.Format != "json" {
		defer printRemarks(a, r.Remarks)
	}
	return a.Show(r, err, func(row func(...any)) {
		row("Result", done)
		crlRows(r.CRL, row)
	})
}
