package link

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
)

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
		if strings.Contains(err.Error(), "no application protocol") { // crypto/tls has no type for it
			err = errors.New("this is not the port for other nodes, and may be that of the console: use the address from the invitation, usually with port 7443")
		}
		return nil, &DialError{"", address, err}
	}
	return c, nil
}
