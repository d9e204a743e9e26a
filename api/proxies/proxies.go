// Package proxies finds the address of a client behind reverse proxies.
package proxies

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// Trusted are the proxies whose X-Forwarded-For is accepted.
type Trusted []netip.Prefix

// Parse reads IP addresses and networks in CIDR notation.
func Parse(list []string) (Trusted, error) {
	var t Trusted
	for _, text := range list {
		p, err := netip.ParsePrefix(text)
		if a, aErr := netip.ParseAddr(text); aErr == nil {
			p, err = plain(a).Prefix(plain(a).BitLen())
		}
		switch {
		case err != nil || p.Addr().Is4In6():
			return nil, fmt.Errorf("%q is not an IP address such as 192.0.2.7, or a network such as 192.0.2.0/24", text)
		case p.Bits() == 0:
			return nil, fmt.Errorf("%q would let every client choose its address: list only the proxies", text)
		case p != p.Masked():
			return nil, fmt.Errorf("%q is ambiguous: write %s for the address, or %s for the whole network", text, p.Addr(), p.Masked())
		}
		t = append(t, p)
	}

	return t, nil
}

// Client returns the client of a request from peer with these X-Forwarded-For lines, and whether a trusted proxy has named it. Each
// proxy appends the address of its own client, so the rightmost entry that is not a trusted proxy is the last one that cannot be
// forged. The address is invalid if peer has none.
func (t Trusted) Client(peer string, forwardedFor []string) (client netip.Addr, forwarded bool) {
	client = address(peer)
	if !t.has(client) {
		return client, false
	}

	for _, entry := range slices.Backward(strings.Split(strings.Join(forwardedFor, ","), ",")) {
		a := address(entry)
		if !a.IsValid() {
			break
		}
		client = a
		forwarded = true
		if !t.has(a) {
			break
		}
	}

	return client, forwarded
}

func (t Trusted) has(a netip.Addr) bool {
	return slices.ContainsFunc(t, func(p netip.Prefix) bool { return p.Contains(a) })
}

// address reads an address with or without a port, which some proxies add.
func address(text string) netip.Addr {
	text = strings.TrimSpace(text)
	if a, err := netip.ParseAddrPort(text); err == nil {
		return plain(a.Addr())
	}
	a, _ := netip.ParseAddr(strings.Trim(text, "[]")) // invalid if it is none
	return plain(a)
}

// plain unmaps an address and drops its zone, which can be any text.
func plain(a netip.Addr) netip.Addr { return a.Unmap().WithZone("") }
