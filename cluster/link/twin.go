package link

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
)

// Twin reports whether a node answers at an address that has the ID of this cluster, but is of another generation. It returns the name
// and the identity certificate that the node shows. After a restore the two sides have different owners, so nothing is verified against
// a root: use the result only for diagnosis.
func (l *Link) Twin(ctx context.Context, address string) (node string, identity *x509.Certificate, found bool) {
	chain, _ := offer(ctx, address, protoJoin)
	if len(chain) < 2 {
		return "", nil, false
	}

	node, err := l.nodeName(chain[0])
	if err != nil || chain[0].CheckSignatureFrom(chain[1]) != nil {
		return "", nil, false
	}

	if _, err := offer(ctx, address, inGeneration(protoHTTP, l.cfg.Generation())); !errors.Is(err, ErrApart) {
		return "", nil, false
	}
	return node, chain[1], true
}

// offer does a handshake for one protocol without showing a certificate, and returns the chain of the other side. The error is ErrApart
// if that side does not speak the protocol.
func offer(ctx context.Context, address, proto string) ([]*x509.Certificate, error) {
	ctx, cancel := context.WithTimeout(ctx, HandshakeTimeout)
	defer cancel()

	dialer := tls.Dialer{Config: &tls.Config{MinVersion: tls.VersionTLS13, NextProtos: []string{proto}, InsecureSkipVerify: true}}
	c, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		if refusesProtocol(err) {
			return nil, ErrApart
		}
		return nil, err
	}
	defer c.Close()
	return c.(*tls.Conn).ConnectionState().PeerCertificates, nil
}
