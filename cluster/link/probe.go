package link

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
)

// A Probed is the answer of a node to Probe.
type Probed struct {
	Leaf, Identity *x509.Certificate
	Header         http.Header
}

// Probe requests a path from the server for joining nodes at an address, and fails unless node answers there. It checks the node's
// identity key, but no validity period, so it also reaches a node whose clock or certificate is wrong. Use it only for diagnosis.
func (l *Link) Probe(ctx context.Context, node, address, path string) (p Probed, err error) {
	ctx, cancel := context.WithTimeout(ctx, HandshakeTimeout)
	defer cancel()
	dialer := tls.Dialer{Config: &tls.Config{
		MinVersion:         tls.VersionTLS13,
		NextProtos:         []string{protoJoin},
		InsecureSkipVerify: true, // VerifyConnection verifies
		VerifyConnection: func(cs tls.ConnectionState) error {
			if cs.NegotiatedProtocol != protoJoin || len(cs.PeerCertificates) < 2 {
				return errors.New("the other side is no member of a cluster")
			}
			p.Leaf = cs.PeerCertificates[0]
			p.Identity = cs.PeerCertificates[1]
			return l.checkProbed(node, p)
		},
	}}

	c, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		return Probed{}, &DialError{node, address, explainPort(err, "the node's peer address")}
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()

	request, err := http.NewRequest(http.MethodGet, "https://"+node+path, nil)
	if err == nil {
		err = request.Write(c)
	}
	if err != nil {
		return Probed{}, &DialError{node, address, err}
	}

	response, err := http.ReadResponse(bufio.NewReader(io.LimitReader(c, maxHeader)), request)
	if err != nil {
		return Probed{}, &DialError{node, address, err}
	}
	p.Header = response.Header
	return p, response.Body.Close()
}

func (l *Link) checkProbed(node string, p Probed) error {
	name, err := l.nodeName(p.Leaf)
	if err != nil {
		return err
	}
	if name != node {
		return fmt.Errorf("the other side is node %q", name)
	}
	if err := p.Leaf.CheckSignatureFrom(p.Identity); err != nil {
		return errors.New("the certificate of the other side was not made by an identity key")
	}
	return l.admit(node, p.Identity, p.Leaf)
}
