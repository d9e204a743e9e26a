package preflight

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/keyferry/keyferry/internal/daemon/systemd"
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
		if own = c.ownDaemon && (l.PID == c.Daemon.PID || l.PID == 0 && l.UID == c.Daemon.UID); !own {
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
