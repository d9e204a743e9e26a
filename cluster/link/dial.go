package link

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
)

// DialError reports that no connection to a node was established, so nothing was sent to it.
type DialError struct {
	Node    string // "" for a member that a joining node dials
	Address string // "" when it is not known
	Err     error
}

func (e *DialError) Error() string {
	switch {
	case e.Node == "":
		return fmt.Sprintf("the node at %s cannot be reached: %s", e.Address, e.cause())
	case e.Address == "":
		return fmt.Sprintf("node %q cannot be reached: %v", e.Node, e.Err)
	}
	return fmt.Sprintf("node %q cannot be reached at %s: %s", e.Node, e.Address, e.cause())
}

func (e *DialError) cause() string {
	_, unresolved := errors.AsType[*net.DNSError](e.Err)
	timeout, _ := errors.AsType[net.Error](e.Err)
	switch {
	case unresolved:
		return "the host name cannot be resolved"
	case errors.Is(e.Err, syscall.ECONNREFUSED):
		return "the connection is refused, so Keyferry is probably not running there"
	case errors.Is(e.Err, syscall.EHOSTUNREACH), errors.Is(e.Err, syscall.ENETUNREACH):
		return "the network has no route to it"
	case errors.Is(e.Err, io.EOF), errors.Is(e.Err, syscall.ECONNRESET):
		return "it has closed the connection"
	case timeout != nil && timeout.Timeout():
		return "it does not answer in time"
	}
	return fmt.Sprint(e.Err)
}

func (e *DialError) Unwrap() error { return e.Err }

// dial connects to a node and verifies its identity.
func (l *Link) dial(ctx context.Context, node, proto string) (net.Conn, error) {
	address, err := l.cfg.Address(node)
	if err != nil {
		return nil, &DialError{node, "", err}
	}
	ctx, cancel := context.WithTimeout(ctx, HandshakeTimeout)
	defer cancel()
	var dialer net.Dialer
	raw, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, &DialError{node, address, err}
	}
	var p peer
	var own *tls.Certificate
	tc := tls.Client(raw, l.clientConfig(node, proto, &p, &own))
	if err := tc.HandshakeContext(ctx); err != nil {
		raw.Close()
		if refusesProtocol(err) {
			err = ErrApart
		}
		return nil, &DialError{node, address, err}
	}
	c := l.track(tc, p, nil)
	if proto == protoHTTP {
		return c, l.recordOwnKey(c, own)
	}
	return c, nil
}

// recordOwnKey records which identity key this node has presented on a connection.
func (l *Link) recordOwnKey(c *conn, own *tls.Certificate) error {
	if own == nil || len(own.Certificate) < 2 {
		return nil // the other side will refuse it
	}
	pic, err := x509.ParseCertificate(own.Certificate[1])
	if err != nil {
		c.Close()
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	c.own = KeyHash(pic)
	return nil
}

// clientConfig returns the configuration for one connection. The handshake fills in p, and own with this node's certificate.
func (l *Link) clientConfig(node, proto string, p *peer, own **tls.Certificate) *tls.Config {
	if proto != protoJoin {
		proto = inGeneration(proto, l.cfg.Generation())
	}
	return &tls.Config{
		MinVersion:         tls.VersionTLS13,
		NextProtos:         []string{proto},
		InsecureSkipVerify: true, // VerifyConnection verifies: names here are not DNS names
		GetClientCertificate: func(*tls.CertificateRequestInfo) (c *tls.Certificate, err error) {
			c, err = l.cfg.Certificate()
			*own = c
			return c, err
		},
		VerifyConnection: func(cs tls.ConnectionState) (err error) {
			if cs.NegotiatedProtocol != proto {
				return fmt.Errorf("the other side does not speak %s", proto)
			}
			if *p, err = l.verify(cs, x509.ExtKeyUsageServerAuth); err != nil {
				return err
			}
			if p.node != node {
				return fmt.Errorf("the other side is node %q", p.node)
			}
			return nil
		},
	}
}

func newClient(t http.RoundTripper) *http.Client {
	return &http.Client{
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport:     t,
	}
}

func (l *Link) transport(proto string) *http.Transport {
	return &http.Transport{
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			return nil, fmt.Errorf("nodes are reached by https only")
		},
		DialTLSContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
			node, _, err := net.SplitHostPort(addr)
			if err != nil {
				return nil, &DialError{addr, "", err}
			}
			return l.dial(ctx, node, proto)
		},
		MaxIdleConnsPerHost:    maxIdleConns,
		IdleConnTimeout:        clientIdle,
		MaxResponseHeaderBytes: maxHeader,
		DisableCompression:     true, // packages are ciphertext
	}
}

