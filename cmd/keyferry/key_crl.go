package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/sys/text"
	"github.com/keyferry/keyferry/node/issuing"
	"github.com/spf13/cobra"
)

func (a *app) keysCRL() *cobra.Command {
	c := &cobra.Command{
		Use:   "crl",
		Short: "Revoke certificates, and sign the revocation lists of a CA key",
		Long: `Revoke the certificates that a CA key has signed, and sign its revocation list (CRL). SLOT and KEY always
name the key of the CA. Only "enable" and signing need its slot to be active.`,
	}
	c.AddCommand(a.crlShow(), a.crlEnable(), a.crlDisable(), a.crlRevoke(), a.crlSign(), a.crlDownload(), a.crlImport(), a.crlConfirm())
	return c
}

func (a *app) crlShow() *cobra.Command {
	return a.dataFlag(&cobra.Command{
		Use:     "show SLOT KEY",
		Short:   "Show the list of a CA key, and the certificates that it has signed",
		Example: "  keyferry keys crl show RootCA root-2026",
		Args:    cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			s, err := api.GetCRL.Call(c.Context(), a.client(), keyRef(args))
			if err := a.showCRL(s, err); err != nil || a.format == "json" || len(s.Certificates) == 0 {
				return err
			}
			fmt.Fprintln(a.out)
			return a.print(s, func(row func(...any)) { issuedRows(s.Certificates, row) })
		},
	})
}

func issuedRows(list []issuing.Issued, row func(...any)) {
	row("SERIAL NUMBER", "VALID UNTIL", "REVOKED", "SUBJECT")
	for _, c := range list {
		until, revoked := "-", "no"
		if !c.Until.IsZero() {
			until = c.Until.Format(time.DateOnly)
		}
		if c.Revoked != nil {
			if revoked = c.Revoked.Time.Format(time.DateOnly) + ", " + c.Revoked.Reason; !c.Listed {
				revoked += ", in no list yet"
			}
		}
		if c.Uncovered {
			revoked += "; not covered, because the CA had another name then"
		}
		row(c.Serial, until, revoked, cmp.Or(c.Subject, "-"))
	}
}

func (a *app) showCRL(s issuing.CRLStatus, err error) error {
	return a.show(s, err, func(row func(...any)) { crlRows(s, row) })
}

func crlRows(s issuing.CRLStatus, row func(...any)) {
	row("Key", s.Label+" in slot "+s.Slot)
	if !s.Settings.On {
		row("Lists", `off: switch them on with "keyferry keys crl enable"`)
		if s.Unlisted > 0 {
			row("To do", "no list has "+text.Plural(s.Unlisted, "revocation")+": switch lists on, and sign one or import one that has them")
		}
		return
	}
	how := "signed by people"
	if s.Settings.Automatic {
		how = "renewed automatically while the slot is active"
	}
	row("Lists", "valid for "+text.Plural(s.Settings.Days, "day")+", "+how)
	row("Public path", cmp.Or(s.Path, "none"))
	if l := s.Current; l != nil {
		name := "Current list"
		if s.Unconfirmed {
			name = "Last known list"
		}
		row(name, "of "+l.ThisUpdate.Format("2006-01-02 15:04 UTC"))
		row("Number", cmp.Or(l.Number, "none"))
		row("Entries", l.Entries)
		if l.Expired {
			row("Expired", l.NextUpdate.Format("2006-01-02 15:04 UTC"))
		} else if !l.NextUpdate.IsZero() {
			row("Next list by", l.NextUpdate.Format("2006-01-02 15:04 UTC"))
		}
	}
	const sign = `"keyferry keys crl sign"`
	switch {
	case s.Unconfirmed:
		row("To do", `the key may have signed lists that the cluster does not know: "import" the last published one, or "confirm" that there is no later one`)
	case s.KeyGone:
		row("Warning", "no node has the key, so this list is the last one")
	case s.CAInvalid:
		row("To do", "the key has no valid CA certificate, so programs cannot verify its lists: renew or import that certificate")
	case s.Current == nil && s.Unlisted == 0:
		row("To do", `if the key has signed lists elsewhere, "import" the last one; then sign a list with `+sign)
	case s.Current == nil:
		row("To do", "no list has "+text.Plural(s.Unlisted, "revocation")+" yet: sign one with "+sign+", and publish it")
	case s.Unlisted > 0:
		row("To do", "the current list lacks "+text.Plural(s.Unlisted, "revocation")+": sign a new one with "+sign+", and publish it")
	case s.Current.Due:
		row("To do", "sign a new list with "+sign+", and publish it")
	}
	if s.Uncovered > 0 {
		row("Warning", "the list does not cover "+text.Plural(s.Uncovered, "revoked certificate")+", because the CA had another name then")
	}
}

