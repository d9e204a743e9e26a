package link

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"fmt"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"
)

// A node proves who it is with a chain of three certificates: a short-lived leaf, which names cluster and
// node in a URI; the node's identity certificate (PIC), whose key is in its HSM; and the owner
// certificate (POC), which every member holds as the root. A change of the owner makes more than one root.

// NodeURI returns the name of a node in its leaf certificate (subjectAltName, RFC 5280, section 4.2.1.6). It has no
// authority: that would have to be a host name, which the id of a cluster is not.
func NodeURI(cluster, node string) *url.URL {
	return &url.URL{Scheme: "keyferry", Opaque: cluster + "/" + node}
}

// peer is a node at the other end of a connection, as its certificates prove it.
type peer struct {
	node     string
	identity *x509.Certificate
	leaf     *x509.Certificate
	expires  time.Time // of the leaf

	generation string // of the cluster, in which the connection was made
}

// NodeHostURI returns the name of a node in a leaf under name constraints. Some programs apply those to the host of each URI,
// so it has a reserved host that does not exist (RFC 6761).
func NodeHostURI(cluster, node string) *url.URL {
	return &url.URL{Scheme: "keyferry", Host: cluster + ".invalid", Path: "/" + node}
}

// verify verifies the certificate chain of the peer, and checks that its node is admitted.
func (l *Link) verify(cs tls.ConnectionState, usage x509.ExtKeyUsage) (peer, error) {
	chain := cs.PeerCertificates
	if len(chain) < 2 || len(chain) > maxChain {
		return peer{}, fmt.Errorf("the other side sent %d certificates: a leaf and an identity certificate are needed", len(chain))
	}
	leaf := chain[0]
	var proved []*x509.Certificate
	var err error
	certificates := 3
	if cs.NegotiatedProtocol == protoJoin {
		// A node that has left the cluster is querying a member, whose owner may have changed since. So only the identity key
		// counts, which Admit compares.
		certificates = 2
		proved, err = l.verifyChain(leaf, chain[1], chain[1:2], usage)
	} else {
		proved, err = l.verifyChain(leaf, chain[1], l.cfg.Owners(), usage)
	}
	if err != nil {
		return peer{}, fmt.Errorf("the certificate of the other side does not hold: %v", err)
	}
	if len(proved) != certificates {
		return peer{}, fmt.Errorf("the certificate of the other side was not made by an identity key")
	}
	node, err := l.nodeName(leaf)
	if err != nil {
		return peer{}, err
	}
	identity := proved[1]
	if err := l.admit(node, identity, leaf); err != nil {
		return peer{}, fmt.Errorf("node %q is not admitted: %v", node, err)
	}
	_, generation, _ := strings.Cut(cs.NegotiatedProtocol, generationMark)
	return peer{node, identity, leaf, leaf.NotAfter, generation}, nil
}

// admit returns why a node may not connect with these certificates, or nil.
func (l *Link) admit(node string, identity, leaf *x509.Certificate) error {
	err := l.cfg.Admit(node, identity)
	if err != nil && l.cfg.Vouched != nil && l.cfg.Vouched(node, identity, leaf) {
		return nil
	}
	return err
}

// verifyChain builds the chain from leaf to a root. P-521 signatures take most of the time of a handshake, and several handshakes
// follow the loss of a leader. So verified chains are cached by certificates, roots and usage. Their validity period is
// checked each time.
func (l *Link) verifyChain(leaf, identity *x509.Certificate, roots []*x509.Certificate, usage x509.ExtKeyUsage) ([]*x509.Certificate, error) {
	options := x509.VerifyOptions{Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{usage}}
	options.Intermediates.AddCert(identity)
	all := sha256.New()
	fmt.Fprintln(all, usage)
	all.Write(leaf.Raw)
	all.Write(identity.Raw)
	for _, root := range roots {
		options.Roots.AddCert(root)
		all.Write(root.Raw)
	}
	key, now := [sha256.Size]byte(all.Sum(nil)), time.Now()
	l.mu.Lock()
	known := l.verifiedChains[key]
	l.mu.Unlock()
	expired := func(c *x509.Certificate) bool { return now.Before(c.NotBefore) || now.After(c.NotAfter) }
	if known != nil && !slices.ContainsFunc(known, expired) {
		return known, nil
	}
	chains, err := leaf.Verify(options)
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.verifiedChains) >= maxVerifiedChains {
		clear(l.verifiedChains)
	}
	l.verifiedChains[key] = chains[0]
	return chains[0], nil
}

// nodeName reads the node's name from the only URI of a leaf.
func (l *Link) nodeName(leaf *x509.Certificate) (string, error) {
	if len(leaf.URIs) != 1 {
		return "", fmt.Errorf("the certificate of the other side does not name one node")
	}
	uri := leaf.URIs[0]
	name := path.Base(uri.Opaque + uri.Path)
	known := uri.String() == NodeURI(l.cfg.Cluster, name).String() || uri.String() == NodeHostURI(l.cfg.Cluster, name).String()
	if !known {
		return "", fmt.Errorf("the certificate of the other side names %.80q, which is no node of this cluster", uri)
	}
	return name, nil
}

// KeyHash identifies an identity key: the SHA-256 of the SubjectPublicKeyInfo, in hexadecimal.
func KeyHash(identity *x509.Certificate) string {
	sum := sha256.Sum256(identity.RawSubjectPublicKeyInfo)
	return hex.EncodeToString(sum[:])
}
