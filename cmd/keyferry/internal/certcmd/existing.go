// This file compares the certificate and the CRL settings of a key with those that a command would create, for --if-not-exists.

package certcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/pki/certs"
	"github.com/spf13/cobra"
)

func existingCertificate(a *base.App, c *cobra.Command, args []string, o issuing.CertifyRequest) (*base.Existing, error) {
	s, err := certificateOf(c.Context(), a, args)
	if err != nil {
		return nil, err
	}

	e := &base.Existing{What: fmt.Sprintf("the certificate of the key %q", s.Label), Value: s}
	if len(s.Chain) == 0 {
		return certificateElsewhere(c.Context(), a, e, s)
	}

	if o.Placeholder { // any certificate lets Java find the key
		return e, nil
	}
	if s.HasPlaceholder() {
		return nil, nil
	}

	current := s.Chain[0]
	if current.Expired {
		e.Differs("it has expired")
	}
	if current.Revoked != nil {
		e.Differs("it is revoked")
	}

	endsWithIssuer := len(s.Chain) > 1 && current.Until.Equal(s.Chain[1].Until)
	if !endsWithIssuer || o.Days < s.Next.Days {
		base.CompareGiven(e, "--days", s.Next.Days, o.Days)
	}

	compareContent(e, c, s.Next, o.CertificateSpec)
	return e, compareIssuer(c.Context(), a, e, s, o)
}

// certificateElsewhere returns e if only other nodes have a certificate for the key, and otherwise nil.
func certificateElsewhere(ctx context.Context, a *base.App, e *base.Existing, s issuing.Status) (*base.Existing, error) {
	d, err := api.GetKey.Call(ctx, a.Client(), api.KeyRef{Slot: s.Slot, Key: s.Fingerprint})
	i := slices.IndexFunc(d.Copies, func(c coverage.KeyCopy) bool { return c.Certificates > 0 })
	if i < 0 {
		return nil, err
	}

	way := d.Ways[s.Node]
	arrived := slices.ContainsFunc(d.Copies, func(c coverage.KeyCopy) bool { return c.Node == s.Node && c.Certificates > 0 })
	e.Arriving = arrived || ((way == coverage.WayDue || way == coverage.WayGoing) && d.Failures[s.Node] == "")
	e.Differs("it is on %s and not on %s, so it cannot be compared here", d.Copies[i].Node, s.Node)
	return e, nil
}

// compareContent compares only the flags that were given, because the defaults depend on the key and on its issuer.
func compareContent(e *base.Existing, c *cobra.Command, has, wanted issuing.CertificateSpec) {
	for _, f := range []struct{ flag, has, wanted string }{
		{"purpose", has.Use, wanted.Use}, {"name", has.Name, wanted.Name}, {"organization", has.Organization, wanted.Organization},
		{"unit", has.Unit, wanted.Unit}, {"city", has.Locality, wanted.Locality}, {"state", has.State, wanted.State},
		{"country", strings.ToUpper(has.Country), strings.ToUpper(wanted.Country)},
		{"path-length", pathLengthWords(has.PathLength), pathLengthWords(wanted.PathLength)},
	} {
		if c.Flags().Changed(f.flag) {
			base.Compare(e, "--"+f.flag, f.has, strings.TrimSpace(f.wanted))
		}
	}

	for _, f := range []struct {
		flag        string
		list        certs.List
		has, wanted []string
	}{
		{"host", certs.Hosts, has.Hosts, wanted.Hosts}, {"permit", certs.Permitted, has.Permitted, wanted.Permitted},
		{"exclude", certs.Excluded, has.Excluded, wanted.Excluded}, {"policy", certs.PolicyIDs, has.Policies, wanted.Policies},
		{"crl-url", certs.CRLs, has.CRLs, wanted.CRLs}, {"issuer-url", certs.IssuerURLs, has.IssuerURLs, wanted.IssuerURLs},
		{"ocsp-url", certs.OCSPURLs, has.OCSPURLs, wanted.OCSPURLs},
	} {
		if c.Flags().Changed(f.flag) {
			base.CompareSets(e, "--"+f.flag, f.has, asInCertificate(f.list, f.wanted))
		}
	}
}

func pathLengthWords(n *int) string {
	if n == nil || *n == issuing.NoLimit {
		return "none"
	}
	return fmt.Sprint(*n)
}

// asInCertificate returns names in the form that a certificate gives them. Names that none can have stay as they are.
func asInCertificate(list certs.List, names []string) []string {
	names = slices.DeleteFunc(base.Each(names, strings.TrimSpace), func(name string) bool { return name == "" })
	extensions, err := list.Set(nil, names)
	if err != nil {
		return names
	}
	return list.Get(extensions)
}

func compareIssuer(ctx context.Context, a *base.App, e *base.Existing, s issuing.Status, o issuing.CertifyRequest) error {
	signer := s.IssuerKey
	if s.SelfSigned {
		signer = s.Fingerprint
	}

	wanted := s.Fingerprint
	words := "self-signed"
	if o.IssuerKey != "" {
		ca, err := api.GetKey.Call(ctx, a.Client(), api.KeyRef{Slot: cmp.Or(o.IssuerSlot, s.Slot), Key: o.IssuerKey})
		if err != nil {
			return err
		}
		wanted = ca.Key.Fingerprint
		words = fmt.Sprintf("signed by the key %q", o.IssuerKey)
	}

	if signer != wanted {
		e.Differs("it is not %s: its issuer is %s", words, s.Chain[0].Issuer)
	}
	return nil
}

// existingCRL compares only the settings that were given, as the command changes only those.
func existingCRL(a *base.App, c *cobra.Command, args []string, days int, public, automatic bool) (*base.Existing, error) {
	s, err := api.GetCRL.Call(c.Context(), a.Client(), base.KeyRef(args))
	if err != nil || !s.Settings.On {
		return nil, err
	}

	e := &base.Existing{What: fmt.Sprintf("the CRL of the key %q", s.Label), Value: s}
	base.CompareGiven(e, "--days", s.Settings.Days, days)
	if c.Flags().Changed("public") {
		base.Compare(e, "--public", s.Settings.Public, public)
	}
	if c.Flags().Changed("automatic") {
		base.Compare(e, "--automatic", s.Settings.Automatic, automatic)
	}
	return e, nil
}
