package issuing

import (
	"crypto"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"net"
	"net/mail"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/certs"
	"github.com/keyferry/keyferry/node/acts"
	"golang.org/x/net/idna"
)

// What a certificate is for.
const (
	ForCA   = "ca"
	ForTLS  = "tls"
	ForOCSP = "ocsp"
	ForCode = "code-signing"
)

// A Use is a purpose that people can choose.
type Use struct {
	Name, Words string
	Days        int // for which a certificate is valid unless they say otherwise
}

// Uses are all of them.
var Uses = []Use{{ForCA, "Certificate authority (CA)", 20 * 365}, {ForTLS, "TLS server or client", 397}, {ForOCSP, "OCSP responder", 365}, {ForCode, "Code signing", 3 * 365}}

const (
	maxDays    = 40 * 365
	clockSlack = 5 * time.Minute // certificates are valid from a little before now, since clocks differ
)

// Wanted says what a certificate is to contain.
type Wanted struct {
	Use          string   `json:"use"`
	Name         string   `json:"common_name"`
	Organization string   `json:"organization,omitempty"`
	Unit         string   `json:"organizational_unit,omitempty"`
	Locality     string   `json:"locality,omitempty"`
	State        string   `json:"state,omitempty"`
	Country      string   `json:"country,omitempty"`
	Hosts        []string `json:"alternative_names,omitempty"` // host names, IP addresses and e-mail addresses
	Days         int      `json:"days,omitempty"`              // 0: as usual for the use
}

// A fieldError is about one thing that was entered: the name of a field of Wanted in JSON.
type fieldError struct {
	field string
	error
}

func (e fieldError) Unwrap() error { return e.error }

// Field is what an error is about: the JSON name of a field of Wanted; empty where it is about none.
func Field(err error) string {
	if e, ok := errors.AsType[fieldError](err); ok {
		return e.field
	}
	return ""
}

// clean brings what was entered into the form that certificates have, or refuses it.
func (w *Wanted) clean() error {
	at := slices.IndexFunc(Uses, func(u Use) bool { return u.Name == w.Use })
	if at < 0 {
		return fieldError{"use", invalid("choose what the certificate is for: ca, tls, ocsp or code-signing")}
	}
	if w.Days == 0 {
		w.Days = Uses[at].Days
	}
	if w.Days < 1 || w.Days > maxDays {
		return fieldError{"days", invalid("a certificate is valid for 1 to %d days", maxDays)}
	}
	if err := w.cleanHosts(); err != nil {
		return err
	}
	if w.Name = strings.TrimSpace(w.Name); w.Name == "" && w.Use == ForTLS {
		w.Name = clipped(w.Hosts[0], maxCommonName)
	}
	if w.Name == "" {
		return fieldError{"common_name", invalid("enter a name")}
	}
	for _, f := range []struct {
		text        *string
		field, what string
		most        int // characters, as RFC 5280 has it in appendix A.1
	}{{&w.Name, "common_name", "name", maxCommonName}, {&w.Organization, "organization", "organization", 64}, {&w.Unit, "organizational_unit", "unit", 64},
		{&w.Locality, "locality", "city", 128}, {&w.State, "state", "state", 128}} {
		*f.text = strings.TrimSpace(*f.text)
		switch n := utf8.RuneCountInString(*f.text); {
		case n > f.most:
			return fieldError{f.field, invalid("the %s has %d characters; certificates allow %d", f.what, n, f.most)}
		case !utf8.ValidString(*f.text) || strings.ContainsFunc(*f.text, func(r rune) bool { return !unicode.IsPrint(r) }):
			return fieldError{f.field, invalid("the %s has characters that cannot be printed", f.what)}
		}
	}
	w.Country = strings.ToUpper(strings.TrimSpace(w.Country))
	if w.Country != "" && (len(w.Country) != 2 || strings.Trim(w.Country, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") != "") {
		return fieldError{"country", invalid("enter the country as two letters, such as DE or US")}
	}
	return nil
}

func (w *Wanted) cleanHosts() error {
	hosts := []string{}
	for _, h := range w.Hosts {
		h = strings.TrimSpace(h)
		if h == "" {
			continue
		}
		if net.ParseIP(h) == nil && !isMail(h) {
			name, wild := strings.CutPrefix(h, "*.")
			ascii, err := idna.Lookup.ToASCII(name)
			if err != nil || ascii == "" || strings.Trim(ascii, ".") != ascii || strings.ContainsAny(ascii, " /:") {
				return fieldError{"alternative_names", invalid("%q is not a host name, IP address or e-mail address", acts.Clipped(h))}
			}
			if h = ascii; wild {
				h = "*." + ascii
			}
		}
		if !slices.Contains(hosts, h) {
			hosts = append(hosts, h)
		}
	}
	w.Hosts = hosts
	switch {
	case len(hosts) > 100:
		return fieldError{"alternative_names", invalid("a certificate takes at most 100 alternative names")}
	case len(hosts) == 0 && w.Use == ForTLS:
		return fieldError{"alternative_names", invalid("enter at least one host name or IP address: programs compare the server's address with it")}
	}
	return nil
}

func isMail(s string) bool {
	a, err := mail.ParseAddress(s)
	return err == nil && a.Address == s
}

func (w Wanted) subject() pkix.Name {
	n := pkix.Name{CommonName: w.Name}
	for _, f := range []struct {
		text string
		to   *[]string
	}{{w.Organization, &n.Organization}, {w.Unit, &n.OrganizationalUnit}, {w.Locality, &n.Locality}, {w.State, &n.Province}, {w.Country, &n.Country}} {
		if f.text != "" {
			*f.to = []string{f.text}
		}
	}
	return n
}

// template is the certificate, but for who signs it.
func (w Wanted) template(public crypto.PublicKey, now time.Time) (*x509.Certificate, error) {
	id, err := identity.SubjectKeyID(public)
	if err != nil {
		return nil, err
	}
	t := &x509.Certificate{SerialNumber: identity.SerialNumber(), SubjectKeyId: id, Subject: w.subject(), NotBefore: now.Add(-clockSlack), NotAfter: now.AddDate(0, 0, w.Days),
		KeyUsage: x509.KeyUsageDigitalSignature, BasicConstraintsValid: true}
	switch w.Use {
	case ForCA:
		t.IsCA, t.KeyUsage = true, x509.KeyUsageCertSign|x509.KeyUsageCRLSign|x509.KeyUsageDigitalSignature // the last is for OCSP
	case ForTLS:
		t.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	case ForOCSP: // RFC 6960, section 4.2.2.2: nobody asks a responder about itself
		t.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageOCSPSigning}
		t.ExtraExtensions = []pkix.Extension{{Id: asn1.ObjectIdentifier{1, 3, 6, 1, 5, 5, 7, 48, 1, 5}, Value: asn1.NullBytes}}
	case ForCode:
		t.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageCodeSigning}
	}
	for _, h := range w.Hosts {
		if ip := net.ParseIP(h); ip != nil {
			t.IPAddresses = append(t.IPAddresses, ip)
		} else if isMail(h) {
			t.EmailAddresses = append(t.EmailAddresses, h)
		} else {
			t.DNSNames = append(t.DNSNames, h)
		}
	}
	return t, nil
}