func reviewRows(r issuing.Review, row func(...any)) {
	for _, part := range r.Parts {
		row(part.Name, part)
	}
	for _, text := range r.Warnings {
		row("Warning", text)
	}
	for _, text := range r.Notes {
		row("Note", text)
	}
}

// showCRLResult prints a sentence on what was done, and the list afterwards.
func (a *app) showCRLResult(r api.CRLResult, err error, done string) error {
	if err == nil && a.format != "json" {
		defer a.printRemarks(r.Remarks)
	}
	return a.show(r, err, func(row func(...any)) {
		row("Result", done)
		crlRows(r.CRL, row)
	})
}

func (a *app) crlEnable() *cobra.Command {
	var days int
	var public, automatic bool
	c := &cobra.Command{
		Use:   "enable SLOT KEY",
		Short: "Switch on the revocation lists of a CA key, or change their settings",
		Long: `Let Keyferry sign the revocation lists of a CA key. Do not switch this on while a CA program signs lists with
the same key. Settings that you leave out stay as they are; --public=false ends one.`,
		Example: "  keyferry keys crl enable RootCA root-2026 --public\n  keyferry keys crl enable IssuingCA issuing-2026 --days 7 --automatic",
		Args:    cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			change := issuing.CRLChange{On: new(true), Days: ifChanged(c, "days", days), Public: ifChanged(c, "public", public),
				Automatic: ifChanged(c, "automatic", automatic)}
			return a.showCRL(api.SetCRL.Call(c.Context(), a.client(), api.SetCRLRequest{KeyRef: keyRef(args), CRLChange: change}))
		},
	}
	c.Flags().IntVar(&days, "days", 0, "`days` for which a list is valid (at first 365)")
	c.Flags().BoolVar(&public, "public", false, "serve the current list on each node, without a login")
	c.Flags().BoolVar(&automatic, "automatic", false, "sign a new list after a revocation and at half of its validity, without approval")
	return a.dataFlag(c)
}

func (a *app) crlDisable() *cobra.Command {
	return a.dataFlag(&cobra.Command{
		Use:     "disable SLOT KEY",
		Short:   "Stop signing and serving the revocation lists of a CA key",
		Long:    "Stop signing and serving lists, for example because a CA program takes over. The revocations are kept. Download the last list first.",
		Example: "  keyferry keys crl disable IssuingCA issuing-2026",
		Args:    cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			return a.showCRL(api.SetCRL.Call(c.Context(), a.client(), api.SetCRLRequest{KeyRef: keyRef(args), CRLChange: issuing.CRLChange{On: new(false)}}))
		},
	})
}

