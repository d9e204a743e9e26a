package certcmd

import (
	"errors"
	"slices"
	"strconv"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/keys/issuing"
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
	base.SetChoices(c, "purpose", "ca", "tls", "ocsp", "code-signing")
	f.StringSliceVar(hosts, "host", nil, "alternative `name`: a host name, an IP address, a mail address or URI:...; may be repeated")
	f.Var(pathLength{&t.PathLength}, "path-length", "`number` of CA levels that may follow below a CA, or \"none\" for no limit")
	f.StringSliceVar(&t.Permitted, "permit", nil, "`name` that a CA may certify: example.com, 10.0.0.0/8, email:example.com; may be repeated")
	f.StringSliceVar(&t.Excluded, "exclude", nil, "`name` that a CA may not certify; may be repeated")
	f.StringSliceVar(&t.Policies, "policy", nil, "`OID` of a certificate policy; may be repeated")
	f.StringArrayVar(&t.CRLs, "crl-url", nil,
		"`URL` of the issuer's CRL, or '' for none; may be repeated (default when signing: the last one that the CA has used)")
	f.StringArrayVar(&t.IssuerURLs, "issuer-url", nil, "`URL` of the issuer's certificate; may be repeated")
	f.StringArrayVar(&t.OCSPURLs, "ocsp-url", nil, "`URL` of an OCSP responder; may be repeated")
	f.BoolVar(&t.Confirm, "confirm", false, "accept the consequences that the command names without this flag")
}

func contentFlags(c *cobra.Command, w *issuing.CertificateSpec) {
	termsFlags(c, &w.Use, &w.Hosts, &w.Terms)
	c.Flags().StringVar(&w.Like, "like", "", "start from the certificate of this other `key` of the slot, to roll over from it")
	c.Flags().StringVar(&w.Name, "name", "", "`name` of the CA, server or publisher (CN)")
	c.Flags().StringVar(&w.Organization, "organization", "", "`organization` (O)")
	c.Flags().StringVar(&w.Unit, "unit", "", "`unit` of the organization (OU)")
	c.Flags().StringVar(&w.Locality, "city", "", "`city` (L)")
	c.Flags().StringVar(&w.State, "state", "", "`state` or province (ST)")
	c.Flags().StringVar(&w.Country, "country", "", "`country`, two letters (C)")
}

// previewFlags adds the flags of the commands that sign a certificate or a CRL.
func previewFlags(c *cobra.Command, what string, dryRun *bool, planned *string) {
	c.Flags().BoolVar(dryRun, "dry-run", false, "show the "+what+", and sign nothing")
	c.Flags().StringVar(planned, "planned", "", "sign only the "+what+" with this `digest` from --dry-run")
	c.PreRunE = func(*cobra.Command, []string) error {
		if c.Flags().Changed("planned") && *planned == "" {
			return base.UsageError("--planned is empty: give the digest that --dry-run shows")
		}
		return nil
	}
}
