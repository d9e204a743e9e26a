package certcmd

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/spf13/cobra"
)

// withProposal completes the flags. For a first certificate, omitted values come from the daemon's proposal.
func withProposal(c *cobra.Command, w issuing.CertificateSpec, s issuing.Status) issuing.CertificateSpec {
	w.Remove = clearedFields(c)
	if s.HasRealCertificate() || w.Like != "" {
		return w
	}

	or := func(field, given, proposed string) string {
		if slices.Contains(w.Remove, field) {
			return ""
		}
		return cmp.Or(given, proposed)
	}

	next := s.Next
	w.Use = cmp.Or(w.Use, next.Use)
	if w.Use != issuing.ForTLS || !s.NameIsLabel() {
		w.Name = cmp.Or(w.Name, next.Name)
	}
	w.Organization, w.Unit = or("organization", w.Organization, next.Organization), or("organizational_unit", w.Unit, next.Unit)
	w.Locality, w.State, w.Country = or("locality", w.Locality, next.Locality), or("state", w.State, next.State), or("country", w.Country, next.Country)
	return w
}

func showPlan(a *base.App, p issuing.Plan, err error) error {
	return a.Show(p, err, func(row func(...any)) {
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

func printRemarks(a *base.App, r issuing.Remarks) {
	for _, text := range r.Warnings {
		fmt.Fprintln(a.Err, "Warning:", base.Printable(text))
	}
	for _, text := range r.Notes {
		fmt.Fprintln(a.Err, "Note:", base.Printable(text))
	}
}