// renewable is a transport that can be replaced. Running requests finish on the old one, which then keeps no connection
// because it gets no further requests.
type renewable struct {
	make          func() *http.Transport
	current, last atomic.Pointer[http.Transport]
}

func newRenewable(make func() *http.Transport) *renewable {
	r := &renewable{make: make}
	r.current.Store(make())
	r.last.Store(r.current.Load())
	return r
}

// RoundTrip implements http.RoundTripper.
func (r *renewable) RoundTrip(q *http.Request) (*http.Response, error) {
	return r.current.Load().RoundTrip(q)
}

// CloseIdleConnections is called by http.Client.
func (r *renewable) CloseIdleConnections() { r.current.Load().CloseIdleConnections() }

func (r *renewable) renew() {
	old := r.current.Swap(r.make())
	r.last.Store(old)
	old.CloseIdleConnections()
}

// JoinClient returns a client for the join handler of the member at address ("host:port"). It ignores the host of a URL.
// For verify, see DialMember.
func JoinClient(address string, verify func([sha256.Size]byte) error) *http.Client {
	return &http.Client{
		Timeout:       joinTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			DialContext: func(context.Context, string, string) (net.Conn, error) {
				return nil, fmt.Errorf("a cluster is joined by https only")
			},
			DialTLSContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
				return DialMember(ctx, address, verify)
			},
			IdleConnTimeout:        clientIdle,
			MaxResponseHeaderBytes: maxHeader,
			DisableCompression:     true,
		},
	}
}

// DialMember connects to a member of a cluster that this node does not belong to. verify gets the hash of
// the member's certificate, whose key the handshake has proved by then.
func DialMember(ctx context.Context, address string, verify func([sha256.Size]byte) error) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, HandshakeTimeout)
	defer cancel()
	dialer := tls.Dialer{Config: &tls.Config{
		MinVersion:         tls.VersionTLS13,
		NextProtos:         []string{protoJoin},
		InsecureSkipVerify: true, // there is no root to verify against: verify compares the fingerprint
		VerifyConnection: func(cs tls.ConnectionState) error {
			if cs.NegotiatedProtocol != protoJoin {
				return fmt.Errorf("%s is not a node of Keyferry", address)
			}
			return verify(sha256.Sum256(cs.PeerCertificates[0].Raw))
		},
	}}
	c, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, &DialError{"", address, explainPort(err, "the address from the invitation")}
	}
	return c, nil
}

// ErrWebPort is the cause of a DialError if a TLS server answers that is not the port for other nodes.
var ErrWebPort = errors.New("this looks like the port of WebConf")

// explainPort replaces the error of a handshake with a TLS server that is not the port for other nodes.
func explainPort(err error, right string) error {
	if refusesProtocol(err) {
		return fmt.Errorf("%w. Use %s, usually with port 7443", ErrWebPort, right)
	}
	return err
}

// refusesProtocol reports whether a handshake has failed because the other side speaks none of the offered protocols.
func refusesProtocol(err error) bool {
	return strings.Contains(err.Error(), "no application protocol") // crypto/tls has no type for it
}
