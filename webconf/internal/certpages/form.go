package certpages

import (
	"strconv"
	"strings"
	"unicode"

	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// This file has the fields for the contents of a certificate. Their names are the JSON names of issuing.CertificateSpec.

// noLimit is the form value for issuing.NoLimit, and for a list that is to be empty in place of its default.
const noLimit = "none"

func contentForm(name string, w issuing.CertificateSpec) *base.Form {
	names := func(list []string) string { return strings.Join(list, ", ") }
	lines := func(list []string) string { return strings.Join(list, "\n") }
	f := base.NewForm(name, map[string]string{
		"use": w.Use, "common_name": w.Name, "organization": w.Organization, "organizational_unit": w.Unit,
		"locality": w.Locality, "state": w.State, "country": w.Country,
		"alternative_names": names(w.Hosts), "permitted_names": names(w.Permitted), "excluded_names": names(w.Excluded), "policies": names(w.Policies),
		"crl_urls": lines(w.CRLs), "issuer_urls": lines(w.IssuerURLs), "ocsp_urls": lines(w.OCSPURLs),
	})
	if w.Days > 0 {
		f.Values.Set("days", strconv.Itoa(w.Days))
	}

	if n := w.PathLength; n != nil && *n == issuing.NoLimit {
		f.Values.Set("path_length", noLimit)
	} else if n != nil {
		f.Values.Set("path_length", strconv.Itoa(*n))
	}
	return f
}

// contentOf returns the contents that the form of a key requests. It shows what the current certificate has, so a field that was sent empty is
// removed. The CRL address is the exception, because its default comes from the issuer.
func contentOf(f *base.Form) issuing.CertificateSpec {
	w := enteredIn(f)
	for _, field := range issuing.Removable() {
		if f.Values.Has(field) && f.Text(field) == "" && field != "crl_urls" {
			w.Remove = append(w.Remove, field)
		}
	}
	return w
}

// enteredIn returns what was entered into a form. An empty field leaves the choice to the node, and "none" removes a list.
func enteredIn(f *base.Form) issuing.CertificateSpec {
	const refused = -2 // for input that is not a number; package issuing reports the allowed values

	var removed []string
	list := func(field, separators string) []string {
		if strings.EqualFold(f.Text(field), noLimit) {
			removed = append(removed, field)
			return nil
		}
		return strings.FieldsFunc(f.Text(field), func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(separators, r) })
	}

	names := func(field string) []string { return list(field, ",;") }
	lines := func(field string) []string { return list(field, "") }
	number := func(field string, least int) int {
		if n, err := strconv.Atoi(f.Text(field)); err == nil && n >= least {
			return n
		}
		return refused
	}

	w := issuing.CertificateSpec{
		Use: f.Text("use"), Name: f.Text("common_name"), Organization: f.Text("organization"), Unit: f.Text("organizational_unit"),
		Locality: f.Text("locality"), State: f.Text("state"), Country: f.Text("country"), Hosts: names("alternative_names"), Like: f.Text("like"),
		Terms: issuing.Terms{Permitted: names("permitted_names"), Excluded: names("excluded_names"), Policies: names("policies"),
			CRLs: lines("crl_urls"), IssuerURLs: lines("issuer_urls"), OCSPURLs: lines("ocsp_urls"), Confirm: f.Text("confirm") != ""},
	}
	w.Remove = removed
	if f.Text("days") != "" {
		w.Days = number("days", 1)
	}

	if text := f.Text("path_length"); strings.EqualFold(text, noLimit) {
		w.PathLength = new(issuing.NoLimit)
	} else if text != "" {
		w.PathLength = new(number("path_length", 0))
	}
	return w
}

// readFileForm reads a form with a file, or with its text in the field "text". It leaves the content there in PEM, so that a preview or an
// approval can send it again.
func readFileForm(c *base.Call, name string) (*base.Form, []byte) {
	f := c.ReadForm(name)
	content := c.FileOrText(f, "text")
	f.Values.Set("text", string(identity.PEM(content)))
	f.DropPrivateKey("text")
	if !strings.HasPrefix(f.Text("text"), "-----BEGIN") {
		f.Values.Del("text")
	}
	return f, content
}

// withRemarks adds warnings to the flash that follows, and returns its text with the notes. Both may quote an upload.
func withRemarks(c *base.Call, said string, warnings, notes []string) string {
	for _, remark := range warnings {
		c.Warn(text.Paragraph(remark))
	}
	for _, remark := range notes {
		said += " " + text.Paragraph(remark)
	}
	return said
}
