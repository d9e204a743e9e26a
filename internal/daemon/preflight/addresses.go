package preflight

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"time"
)

// A network holds this machine's addresses and its resolver.
type network struct {
	own    []netip.Addr
	lookup func(ctx context.Context, host string) ([]netip.Addr, error)
}

func thisNetwork() network {
	n := network{lookup: func(ctx context.Context, host string) ([]netip.Addr, error) {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	}}
	addresses, _ := net.InterfaceAddrs() // without them, none counts as this machine's
	for _, a := range addresses {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil {
			n.own = append(n.own, prefix.Addr())
		}
	}
	return n
}

// addresses checks the advertised addresses, as far as that is possible from this machine.
func (c *checker) addresses(ctx context.Context, n network) {
	host, port, _ := net.SplitHostPort(c.cfg.Peer.Address) // the configuration is valid
	c.address(ctx, n, "peer.address", host, port, c.cfg.Peer.Listen, "other nodes")
	u, _ := url.Parse(c.cfg.WebConf.URL)
	c.address(ctx, n, "webconf.url", u.Hostname(), cmp.Or(u.Port(), "443"), c.cfg.WebConf.Listen, "browsers")
}

func (c *checker) address(ctx context.Context, n network, setting, host, port, listen, who string) {
	const other = "\"keyferry configure --host HOST\""
	if ip, err := netip.ParseAddr(host); host == "" || host == "localhost" || err == nil && (ip.IsLoopback() || ip.IsUnspecified()) {
		c.add(setting, Warning, who+" can reach "+net.JoinHostPort(host, port)+" only from this machine", "set its name or address with "+other)
		return
	}
	listenHost, listenPort, _ := net.SplitHostPort(listen)
	if listenPort != port || listenHost == "localhost" || net.ParseIP(listenHost).IsLoopback() {
		c.add(setting, Unchecked, fmt.Sprintf("%s connect to %s, and the daemon listens on %s", who, net.JoinHostPort(host, port), listen),
			"unless a proxy forwards the connections, correct one of the two")
		return
	}
	ips, err := n.lookup(ctx, host)
	if err != nil {
		c.add(setting, Warning, "this machine cannot resolve "+host, "add it to DNS, or set another name or address with "+other)
		return
	}
	ips = slices.DeleteFunc(ips, func(ip netip.Addr) bool { return ip.IsLoopback() || ip.IsLinkLocalUnicast() })
	switch {
	case len(ips) == 0: // as with the line for 127.0.1.1 in Debian's /etc/hosts
		c.add(setting, Unchecked, fmt.Sprintf("%s is a loopback address here, which does not show whether %s can resolve it", host, who),
			"run \"getent hosts "+host+"\" on another machine; if that fails, use "+other)
	case slices.ContainsFunc(ips, func(ip netip.Addr) bool { return slices.Contains(n.own, ip.Unmap()) }):
		c.ok(setting, "%s is an address of this machine; firewalls must let %s reach port %s", host, who, port)
	default:
		c.add(setting, Warning, fmt.Sprintf("%s is %s, which is not an address of this machine", host, ips[0].Unmap()),
			"unless that forwards the connections, correct DNS or use "+other)
	}
}
