package certs

import (
	"net/url"
	"slices"
	"strings"
)

// An Excess says how a certificate goes beyond the name constraints of a CA above it.
type Excess struct {
	Outside   []string // its names that the CA may not certify; programs reject the certificate
	Unchecked []string // its names of a form that the CA constrains and this package cannot compare
	Wider     []string // names that it permits and the CA does not; they have no effect
}

// Exceeds compares a certificate with the name constraints of a CA (RFC 5280, section 4.2.1.10).
func (c *Certificate) Exceeds(ca *Certificate) (e Excess) {
	permitted := subtrees(Permitted, ca.Extensions)
	excluded := subtrees(Excluded, ca.Extensions)
	for _, name := range c.names() {
		constrains := func(base generalName) bool { return base.form() == name.form() }
		switch {
		case !slices.ContainsFunc(permitted, constrains) && !slices.ContainsFunc(excluded, constrains):
		case prefixes[name.form()] == "" && name.form() != directoryForm:
			e.Unchecked = append(e.Unchecked, name.String())
		case !name.allowed(permitted, excluded) || slices.ContainsFunc(excluded, name.wildcardFor):
			e.Outside = append(e.Outside, name.String())
		}
	}

	for _, base := range subtrees(Permitted, c.Extensions) {
		if !base.allowed(permitted, excluded) {
			e.Wider = append(e.Wider, base.String())
		}
	}
	return e
}

// subtrees returns the names in a list of constraints.
func subtrees(l List, in Extensions) (bases []generalName) {
	for _, item := range l.items(in) {
		if base, _ := first(item); len(base) > 0 {
			bases = append(bases, base)
		}
	}
	return bases
}

// names returns all names to which constraints apply.
func (c *Certificate) names() (names []generalName) {
	for _, item := range Hosts.items(c.Extensions) {
		names = append(names, item)
	}

	// Without a DNS name, programs take a common name that looks like one as the host.
	hasHost := slices.ContainsFunc(names, func(n generalName) bool { return n.form() == dnsForm })
	if host := c.Subject.Host(); host != "" && !hasHost && !c.IsCA() {
		names = append(names, encode(dnsForm, []byte(host)))
	}

	parts, _ := c.Subject.parts()
	for _, a := range slices.Concat(parts...) {
		text, _ := decodeString(a.value)
		if a.kind == emailAddress {
			names = append(names, encode(emailForm, []byte(text)))
		}
	}

	if !c.Subject.Empty() {
		names = append(names, encode(directoryForm, c.Subject))
	}
	return names
}

// Host returns the common name if it is a host name with a domain, and otherwise "".
func (n Name) Host() string {
	name := n.CommonName()
	if _, ok := domain(name, "*."); ok && isWord(name) && strings.Contains(name, ".") {
		return name
	}
	return ""
}

func (n generalName) allowed(permitted, excluded []generalName) bool {
	limited := slices.ContainsFunc(permitted, func(base generalName) bool { return base.form() == n.form() })
	return (!limited || slices.ContainsFunc(permitted, n.within)) && !slices.ContainsFunc(excluded, n.within)
}

// wildcardFor reports whether n is a wildcard that stands for the host base.
func (n generalName) wildcardFor(base generalName) bool {
	_, parent, _ := strings.Cut(base.text(), ".")
	return n.form() == dnsForm && base.form() == dnsForm && strings.EqualFold(n.text(), "*."+parent)
}

// within reports whether a name, or all that a constraint covers, lies in the subtree of base.
func (n generalName) within(base generalName) bool {
	if n.form() != base.form() {
		return false
	}

	name := lowerASCII(n.text())
	tree := lowerASCII(base.text())
	onHost := func(host string) bool {
		return tree == "" || host == tree || (tree[0] == '.' && strings.HasSuffix(host, tree))
	}

	switch n.form() {
	case dnsForm:
		return onHost(name) || strings.HasSuffix(name, "."+tree)
	case emailForm:
		return name == tree || onHost(name[strings.LastIndex(name, "@")+1:])
	case uriForm:
		if u, err := url.Parse(name); err == nil && u.Scheme != "" {
			name = u.Hostname()
		}
		return onHost(name)
	case directoryForm:
		return Name(contents(n)).within(Name(contents(base)))
	case ipForm:
		return inNetwork(contents(n), contents(base))
	}

	return slices.Equal(n, base)
}

// inNetwork reports whether an address, with or without a mask, lies in a network with its mask.
func inNetwork(address, network []byte) bool {
	size := len(network) / 2
	masked := len(address) == 8 || len(address) == 32
	if (masked && len(address) != len(network)) || (!masked && len(address) != size) {
		return false
	}
	for i := range size {
		mask := network[size+i]
		if (address[i]^network[i])&mask != 0 || (masked && address[size+i]&mask != mask) {
			return false
		}
	}
	return true
}

// PoliciesOutside returns the certificate's policies that a CA with policies of its own does not have.
func (c *Certificate) PoliciesOutside(ca *Certificate) []string {
	allowed := PolicyIDs.Get(ca.Extensions)
	if len(allowed) == 0 || slices.Contains(allowed, string(anyPolicy)) {
		return nil
	}
	return slices.DeleteFunc(PolicyIDs.Get(c.Extensions), func(id string) bool { return id == string(anyPolicy) || slices.Contains(allowed, id) })
}

// PurposesOutside returns the certificate's purposes that the extended key usage of a CA does not allow.
func (c *Certificate) PurposesOutside(ca *Certificate) []OID {
	allowed := ca.Extensions.Purposes()
	if len(allowed) == 0 || slices.Contains(allowed, AnyPurpose) {
		return nil
	}
	// Any CA may appoint its own OCSP responder (RFC 6960, section 4.2.2.2).
	return slices.DeleteFunc(c.Extensions.Purposes(), func(id OID) bool { return id == OCSPSigning || slices.Contains(allowed, id) })
}
