package node

import (
	"crypto/x509"
	"fmt"
	"net"
	"net/url"
	"slices"

	"github.com/keyferry/keyferry/cluster/link"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/identity"
)

// Identity certificates are valid only for the hosts of their node, so that no node can pose as another web site to browsers that
// trust the owner. A node whose configuration names another host needs another identity certificate; until it has one, its
// TLS certificate omits that host, and the node stays in the cluster.

// hosts returns the names and addresses of the node.
func (n *Node) hosts() []string { return hostsOf(n.cfg.Name, n.cfg.PeerAddress, n.cfg.WebURL) }

func hostsOf(name, peer, web string) []string {
	hosts := []string{name, "localhost", "127.0.0.1", "::1"}
	if h, _, err := net.SplitHostPort(peer); err == nil {
		hosts = append(hosts, h)
	}
	hosts = append(hosts, hostOf(web))
	slices.Sort(hosts)
	return slices.DeleteFunc(slices.Compact(hosts), func(h string) bool { return !identity.IsHost(h) })
}

// hostsUnder returns the node's hosts for which pic is valid.
func (n *Node) hostsUnder(pic *x509.Certificate) []string {
	return slices.DeleteFunc(n.hosts(), func(h string) bool { return !identity.Permits(pic, h) })
}

// Unnamed returns the host of a node's console if its identity certificate is not valid for it, or "".
func Unnamed(n model.Node) string {
	pic, err := x509.ParseCertificate(n.Identity)
	if host := hostOf(n.WebURL); err == nil && identity.IsHost(host) && !identity.Permits(pic, host) {
		return host
	}
	return ""
}

// leafURI names the node in a TLS certificate under pic.
func (n *Node) leafURI(clusterID string, pic *x509.Certificate) *url.URL {
	if identity.Limited(pic) {
		return link.NodeHostURI(clusterID, n.cfg.Name)
	}
	return link.NodeURI(clusterID, n.cfg.Name)
}

// checkHosts refuses a member's request for hosts that the cluster has not recorded for it.
func checkHosts(n model.Node, r *x509.CertificateRequest) error {
	hosts, err := identity.RequestedHosts(r)
	if err != nil {
		return err
	}
	known := hostsOf(n.Name, n.PeerAddress, n.WebURL)
	for _, h := range hosts {
		if !slices.Contains(known, h) {
			return fmt.Errorf("the request names the host %s, and the cluster does not know %s by it", h, n.Name)
		}
	}
	return nil
}
