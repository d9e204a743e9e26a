package base

import (
	"crypto/x509"
	"errors"
	"net/http"
	"net/url"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node"
)

// ClientCertificate is what the browser has shown on this connection; nil when it is nothing. A certificate of a proxy
// says nothing about its clients.
func (s *Console) ClientCertificate(r *http.Request) *x509.Certificate {
	if _, forwarded := s.Client(r); r.TLS != nil && len(r.TLS.PeerCertificates) > 0 && !forwarded {
		return r.TLS.PeerCertificates[0]
	}
	return nil
}

// fingerprintFor returns the fingerprint of the certificate that a new connection to the console gets for a server name.
func (s *Console) fingerprintFor(serverName string) (string, error) {
	if c := s.Certificate.For(serverName); c != nil {
		return cluster.Fingerprint(c.Certificate[0]), nil
	}
	m, err := s.Node.Member()
	if errors.Is(err, node.ErrNotMember) {
		return s.Node.Entrance().Fingerprint()
	} else if err != nil {
		return "", err
	}
	return m.Fingerprint()
}

// fingerprintAtURL returns the fingerprint that a browser gets at the configured URL.
func (s *Console) fingerprintAtURL() (string, error) {
	u, err := url.Parse(s.Node.WebURL())
	if err != nil {
		return "", err
	}
	return s.fingerprintFor(u.Hostname())
}

func (c *Call) serverName() string {
	if t := c.Request().TLS; t != nil {
		return t.ServerName
	}
	return ""
}

// ShownFingerprint returns the fingerprint of the certificate that this browser gets, or "" if that is a proxy's.
func (c *Call) ShownFingerprint() (string, error) {
	if c.BehindProxy() {
		return "", nil
	}
	return c.Console.fingerprintFor(c.serverName())
}

// KeepsCertificate reports whether this browser gets the same certificate before and after the node becomes a member.
func (c *Call) KeepsCertificate() bool {
	return c.BehindProxy() || c.Console.Certificate.For(c.serverName()) != nil
}
