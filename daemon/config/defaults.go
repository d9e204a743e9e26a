package config

import (
	"cmp"
	"fmt"
	"net"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/clients/onnodes"
)

const (
	// DefaultPath is the default path of the configuration file.
	DefaultPath = "/etc/keyferry/keyferry.toml"
	// DefaultSocket is the default path of the daemon's Unix socket.
	DefaultSocket = "/run/keyferry/keyferry.sock"
	// DefaultDataDir is the data directory of the packaged service.
	DefaultDataDir = "/var/lib/keyferry"

	// ExternalAgent is the environment variable by which the daemon's starter says that it also starts "keyferry agent".
	ExternalAgent = "KEYFERRY_EXTERNAL_AGENT"

	defaultCodes    = onnodes.DefaultCodesDir
	defaultRestarts = "/etc/keyferry/restart.d"
	defaultPeerPort = "7443"
	httpsPort       = "443"
)

// A machine holds the sources of the default name and addresses. DNS is not one of them: it may not work yet at boot, and the
// defaults must be the same at each start.
type machine struct {
	hostname string
	hosts    string // the text of /etc/hosts
}

func thisMachine() machine {
	// Without a host name there are no defaults, and without /etc/hosts no domain.
	hostname, _ := os.Hostname()
	hosts, _ := os.ReadFile("/etc/hosts")
	return machine{hostname, string(hosts)}
}

// own returns the host name in lower case, or "" if it is a placeholder that many machines have.
func (m machine) own() string {
	name := strings.TrimSuffix(strings.TrimSuffix(strings.ToLower(m.hostname), "."), ".localdomain")
	if first, _, _ := strings.Cut(name, "."); first == "localhost" || first == "(none)" {
		return ""
	}
	return name
}

var notInNames = regexp.MustCompile(`[^a-z0-9]+`)

// nameFrom turns text into a name for a node or module. The result is empty if text has no letters or digits.
func nameFrom(text string) string {
	name := strings.Trim(notInNames.ReplaceAllStringFunc(strings.ToLower(text), func(s string) string {
		if strings.Trim(s, "-") == "" {
			return s
		}
		return "-"
	}), "-")
	return strings.TrimRight(name[:min(len(name), 63)], "-")
}

// nodeName returns the first label of the host name.
func (m machine) nodeName() string {
	name := m.own()
	if net.ParseIP(name) == nil {
		name, _, _ = strings.Cut(name, ".")
	}
	return nameFrom(name)
}

// host returns the host name with its domain, or "" if it is not valid in a certificate.
func (m machine) host() string {
	name := m.own()
	if !identity.IsHost(name) {
		return ""
	}
	if strings.Contains(name, ".") {
		return name
	}

	for line := range strings.Lines(strings.ToLower(m.hosts)) {
		line, _, _ = strings.Cut(line, "#")
		names := strings.Fields(line)
		if !slices.Contains(names, name) {
			continue // node1.other.example alone may be another machine
		}
		for _, full := range names[1:] {
			full = strings.TrimSuffix(full, ".")
			if domain, ok := strings.CutPrefix(full, name+"."); ok && domain != "localdomain" && identity.IsHost(full) {
				return full
			}
		}
	}

	return name
}

// ownAddress returns where programs on this machine reach a listener, without depending on DNS or on the network.
func ownAddress(listen string) string {
	host, port := splitAddress(listen)
	return net.JoinHostPort(cmp.Or(host, "localhost"), port)
}

// fillDefaults sets what the file leaves out. A member keeps its name and hosts, even if its machine was renamed.
func (c *File) fillDefaults(m machine) error {
	c.DataDir = cmp.Or(c.DataDir, DefaultDataDir)
	c.Socket = cmp.Or(c.Socket, DefaultSocket)
	c.CodesDir = cmp.Or(c.CodesDir, defaultCodes)

	// A listener without a host takes IPv4, and IPv6 where the machine has it.
	peerHost, peerPort := splitAddress(c.Peer.Address)
	webHost, webPort := splitURL(c.WebConf.URL)
	c.Peer.Listen = cmp.Or(c.Peer.Listen, ":"+cmp.Or(peerPort, defaultPeerPort))
	c.WebConf.Listen = cmp.Or(c.WebConf.Listen, ":"+cmp.Or(webPort, httpsPort))
	if c.Name != "" && c.Peer.Address != "" && c.WebConf.URL != "" {
		return nil
	}

	was, err := store.ReadMemberFile(c.DataDir)
	if err != nil {
		return fmt.Errorf("name, peer.address or webconf.url is not set, and the node's own record of them cannot be read: %w. "+
			"Set all three, or run \"keyferry repair\"", err)
	}
	if c.Name = cmp.Or(c.Name, was.Name, m.nodeName()); c.Name == "" {
		return fmt.Errorf("the host name %q cannot be the name of a node: choose one with \"keyferry configure --name NAME\"", m.hostname)
	}

	wasPeerHost, _ := splitAddress(was.PeerAddress)
	wasWebHost, _ := splitURL(was.WebURL)
	peerBound, peerPort := splitAddress(c.Peer.Listen)
	webBound, webPort := splitAddress(c.WebConf.Listen)

	// The URL may be that of a proxy, so it says nothing about the address for other nodes.
	webHost = cmp.Or(webHost, wasWebHost, webBound, peerHost, m.host())
	peerHost = cmp.Or(peerHost, wasPeerHost, peerBound, m.host())
	if peerHost == "" || webHost == "" {
		return fmt.Errorf("the host name %q cannot be the address of a node: set a DNS name or IP address with \"keyferry configure --host HOST\"", m.hostname)
	}

	c.Peer.Address = cmp.Or(c.Peer.Address, net.JoinHostPort(peerHost, peerPort))
	c.WebConf.URL = cmp.Or(c.WebConf.URL, joinURL(webHost, webPort))
	return nil
}

// splitAddress splits host:port. The host is empty for the unspecified address; both are empty if check will refuse the address.
func splitAddress(address string) (host, port string) {
	host, port, _ = net.SplitHostPort(address)
	if net.ParseIP(host).IsUnspecified() {
		host = ""
	}
	return host, port
}

func splitURL(address string) (host, port string) {
	u, err := url.Parse(address)
	if err != nil {
		return "", ""
	}
	return u.Hostname(), u.Port()
}

func joinURL(host, port string) string {
	return "https://" + strings.TrimSuffix(net.JoinHostPort(host, cmp.Or(port, httpsPort)), ":"+httpsPort)
}
