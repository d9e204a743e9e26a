package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/keys/certs"
	"github.com/keyferry/keyferry/node/issuing"
	"github.com/spf13/cobra"
)

// fieldsOfFlags pairs each flag whose empty value removes a field with the JSON name of that field.
var fieldsOfFlags = [][2]string{
	{"organization", "organization"}, {"unit", "organizational_unit"}, {"city", "locality"}, {"state", "state"}, {"country", "country"},
	{"host", "alternative_names"}, {"permit", "permitted_names"}, {"exclude", "excluded_names"}, {"policy", "policies"},
	{"crl-url", "crl_urls"}, {"issuer-url", "issuer_urls"}, {"ocsp-url", "ocsp_urls"},
}

// clearedFields returns the fields whose flags were given an empty value.
func clearedFields(c *cobra.Command) (fields []string) {
	for _, pair := range fieldsOfFlags {
		if f := c.Flags().Lookup(pair[0]); f != nil && f.Changed && slices.Contains([]string{"", "[]", `[""]`}, f.Value.String()) {
			fields = append(fields, pair[1])
		}
	}
	return fields
}

// pathLength is the value of --path-length.
type pathLength struct{ to **int }

func (pathLength) Type() string   { return "number" }
func (pathLength) String() string { return "" }

func (p pathLength) Set(text string) error {
	n, err := strconv.Atoi(text)
	if text == "none" {
		n = issuing.NoLimit
	} else if err != nil || n < 0 {
		return errors.New("use a number, or \"none\" for no limit")
	}
	*p.to = &n
	return nil
}

// termsFlags adds the flags that all commands for certificates and requests share.
func termsFlags(c *cobra.Command, use *string, hosts *[]string, t *issuing.Terms) {
	f := c.Flags()
	f.StringVar(use, "purpose", "", "its `purpose`: ca, tls, ocsp or code-signing")
	choices(c, "purpose", "ca", "tls", "ocsp", "code-signing")
	f.StringSliceVar(hosts, "host", nil, "host `name` or IP address of a server; may be repeated")
	f.Var(pathLength{&t.PathLength}, "path-length", "`number` of CA levels that may follow below a CA, or \"none\" for no limit")
	f.StringSliceVar(&t.Permitted, "permit", nil, "`name` that a CA may certify: example.com, 10.0.0.0/8, email:example.com; may be repeated")
	f.StringSliceVar(&t.Excluded, "exclude", nil, "`name` that a CA may not certify; may be repeated")
	f.StringSliceVar(&t.Policies, "policy", nil, "`OID` of a certificate policy; may be repeated")
	f.StringArrayVar(&t.CRLs, "crl-url", nil, "`URL` of the issuer's revocation list; may be repeated (default: those that it has used last)")
	f.StringArrayVar(&t.IssuerURLs, "issuer-url", nil, "`URL` of the issuer's certificate; may be repeated")
	f.StringArrayVar(&t.OCSPURLs, "ocsp-url", nil, "`URL` of an OCSP responder; may be repeated")
}

func contentFlags(c *cobra.Command, w *issuing.Wanted) {
	termsFlags(c, &w.Use, &w.Hosts, &w.Terms)
	c.Flags().StringVar(&w.Name, "name", "", "`name` of the CA, server or publisher (CN)")
	c.Flags().StringVar(&w.Organization, "organization", "", "`organization` (O)")
	c.Flags().StringVar(&w.Unit, "unit", "", "`unit` of the organization (OU)")
	c.Flags().StringVar(&w.Locality, "city", "", "`city` (L)")
	c.Flags().StringVar(&w.State, "state", "", "`state` or province (ST)")
	c.Flags().StringVar(&w.Country, "country", "", "`country`, two letters (C)")
}

// previewFlags adds the flags of the commands that sign a certificate or a list.
func previewFlags(c *cobra.Command, what string, dryRun *bool, planned *string) {
	c.Flags().BoolVar(dryRun, "dry-run", false, "show the "+what+", and sign nothing")
	c.Flags().StringVar(planned, "planned", "", "sign only the "+what+" with this `digest` from --dry-run")
	c.PreRunE = func(*cobra.Command, []string) error {
		if c.Flags().Changed("planned") && *planned == "" {
			return usageError("--planned is empty: give the digest that --dry-run shows")
		}
		return nil
	}
}

