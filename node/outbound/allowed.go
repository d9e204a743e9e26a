package outbound

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/internal/text"
)

// Allowed lists what root lets a node reach for the destinations and recipients that people add. An entry is a host with or without
// a port, a network, or a directory. Names are compared and never resolved, so a network allows only addresses that are written
// as numbers. There are no wildcards: others can often create names in a domain, and point them anywhere.
type Allowed []string

// hostName excludes letters beyond ASCII, some of which strings.EqualFold takes for others.
var hostName = regexp.MustCompile(`^\w([\w.-]*\w)?$`)

// Check reports the first entry that has none of these forms.
func (a Allowed) Check() error {
	for i, entry := range a {
		if _, err := netip.ParsePrefix(entry); err == nil || filepath.IsAbs(entry) {
			continue
		}
		host, port := splitEntry(entry)
		_, err := netip.ParseAddr(host)
		if (err != nil && !hostName.MatchString(host)) || (port != "" && portNumber(port) == 0) {
			return fmt.Errorf(`entry %d of allowed_addresses must be a host, host:port, a network or a directory, such as "mail.example.com:587", `+
				`"10.1.0.0/24" or "/mnt/nas/keyferry", without a scheme or wildcard`, i+1) // it may be a URL with a secret
		}
	}
	return nil
}

func splitEntry(entry string) (host, port string) {
	if host, port, err := net.SplitHostPort(entry); err == nil && port != "" {
		return host, port
	}
	return entry, ""
}

// portNumber returns 0 for text that is not a port.
func portNumber(text string) uint64 {
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return 0
	}
	return n
}

// server reports whether a node may connect to a port of a host.
func (a Allowed) server(host, port string) bool {
	ip, _ := netip.ParseAddr(host)
	return (ip.IsValid() || hostName.MatchString(host)) && slices.ContainsFunc(a, func(entry string) bool {
		if network, err := netip.ParsePrefix(entry); err == nil {
			return network.Contains(ip)
		}
		h, p := splitEntry(entry)
		other, _ := netip.ParseAddr(h)
		return (strings.EqualFold(h, host) || (ip.IsValid() && ip == other)) && (p == "" || portNumber(p) == portNumber(port))
	})
}

var defaultPorts = map[string]string{"https": "443", "http": "80", "sftp": "22"}

// refusal returns why a node may not use an address: a directory, a URL or host:port.
func (a Allowed) refusal(node, address string) error {
	entry := address
	allowed := false
	if filepath.IsAbs(address) {
		allowed = slices.ContainsFunc(a, func(e string) bool { return filepath.Clean(e) == address }) // a subdirectory could be a link
	} else if u, err := url.Parse(address); err == nil && u.Host != "" {
		port := cmp.Or(u.Port(), defaultPorts[u.Scheme])
		entry = net.JoinHostPort(u.Hostname(), port)
		allowed = a.server(u.Hostname(), port)
	} else if host, port, err := net.SplitHostPort(address); err == nil {
		allowed = a.server(host, port)
	}

	if allowed {
		return nil
	}
	return fmt.Errorf(`node %s may not use this address: as root, add %q to allowed_addresses on each node, with "keyferry configure --allow %s"`,
		node, entry, text.ShellWord(entry))
}
