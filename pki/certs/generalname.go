package certs

import (
	"errors"
	"fmt"
	"net"
	"net/mail"
	"net/netip"
	"net/url"
	"strings"

	"golang.org/x/crypto/cryptobyte/asn1"
	"golang.org/x/net/idna"
)

// A generalName is a name of any form in DER (RFC 5280, section 4.2.1.6).
type generalName []byte

// The tags of the forms.
const (
	otherForm     asn1.Tag = 0xa0
	emailForm     asn1.Tag = 0x81
	dnsForm       asn1.Tag = 0x82
	directoryForm asn1.Tag = 0xa4
	uriForm       asn1.Tag = 0x86
	ipForm        asn1.Tag = 0x87
)

// prefixes holds OpenSSL's prefixes for the forms that users can enter.
var prefixes = map[asn1.Tag]string{dnsForm: "DNS:", ipForm: "IP:", emailForm: "email:", uriForm: "URI:"}

func (n generalName) form() asn1.Tag { return asn1.Tag(n[0]) }

// text returns the value of a name that users can enter, and "" for other forms.
func (n generalName) text() string {
	value := []byte(contents(n))
	switch n.form() {
	case dnsForm, emailForm, uriForm:
		return string(value)
	case ipForm:
		if ip, ok := netip.AddrFromSlice(value); ok {
			return ip.String()
		}
		ip, ok := netip.AddrFromSlice(value[:len(value)/2]) // in a constraint, a mask follows
		if ones, size := net.IPMask(value[len(value)/2:]).Size(); ok && size == ip.BitLen() {
			return netip.PrefixFrom(ip, ones).String()
		}
	}

	return ""
}

// String returns the name with its form.
func (n generalName) String() string {
	const userPrincipalName OID = "1.3.6.1.4.1.311.20.2.3"
	var id OID
	switch in := contents(n); {
	case n.text() != "" || (len(in) == 0 && prefixes[n.form()] != ""):
		return prefixes[n.form()] + escaped(n.text(), ",")
	case n.form() == directoryForm:
		return "directory:" + Name(in).String()
	case n.form() == otherForm && readOID(&in, &id) && id == userPrincipalName:
		return "UPN:" + formatDER(contents(in))
	}
	return "other:" + formatDER(n)
}

// formOf splits user input into the form of a name and its value. Without a prefix, the form is inferred from the value.
func formOf(text string) (asn1.Tag, string) {
	for form, prefix := range prefixes {
		if len(text) >= len(prefix) && strings.EqualFold(text[:len(prefix)], prefix) {
			return form, text[len(prefix):]
		}
	}
	address, _, _ := strings.Cut(text, "/")
	if _, err := netip.ParseAddr(address); err == nil {
		return ipForm, text
	}
	if strings.Contains(text, "@") {
		return emailForm, text
	}
	return dnsForm, text
}

// written returns the name as formOf reads it, and "" if users cannot enter it in a list.
func (n generalName) written() string {
	text := n.text()
	if !isWord(text) || strings.ContainsAny(text, ",;") {
		return ""
	}
	if form, value := formOf(text); form != n.form() || value != text {
		return prefixes[n.form()] + text
	}
	return text
}

// isWord reports whether text is printable ASCII without spaces.
func isWord(text string) bool {
	return text != "" && !strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' })
}

// domain returns a domain name in lower case and Punycode. It may begin with prefix.
func domain(text, prefix string) (string, bool) {
	name, prefixed := strings.CutPrefix(text, prefix)
	ascii, err := idna.Lookup.ToASCII(name)
	ok := err == nil && isWord(ascii) && len(ascii) <= 253 && !strings.Contains("."+ascii+".", "..") && !strings.ContainsAny(ascii, "/:")
	if prefixed {
		ascii = prefix + ascii
	}
	return ascii, ok
}

// mailbox returns an e-mail address with its domain in Punycode.
func mailbox(text string) (string, bool) {
	local, host, _ := strings.Cut(text, "@")
	host, ok := domain(host, "")
	a, err := mail.ParseAddress(text)
	return local + "@" + host, ok && err == nil && a.Address == text && isWord(local)
}

// newAlternativeName encodes a host name, an IP address, an e-mail address or a URI.
func newAlternativeName(text string) ([]byte, error) {
	form, value := formOf(text)
	var ok bool
	switch form {
	case dnsForm:
		value, ok = domain(value, "*.")
	case emailForm:
		value, ok = mailbox(value)
	case uriForm:
		u, err := url.Parse(value)
		ok = err == nil && u.Scheme != "" && isWord(value)
	case ipForm:
		ip, err := netip.ParseAddr(value)
		value = string(ip.Unmap().AsSlice())
		ok = err == nil && ip.Zone() == ""
	}

	if !ok {
		return nil, errors.New("is not a host name, IP address or e-mail address")
	}
	return encode(form, []byte(value)), nil
}

// newSubtree encodes a name constraint.
func newSubtree(text string) ([]byte, error) {
	form, value := formOf(text)
	var ok bool
	switch {
	case form == ipForm:
		network, err := netip.ParsePrefix(value)
		if err == nil && network != network.Masked() {
			return nil, fmt.Errorf("is not the first address of its network: write %s", network.Masked())
		}
		if ok = err == nil; ok {
			value = string(network.Addr().AsSlice()) + string(net.CIDRMask(network.Bits(), network.Addr().BitLen()))
		}
	case form == emailForm && strings.LastIndex(value, "@") > 0:
		value, ok = mailbox(value)
	default:
		value, ok = domain(strings.TrimPrefix(value, "@"), ".")
	}

	if !ok {
		return nil, errors.New("is not a name constraint: write it as example.com, 10.0.0.0/8 or email:example.com")
	}
	return encode(asn1.SEQUENCE, encode(form, []byte(value))), nil
}

// newAddress encodes the URL of a CRL, an issuer's certificate or an OCSP responder.
func newAddress(text string) ([]byte, error) {
	u, err := url.Parse(text)
	if err != nil || !isWord(text) || !(u.Scheme == "ldap" || (u.Host != "" && (u.Scheme == "http" || u.Scheme == "https" || u.Scheme == "ldaps"))) {
		return nil, errors.New("is not an HTTP or LDAP address: write it as http://pki.example.com/ca, in ASCII and without spaces")
	}
	return encode(uriForm, []byte(text)), nil
}