// withProposal completes the flags. For a first certificate, omitted values come from the daemon's proposal.
func withProposal(c *cobra.Command, w issuing.Wanted, s issuing.Status) issuing.Wanted {
	if w.Remove = clearedFields(c); len(s.Chain) > 0 {
		return w
	}
	or := func(field, given, proposed string) string {
		if slices.Contains(w.Remove, field) {
			return ""
		}
		return cmp.Or(given, proposed)
	}
	next := s.Next
	w.Use, w.Name = cmp.Or(w.Use, next.Use), cmp.Or(w.Name, next.Name)
	w.Organization, w.Unit = or("organization", w.Organization, next.Organization), or("organizational_unit", w.Unit, next.Unit)
	w.Locality, w.State, w.Country = or("locality", w.Locality, next.Locality), or("state", w.State, next.State), or("country", w.Country, next.Country)
	return w
}

func (a *app) keysCertify() *cobra.Command {
	var o issuing.Order
	var replace, dryRun, keepSerial, newSerial bool
	c := &cobra.Command{
		Use:   "certify SLOT KEY",
		Short: "Create or renew the certificate of a key",
		Long: `Create a certificate for a key on this node: self-signed, for a root CA, or with --ca signed by a CA key
on this node. --dry-run shows it without signing. To have another CA sign it, create a certificate
request with "keyferry keys request".

To renew it, use --replace. The subject, the issuer and all extensions stay unless you change them. An
empty value, such as --unit "", removes a field.`,
		Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			before, err := a.certificateOf(c.Context(), args)
			if err != nil {
				return err
			}
			if len(before.Chain) > 0 {
				if !replace {
					return fmt.Errorf("the key already has a certificate, valid until %s: add --replace to renew it", before.Chain[0].Until.Format("2006-01-02"))
				}
				o.Replaces = before.Chain[0].SHA256
			}
			if o.IssuerSlot != "" && o.IssuerKey == "" {
				return usageError("--ca-slot needs --ca, which names the CA key in that slot")
			}
			if o.Wanted = withProposal(c, o.Wanted, before); keepSerial {
				o.Serial = issuing.KeepSerial
			} else if newSerial {
				o.Serial = issuing.NewSerial
			}
			q := api.NewCertificateOrder(keyRef(args), o)
			if dryRun {
				return a.showPlan(api.PreviewCertificate.Call(c.Context(), a.client(), q))
			}
			made, err := api.CreateCertificate.Call(c.Context(), a.client(), q)
			if err != nil || a.format == formatJSON {
				return a.show(made, err, nil)
			}
			defer a.printRemarks(made.Remarks)
			return a.showCertificate(made.Status, nil)
		},
	}
	contentFlags(c, &o.Wanted)
	previewFlags(c, "certificate", &dryRun, &o.Planned)
	c.Flags().IntVar(&o.Days, "days", 0, "`days` for which it is valid")
	c.Flags().StringVar(&o.IssuerKey, "ca", "", "CA `key` that signs it; in a renewal by default the same as before")
	c.Flags().StringVar(&o.IssuerSlot, "ca-slot", "", "`slot` of the CA key, if it is another one")
	c.Flags().BoolVar(&o.SelfSigned, "self-signed", false, "replace a certificate that a CA has signed by a self-signed one")
	c.Flags().BoolVar(&replace, "replace", false, "replace the current certificate")
	c.Flags().BoolVar(&keepSerial, "keep-serial", false, "keep the serial number of a CA, because issued certificates name it")
	c.Flags().BoolVar(&newSerial, "new-serial", false, "use a new serial number, even if issued certificates name the current one")
	c.MarkFlagsMutuallyExclusive("keep-serial", "new-serial")
	return c
}

