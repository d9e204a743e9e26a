package webconf

import (
	"crypto/tls"
	"errors"
	"net/url"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node"
)

// consoleTLS returns the console's TLS configuration, with the certificate from files for the clients that ask for one of its names.
func (s *Server) consoleTLS() *tls.Config {
	c := s.TLS()
	own := c.GetConfigForClient
	c.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		config, err := own(hello)
		certificate := s.certificate.For(hello.ServerName)
		if err != nil || certificate == nil {
			return config, err
		}
		config = config.Clone()
		config.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return certificate, nil }
		config.SessionTicketsDisabled = true // a resumed session would keep the certificate from before a renewal
		return config, nil
	}
	return c
}

// fingerprintFor returns the fingerprint of the certificate that a new connection to the console gets for a server name.
func (s *Server) fingerprintFor(serverName string) (string, error) {
	if c := s.certificate.For(serverName); c != nil {
		return cluster.Fingerprint(c.Certificate[0]), nil
	}
	m, err := s.node.Member()
	if errors.Is(err, node.ErrNotMember) {
		return s.node.Entrance().Fingerprint()
	} else if err != nil {
		return "", err
	}
	return m.Fingerprint()
}

// fingerprintAtURL returns the fingerprint that a browser gets at the configured URL.
func (s *Server) fingerprintAtURL() (string, error) {
	u, err := url.Parse(s.node.WebURL())
	if err != nil {
		return "", err
	}
	return s.fingerprintFor(u.Hostname())
}

func (c *call) serverName() string {
	if t := c.Request().TLS; t != nil {
		return t.ServerName
	}
	return ""
}

// shownFingerprint returns the fingerprint of the certificate that this browser gets, or "" if that is a proxy's.
func (c *call) shownFingerprint() (string, error) {
	if c.forwarded() {
		return "", nil
	}
	return c.srv.fingerprintFor(c.serverName())
}

// keepsCertificate reports whether this browser gets the same certificate before and after the node becomes a member.
func (c *call) keepsCertificate() bool {
	return c.forwarded() || c.srv.certificate.For(c.serverName()) != nil
}