func (a *app) crlRevoke() *cobra.Command {
	var q api.RevokeCertificateRequest
	var file string
	var dryRun bool
	var reasons []string
	for _, r := range issuing.Reasons {
		reasons = append(reasons, fmt.Sprintf("  %-24s%s", r.Name, r.Words))
	}
	c := &cobra.Command{
		Use:   "revoke SLOT KEY --serial NUMBER|--file FILE --reason REASON",
		Short: "Revoke a certificate that a CA key has signed",
		Long: `Revoke a certificate that the CA key KEY has signed. This cannot be undone. Programs learn of it from the
next list. "keyferry keys crl show" has the serial numbers. The reasons are:

` + strings.Join(reasons, "\n"),
		Example: "  keyferry keys crl revoke RootCA root-2026 --file issuing.pem --reason superseded --dry-run\n" +
			"  keyferry keys crl revoke RootCA root-2026 --serial 5f:3a:9c:01 --reason key-compromise --sign",
		Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) (err error) {
			if q.KeyRef = keyRef(args); file != "" {
				if q.File, err = readCertificateFile(file); err != nil {
					return err
				} else if len(q.File) == 0 {
					return fmt.Errorf("%s is empty", file)
				}
			}
			if dryRun {
				r, err := api.PreviewRevocation.Call(c.Context(), a.client(), q)
				return a.show(r, err, func(row func(...any)) {
					reviewRows(r, row)
					row("Result", "nothing was revoked")
				})
			}
			warns := a.review.ask || q.Unrecorded
			if warns { // before the question, and before a request for approval ends the command; the real call reports errors
				r, _ := api.PreviewRevocation.Call(c.Context(), a.client(), q)
				a.printRemarks(r.Remarks)
			}
			r, err := api.RevokeCertificate.Call(c.Context(), a.client(), q)
			if err != nil {
				return err
			}
			if warns && a.format != formatJSON {
				r.Remarks = issuing.Remarks{}
			}
			done := fmt.Sprintf("revoked the serial number %s (subject %s)", r.Parts[1], r.Parts[0])
			if q.Sign {
				done += ", and signed the list with the number " + r.Number
			}
			return a.showCRLResult(r, nil, done)
		},
	}
	c.Flags().StringVar(&q.Serial, "serial", "", "serial `number` of the certificate, as programs print it; 0x marks it as hexadecimal")
	c.Flags().BoolVar(&q.Sign, "sign", false, "also sign a new list, with one request for approval")
	c.Flags().StringVar(&file, "file", "", "`file` with the certificate, or - for standard input")
	c.Flags().StringVar(&q.Reason, "reason", "", "`reason` for the revocation")
	c.Flags().BoolVar(&q.Unrecorded, "unrecorded", false, "accept a serial number that Keyferry has not recorded")
	c.Flags().BoolVar(&dryRun, "dry-run", false, "show the revocation, and change nothing")
	return a.dataFlag(c)
}

func (a *app) crlSign() *cobra.Command {
	var q api.SignCRLRequest
	var dryRun bool
	c := &cobra.Command{
		Use:     "sign SLOT KEY",
		Short:   "Sign a new revocation list",
		Long:    `Sign a list with all revocations of a CA key on this node. Then publish it: see "keyferry keys crl download".`,
		Example: "  keyferry keys crl sign RootCA root-2026 --dry-run",
		Args:    cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			if q.KeyRef = keyRef(args); !dryRun {
				r, err := api.SignCRL.Call(c.Context(), a.client(), q)
				return a.showCRLResult(r, err, "signed the list with the number "+r.Number)
			}
			p, err := api.PreviewCRL.Call(c.Context(), a.client(), q.KeyRef)
			return a.show(p, err, func(row func(...any)) {
				row("Number", p.Number)
				reviewRows(p.Review, row)
				row("Digest", p.Digest)
				row("Result", "nothing was signed")
			})
		},
	}
	previewFlags(c, "list", &dryRun, &q.Planned)
	return a.dataFlag(c)
}

func (a *app) crlDownload() *cobra.Command {
	var file string
	var asPEM bool
	c := &cobra.Command{
		Use:     "download SLOT KEY --file FILE",
		Short:   "Save the current revocation list",
		Long:    "Save the current list of a CA key. Publish it in DER at the address in its certificates; OpenSSL and nginx read PEM.",
		Example: "  keyferry keys crl download RootCA root-2026 --file /var/www/pki/root.crl\n  keyferry keys crl download RootCA root-2026 --pem >root.crl.pem",
		Args:    cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			if file == "" && !asPEM {
				return errors.New("name a file with --file, or print the list as text with --pem")
			}
			var der bytes.Buffer
			if err := copyFile(c.Context(), a.client(), api.DownloadCRL, keyRef(args), &der); err != nil {
				return err
			}
			content := der.Bytes()
			if asPEM {
				content = issuing.CRLPEM(content)
			}
			return a.savePublic(file, content)
		},
	}
	c.Flags().StringVar(&file, "file", "", "`file` to write, or - for standard output")
	c.Flags().BoolVar(&asPEM, "pem", false, "write PEM instead of DER")
	return c
}