func (a *app) keysRequest() *cobra.Command {
	var w issuing.Wanted
	var file string
	c := &cobra.Command{
		Use:   "request SLOT KEY",
		Short: "Create a certificate request for another CA",
		Long: `Create a certificate request (PKCS #10, PEM) that another CA signs. Then use "keyferry keys
import-certificate". If the key has a certificate, the request has its subject and extensions.`,
		Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			before, err := a.certificateOf(c.Context(), args)
			if err != nil {
				return err
			}
			q := api.NewCertificateOrder(keyRef(args), issuing.Order{Wanted: withProposal(c, w, before)})
			made, err := api.CreateCSR.Call(c.Context(), a.client(), q)
			if err != nil {
				return err
			}
			if len(before.Chain) > 0 && before.Chain[0].CA && !hasSubject(made.Request, before.Chain[0].Subject) {
				fmt.Fprintln(a.err, "Warning: The subject changes. The certificates that this CA has issued will not verify under a certificate for this request.")
			}
			if warning := certs.CountryWarning(w.Country); warning != "" {
				fmt.Fprintln(a.err, "Warning:", warning)
			}
			if before.SerialNamed {
				fmt.Fprintf(a.err, "Warning: Certificates that this CA has issued appear to name its serial number. Ask the issuer to keep it: %s.\n",
					before.Chain[0].Serial)
			}
			if a.format == formatJSON && file == "" {
				return a.print(made, nil)
			}
			return a.savePublic(file, []byte(made.Request))
		},
	}
	contentFlags(c, &w)
	publicFileFlag(c, &file)
	return c
}

func hasSubject(request, subject string) bool {
	asked, err := issuing.ReadRequest([]byte(request))
	return err == nil && slices.ContainsFunc(asked.Parts, func(p issuing.Part) bool { return p.Name == "Subject" && p.Values[0] == subject })
}

func (a *app) keysSignRequest() *cobra.Command {
	var s api.SignCSRRequest
	var dryRun bool
	c := &cobra.Command{
		Use:   "sign-request SLOT KEY FILE",
		Short: "Sign a certificate request with a CA key",
		Long: `Sign a certificate request with a CA key on this node, for a key in another HSM or on another node. The
certificate and its chain are written to standard output. Use - to read standard input.

The subject and the key identifier are those of the request. Without --purpose and --host, the request also
decides these, and may get a CA certificate: look at a request from someone else with --dry-run first.`,
		Args: cobra.ExactArgs(3),
		RunE: func(c *cobra.Command, args []string) (err error) {
			if s.Request, err = readCertificateFile(args[2]); err != nil {
				return err
			}
			s.KeyRef, s.Remove = keyRef(args), clearedFields(c)
			if dryRun {
				return a.showPlan(api.PreviewCSR.Call(c.Context(), a.client(), s))
			}
			made, err := api.SignCSR.Call(c.Context(), a.client(), s)
			if err != nil || a.format == formatJSON {
				return a.show(made, err, nil)
			}
			fmt.Fprintf(a.err, "Signed a certificate for %s (purpose: %s), valid until %s.\n",
				printable(made.Plan.Subject), made.Plan.Use, made.Plan.Until.Format("2006-01-02"))
			a.printRemarks(made.Plan.Remarks)
			_, err = io.WriteString(a.out, made.Chain)
			return err
		},
	}
	termsFlags(c, &s.Use, &s.Hosts, &s.Terms)
	previewFlags(c, "certificate", &dryRun, &s.Planned)
	c.Flags().BoolVar(&s.Copy, "copy-extensions", false, "start from all extensions of the request, for example to renew another CA")
	c.Flags().IntVar(&s.Days, "days", 0, "`days` for which the certificate is valid")
	return c
}

func (a *app) showPlan(p issuing.Plan, err error) error {
	return a.show(p, err, func(row func(...any)) {
		for _, part := range p.Parts {
			row(part.Name, part)
		}
		row("Valid until", p.Until.Format("2006-01-02 15:04 UTC"))
		for _, text := range p.Warnings {
			row("Warning", text)
		}
		for _, text := range p.Notes {
			row("Note", text)
		}
		row("Digest", p.Digest)
		row("Result", "nothing was signed")
	})
}

func (a *app) printRemarks(r issuing.Remarks) {
	for _, text := range r.Warnings {
		fmt.Fprintln(a.err, "Warning:", printable(text))
	}
	for _, text := range r.Notes {
		fmt.Fprintln(a.err, "Note:", printable(text))
	}
}
