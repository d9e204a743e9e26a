package p11client

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/internal/rawsock"
)

// Errors of Dial for an address that does not lead to a node of the client's cluster.
var (
	ErrNoProtocol = errors.New("it does not serve PKCS#11 clients: " +
		"it runs an older version of Keyferry, belongs to no cluster, or is behind a proxy that ends TLS")
	ErrOtherNode = errors.New("it has another identity than the node that this client knows")
	ErrClock     = errors.New("check the clocks of both machines")
)

// Dial connects to a node with the client's certificate.
func Dial(ctx context.Context, n Node, certificate *tls.Certificate) (*Conn, error) {
	tcp, err := new(net.Dialer).DialContext(ctx, "tcp", n.Address)
	if err != nil {
		return nil, err
	}

	host, _, _ := net.SplitHostPort(n.Address)
	c := tls.Client(rawsock.Wrap(tcp), &tls.Config{
		ServerName:           host, // for proxies that route by it
		MinVersion:           tls.VersionTLS13,
		NextProtos:           []string{Protocol},
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return certificate, nil },
		InsecureSkipVerify:   true, // the identity key is compared instead of a host name
		VerifyConnection:     n.verify,
	})

	if err := c.HandshakeContext(ctx); err != nil {
		tcp.Close()
		if strings.Contains(err.Error(), "no application protocol") { // crypto/tls has no type for it
			err = ErrNoProtocol
		}
		return nil, err
	}
	return &Conn{Conn: c}, nil
}

// verify accepts a current certificate that one of the node's identity keys has signed.
func (n Node) verify(cs tls.ConnectionState) error {
	if cs.NegotiatedProtocol != Protocol {
		return ErrNoProtocol
	}
	if len(cs.PeerCertificates) < 2 {
		return ErrOtherNode
	}

	leaf := cs.PeerCertificates[0]
	identity := cs.PeerCertificates[1]
	key := sha256.Sum256(identity.RawSubjectPublicKeyInfo)
	if !slices.Contains(n.Keys, hex.EncodeToString(key[:])) || leaf.CheckSignatureFrom(identity) != nil {
		return ErrOtherNode
	}
	if now := time.Now(); now.Before(leaf.NotBefore) || now.After(leaf.NotAfter) {
		return fmt.Errorf("its certificate is valid from %s to %s: %w", leaf.NotBefore.Format(time.RFC3339), leaf.NotAfter.Format(time.RFC3339), ErrClock)
	}
	return nil
}

// NewCertificate creates a key and a self-signed certificate for a client. Nodes know it by its hash, so it needs no issuer.
func NewCertificate(now time.Time) (*tls.Certificate, error) {
	start := now.Add(-clockTolerance)
	return selfSigned(start, start.Add(CertificateLife))
}

// NewNodeCertificate is NewCertificate for the agent of a node. It has no end (RFC 5280, 4.1.2.5), because it lasts while the node
// takes part in the client's slot.
func NewNodeCertificate(now time.Time) (*tls.Certificate, error) {
	return selfSigned(now.Add(-clockTolerance), time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC))
}

const clockTolerance = 24 * time.Hour

func selfSigned(start, end time.Time) (*tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "Keyferry client"}, NotBefore: start, NotAfter: end,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	leaf, err := x509.ParseCertificate(der)
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}, err
}

// ServerTLS returns the configuration with which a node answers a client. Any certificate completes the handshake, because a machine
// enrolls with one that is not known yet.
func ServerTLS(certificate func() (*tls.Certificate, error)) *tls.Config {
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		NextProtos:             []string{Protocol},
		ClientAuth:             tls.RequireAnyClientCert,
		SessionTicketsDisabled: true,
		GetCertificate:         func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return certificate() },
	}
}
