package webconf

import (
	"crypto/tls"
	"crypto/x509"
	"errors"

	"github.com/keyferry/keyferry/node"
)

// configForClient makes a TLS configuration ask for client certificates while some account or program has one, and
// only for those of the issuers in question: other people's browsers have nothing to offer then, and do not
// ask them. Any certificate passes here, since the handshake proves no more than that the browser has its
// key; which account it belongs to is decided when somebody logs in with it.
func (s *Server) configForClient(config *tls.Config) func(*tls.ClientHelloInfo) (*tls.Config, error) {
	return func(*tls.ClientHelloInfo) (*tls.Config, error) {
		m, err := s.console.Node.Member()
		if errors.Is(err, node.ErrNotMember) {
			return s.startTLS(config), nil
		}
		if err != nil {
			return nil, err
		}
		issuers := append(m.Accounts.CertificateIssuers(), m.Signing.Issuers()...)
		if len(issuers) == 0 {
			return config, nil
		}
		asking := config.Clone()
		asking.GetConfigForClient = nil
		asking.ClientAuth = tls.RequestClientCert
		asking.ClientCAs = x509.NewCertPool()
		for _, name := range issuers {
			// Only the names go to the browser; nothing is verified with this pool.
			asking.ClientCAs.AddCert(&x509.Certificate{Raw: name, RawSubject: name})
		}
		return asking, nil
	}
}

// consoleTLS returns the console's TLS configuration, with the certificate from files for the clients that ask for one of its names.
func (s *Server) consoleTLS() *tls.Config {
	c := s.TLS()
	own := c.GetConfigForClient
	c.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		config, err := own(hello)
		certificate := s.console.Certificate.For(hello.ServerName)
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

// TLS serves the certificate that the node has in its cluster, or one of its own while it belongs to none. It never
// serves the console's certificate from files.
func (s *Server) TLS() *tls.Config {
	c := &tls.Config{
		MinVersion: tls.VersionTLS12,
		NextProtos: []string{"h2", "http/1.1"}, // as net/http would add, but also for who is asked
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			m, err := s.console.Node.Member()
			if err != nil {
				return nil, err
			}
			return m.Identity.Certificate()
		},
	}
	c.GetConfigForClient = s.configForClient(c)
	return c
}

// startTLS is for the connections of a new node. Sessions are not resumed: a browser that did would go on
// believing in this certificate and not look at the next one.
func (s *Server) startTLS(config *tls.Config) *tls.Config {
	c := config.Clone()
	c.GetConfigForClient, c.SessionTicketsDisabled = nil, true
	c.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return s.console.Node.Entrance().Certificate() }
	return c
}