// wantedBy reads from a certificate what it would take to get another like it.
func wantedBy(c *x509.Certificate) Wanted {
	w := wantedIn(c.Subject)
	w.Use, w.Days = ForTLS, int(c.NotAfter.Sub(c.NotBefore).Round(24*time.Hour).Hours()/24)
	switch {
	case c.IsCA:
		w.Use = ForCA
	case slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageOCSPSigning):
		w.Use = ForOCSP
	case slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageCodeSigning):
		w.Use = ForCode
	}
	w.Hosts = slices.Concat(c.DNSNames, c.EmailAddresses)
	for _, ip := range c.IPAddresses {
		w.Hosts = append(w.Hosts, ip.String())
	}
	return w
}

func wantedIn(n pkix.Name) Wanted {
	first := func(list []string) string {
		if len(list) == 0 {
			return ""
		}
		return list[0]
	}
	return Wanted{Name: n.CommonName, Organization: first(n.Organization), Unit: first(n.OrganizationalUnit), Locality: first(n.Locality), State: first(n.Province), Country: first(n.Country)}
}

// extensions are those of the template that a request asks for. A certificate that is signed here and one that another CA signs get
// the same, so they are read from a certificate that is thrown away.
func extensions(t *x509.Certificate) ([]pkix.Extension, error) {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	der, err := x509.CreateCertificate(rand.Reader, t, t, public, private)
	if err != nil {
		return nil, err
	}
	c, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, err
	}
	var list []pkix.Extension
	for _, e := range c.Extensions {
		if !e.Id.Equal(asn1.ObjectIdentifier{2, 5, 29, 14}) { // the subject key identifier, which is the CA's to choose
			list = append(list, e)
		}
	}
	return list, nil
}

// signed signs a certificate and checks that the result is valid.
func signed(t, issuer *x509.Certificate, public crypto.PublicKey, signer crypto.Signer) (*certs.Certificate, error) {
	der, err := x509.CreateCertificate(rand.Reader, t, issuer, public, signer)
	if err != nil {
		return nil, fmt.Errorf("the certificate was not signed: %w", err)
	}
	return certs.Parse(der)
}
