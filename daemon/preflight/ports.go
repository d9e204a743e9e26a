package preflight

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/daemon/systemd"
	"golang.org/x/sys/unix"
)

func (c *checker) ports() {
	type port struct {
		setting, address string
		at               netip.AddrPort
	}
	ports := []port{{setting: "peer.listen", address: c.cfg.Peer.Listen}, {setting: "webconf.listen", address: c.cfg.WebConf.Listen}}
	if m := c.cfg.Metrics; m != nil {
		ports = append(ports, port{setting: "metrics.listen", address: m.Listen})
	}

	for i := range ports {
		p := &ports[i]
		at, err := net.ResolveTCPAddr("tcp", p.address)
		if err != nil {
			c.add(p.setting, Failed, err.Error(), "use an address of this machine, or only a port, such as :8443")
			continue
		}
		p.at = at.AddrPort()
		if j := slices.IndexFunc(ports[:i], func(other port) bool { return overlap(other.at, p.at) }); j >= 0 {
			c.add(p.setting, Failed, fmt.Sprintf("port %d is also that of %s", at.Port, ports[j].setting), "give each its own port")
			continue
		}
		c.port(p.setting, p.address, p.at)
	}
}

// overlap reports whether two listeners would compete for a port. An address that is not valid stands for all, as in ":443".
func overlap(a, b netip.AddrPort) bool {
	all := func(ip netip.Addr) bool { return !ip.IsValid() || ip.Unmap().IsUnspecified() }
	return a.Port() != 0 && a.Port() == b.Port() && (all(a.Addr()) || all(b.Addr()) || a.Addr().Unmap() == b.Addr().Unmap())
}

// port listens briefly, which is the only test that considers all of the kernel's rules.
func (c *checker) port(setting, address string, at netip.AddrPort) {
	ln, err := net.Listen("tcp", address)
	switch {
	case err == nil:
		ln.Close()
		c.ok(setting, "%s is free, and the daemon may listen there", address)
	case errors.Is(err, unix.EADDRINUSE):
		c.portInUse(setting, address, at)
	case errors.Is(err, unix.EACCES) && c.Account.Unit.Grants("CAP_NET_BIND_SERVICE"):
		c.add(setting, Unchecked, "this command lacks the capability for "+address+" that "+systemd.UnitName+" has", "run it as root")
	case errors.Is(err, unix.EACCES):
		c.add(setting, Failed, fmt.Sprintf("user %s may not listen on port %d", c.Account.User, at.Port()),
			"start the daemon with AmbientCapabilities=CAP_NET_BIND_SERVICE, as the packaged unit does, or use a port above 1023")
	case errors.Is(err, unix.EADDRNOTAVAIL):
		c.add(setting, Failed, fmt.Sprintf("this machine does not have the address of %s", address),
			fmt.Sprintf("to listen on all addresses, use \":%d\"", at.Port()))
	default:
		c.add(setting, Failed, err.Error(), "correct the setting")
	}
}

func (c *checker) portInUse(setting, address string, at netip.AddrPort) {
	own := false
	for _, l := range c.Listeners {
		if !overlap(l.Address, at) {
			continue
		}
		// Only root can see the sockets of the daemon's process, because that process disables debugging.
		if own = c.ownDaemon && (l.PID == c.Daemon.PID || (l.PID == 0 && l.UID == c.Daemon.UID)); !own {
			c.add(setting, Failed, address+" is in use by "+l.holder(), "stop that program, or change "+setting)
			return
		}
	}

	switch {
	case own:
		c.ok(setting, "the daemon of this node listens on port %d", at.Port())
	case c.ownDaemon:
		c.add(setting, Unchecked, address+" is in use, perhaps by the daemon of this node", "see \"ss -ltnp\"")
	default:
		c.add(setting, Failed, address+" is in use", "find the program with \"ss -ltnp\" and stop it, or change "+setting)
	}
}

// A listener is a TCP socket that listens on this machine.
type listener struct {
	Address netip.AddrPort
	UID     uint32
	PID     int // 0 if the process cannot be inspected
	Program string
}

func (l listener) holder() string {
	if l.PID == 0 {
		return fmt.Sprintf("a program of user %d", l.UID)
	}
	return fmt.Sprintf("%s (process %d)", l.Program, l.PID)
}

// listeners returns the listeners that proc(5) shows, which may be none.
func listeners() (list []listener) {
	byLink := map[string]int{} // as in /proc/PID/fd -> index in list
	for _, table := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		text, _ := os.ReadFile(table)
		for line := range strings.Lines(string(text)) {
			if l, inode, ok := parseListener(line); ok {
				byLink["socket:["+inode+"]"] = len(list)
				list = append(list, l)
			}
		}
	}

	fds, _ := filepath.Glob("/proc/[0-9]*/fd/*")
	for _, fd := range fds {
		link, _ := os.Readlink(fd)
		if i, ok := byLink[link]; ok && list[i].PID == 0 {
			process := filepath.Dir(filepath.Dir(fd))
			name, _ := os.ReadFile(filepath.Join(process, "comm"))
			list[i].PID, _ = strconv.Atoi(filepath.Base(process))
			list[i].Program = strings.TrimSpace(string(name))
		}
	}

	return list
}

func parseListener(line string) (l listener, inode string, ok bool) {
	const listening = "0A"
	f := strings.Fields(line)
	if len(f) < 10 || f[3] != listening {
		return l, "", false
	}

	hexIP, hexPort, _ := strings.Cut(f[1], ":")
	raw, err1 := hex.DecodeString(hexIP)
	port, err2 := strconv.ParseUint(hexPort, 16, 16)
	uid, err3 := strconv.ParseUint(f[7], 10, 32)
	for i := 0; i+4 <= len(raw); i += 4 { // the kernel prints words of 32 bits
		binary.NativeEndian.PutUint32(raw[i:], binary.BigEndian.Uint32(raw[i:]))
	}
	ip, ok := netip.AddrFromSlice(raw)
	return listener{Address: netip.AddrPortFrom(ip, uint16(port)), UID: uint32(uid)}, f[9], ok && err1 == nil && err2 == nil && err3 == nil
}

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
	if ip, err := netip.ParseAddr(host); host == "" || host == "localhost" || (err == nil && (ip.IsLoopback() || ip.IsUnspecified())) {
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
