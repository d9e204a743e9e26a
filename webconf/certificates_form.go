package webconf

import (
	"strconv"
	"strings"
	"unicode"

	"github.com/keyferry/keyferry/node/issuing"
)

// This file has the fields for the contents of a certificate. Their names are the JSON names of issuing.Wanted.

// noLimit is the form value for issuing.NoLimit, and for no CRL address.
const noLimit = "none"

func contentForm(name string, w issuing.Wanted) *form {
	names, lines := func(list []string) string { return strings.Join(list, ", ") }, func(list []string) string { return strings.Join(list, "\n") }
	f := newForm(name, map[string]string{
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

// contentOf returns the contents that a form requests. A field that was sent empty is removed; one that was not sent stays.
func contentOf(f *form) issuing.Wanted {
	const refused = -2 // for input that is not a number; package issuing reports the allowed values
	names := func(field string) []string {
		return strings.FieldsFunc(f.text(field), func(r rune) bool { return unicode.IsSpace(r) || r == ',' || r == ';' })
	}
	lines := func(field string) []string { return strings.Fields(f.text(field)) }
	number := func(field string, least int) int {
		if n, err := strconv.Atoi(f.text(field)); err == nil && n >= least {
			return n
		}
		return refused
	}
	w := issuing.Wanted{
		Use: f.text("use"), Name: f.text("common_name"), Organization: f.text("organization"), Unit: f.text("organizational_unit"),
		Locality: f.text("locality"), State: f.text("state"), Country: f.text("country"), Hosts: names("alternative_names"),
		Terms: issuing.Terms{ShortLived: true, Permitted: names("permitted_names"), Excluded: names("excluded_names"), Policies: names("policies"),
			CRLs: lines("crl_urls"), IssuerURLs: lines("issuer_urls"), OCSPURLs: lines("ocsp_urls")},
	}
	if f.text("days") != "" {
		w.Days = number("days", 1)
	}
	if text := f.text("path_length"); strings.EqualFold(text, noLimit) {
		w.PathLength = new(issuing.NoLimit)
	} else if text != "" {
		w.PathLength = new(number("path_length", 0))
	}
	for _, field := range issuing.Removable() {
		if f.Values.Has(field) && f.text(field) == "" {
			w.Remove = append(w.Remove, field)
		}
	}
	if w.BlankCRLs = len(w.CRLs) == 0; strings.EqualFold(f.text("crl_urls"), noLimit) {
		w.CRLs, w.Remove = nil, append(w.Remove, "crl_urls")
	}
	return w
}

// filledFrom adds the fields that were not sent. Shown empty, they would be removed the next time.
func (f *form) filledFrom(proposal *form) *form {
	for name, values := range proposal.Values {
		if !f.Values.Has(name) {
			f.Values[name] = values
		}
	}
	return f
}

// dropPrivateKey empties a field that contains a pasted private key, so that no page shows it.
func (f *form) dropPrivateKey(field string) {
	if strings.Contains(f.text(field), "PRIVATE KEY") {
		f.Values.Del(field)
	}
}

// AnyOf reports whether one of the fields has an error or a value, so that its section is shown open.
func (f *form) AnyOf(fields ...string) bool {
	for _, field := range fields {
		if f.Error(field) != "" || f.Value(field) != "" {
			return true
		}
	}
	return false
}
