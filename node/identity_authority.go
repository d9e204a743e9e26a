package node

import (
	"crypto/x509"
	"fmt"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/acts"
)

// AuthorityFile is the name under which people save the authority for browsers.
const AuthorityFile = "webconf-authority.crt"

// A BrowserAuthority is the certificate that browsers import to accept the nodes. Unlike the owner's, it is valid only for their hosts.
type BrowserAuthority struct {
	Certificate string   `json:"certificate"` // in PEM
	Fingerprint string   `json:"fingerprint"` // SHA-256 of the DER form, "AB:CD:..."; the same on all nodes
	Hosts       []string `json:"hosts"`       // the names and addresses for which it is valid
}

// BrowserAuthority returns the authority for the current owner and nodes.
func (m *Member) BrowserAuthority() (BrowserAuthority, error) {
	var hosts []string
	for _, n := range m.State().Nodes {
		hosts = append(hosts, certifiedHosts(n)...)
	}

	c, err := identity.Authority(m.Identity.Owner(), hosts)
	if err != nil {
		return BrowserAuthority{}, acts.Refusing(fmt.Errorf("%w: give WebConf a certificate of your own CA instead", err))
	}
	return BrowserAuthority{Certificate: string(certificatePEM(c.Raw)), Fingerprint: cluster.Fingerprint(c.Raw), Hosts: identity.Hosts(c)}, nil
}

// certifiedHosts returns the hosts that a node's TLS certificate can name. A browser refuses it unless the authority permits all of them.
func certifiedHosts(n model.Node) []string {
	if pic, err := x509.ParseCertificate(n.Identity); err == nil && identity.Limited(pic) {
		return identity.Hosts(pic)
	}
	return hostsOf(n.Name, n.PeerAddress, n.WebURL)
}
