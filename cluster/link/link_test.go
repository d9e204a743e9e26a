package link

import (
	"bufio"
	"crypto/elliptic"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/keyferry/keyferry/cluster/link/linktest"
)

// fabric is a set of links on loopback.
type fabric struct{ *linktest.Fabric }

func newFabric(t *testing.T) fabric { return fabric{linktest.NewFabric(t)} }

// link makes a link for node that presents leaf.
func (f fabric) link(t *testing.T, node string, leaf *tls.Certificate) *Link {
	l := New(Config{
		Cluster: "c1", Node: node, Owners: f.Owners,
		Certificate: func() (*tls.Certificate, error) { return leaf, nil },
		Address:     f.Address,
		Admit:       f.Admit,
	})
	t.Cleanup(func() { l.Close() })
	return l
}

// serve runs a link for node.
func (f fabric) serve(t *testing.T, node string, leaf *tls.Certificate, peers, joins http.Handler) *Link {
	l := f.link(t, node, leaf)
	f.Serve(t, node, func(ln net.Listener) error { return l.Serve(ln, peers, joins) }, l.Close)
	return l
}

// whoami answers with the name of the peer.
var whoami = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprintf(w, "peer %q", PeerOf(r)) })

func TestLinkBetweenMembers(t *testing.T) {
	f := newFabric(t)
	f.serve(t, "node2", f.Identity("node2").NewLeaf(t, "node2", nil), whoami, nil)
	node1 := f.link(t, "node1", f.Identity("node1").NewLeaf(t, "node1", nil))
	for range 2 { // the second goes over the same connection
		if got, err := linktest.Get(node1.Client(), "https://node2/"); err != nil || got != `peer "node1"` {
			t.Errorf("%q, %v", got, err)
		}
	}

	if n := len(node1.openConns()); n != 1 {
		t.Errorf("%d connections", n)
	}

	for _, url := range []string{"https://node9/", "http://node2/"} {
		if _, err := linktest.Get(node1.Client(), url); err == nil {
			t.Errorf("%s worked", url)
		}
	}

	_, err := linktest.Get(node1.Client(), "https://node9/")
	if dial, ok := errors.AsType[*DialError](err); !ok || dial.Node != "node9" || dial.Address != "" {
		t.Errorf("error %v", err)
	}
}

// TestLinkForCertainHosts: members connect under identity certificates that hold for the hosts of their node only.
func TestLinkForCertainHosts(t *testing.T) {
	f := newFabric(t)
	for _, name := range []string{"node1", "node2"} {
		f.Move(name, linktest.Sign(t, &x509.Certificate{Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true,
			KeyUsage: x509.KeyUsageCertSign, PermittedDNSDomainsCritical: true, PermittedDNSDomains: []string{name}}, elliptic.P521(), f.Owner))
	}

	leaf := func(name, host string, uri *url.URL) *tls.Certificate {
		return f.Identity(name).NewLeaf(t, name, func(c *x509.Certificate) { c.DNSNames, c.URIs = []string{host}, []*url.URL{uri} })
	}

	f.serve(t, "node2", leaf("node2", "node2", NodeHostURI("c1", "node2")), whoami, nil)
	for _, c := range []struct {
		what string
		leaf *tls.Certificate
		ok   bool
	}{
		{"its own host", leaf("node1", "node1", NodeHostURI("c1", "node1")), true},
		{"the host of another node", leaf("node1", "node2", NodeHostURI("c1", "node1")), false},
		{"the name of another node", leaf("node1", "node1", NodeHostURI("c1", "node2")), false},
		{"another cluster", leaf("node1", "node1", NodeHostURI("c2", "node1")), false},
	} {
		if got, err := linktest.Get(f.link(t, "node1", c.leaf).Client(), "https://node2/"); (err == nil) != c.ok || (c.ok && got != `peer "node1"`) {
			t.Errorf("%s: %q, %v", c.what, got, err)
		}
	}
}

// A server refuses every client that is not an admitted node, whatever it presents.
func TestLinkRefusesClients(t *testing.T) {
	f := newFabric(t)
	var served atomic.Int32
	count := http.HandlerFunc(func(http.ResponseWriter, *http.Request) { served.Add(1) })
	f.serve(t, "node1", f.Identity("node1").NewLeaf(t, "node1", nil), count, count)
	node2 := f.Identity("node2")
	node3 := f.Identity("node3")
	good := node2.NewLeaf(t, "node2", nil)
	leaf := func(change func(*x509.Certificate)) *tls.Certificate { return node2.NewLeaf(t, "node2", change) }
	stranger := linktest.NewOwner(t).NewIdentity(t, "node2")

	for name, c := range map[string]struct {
		cert   *tls.Certificate
		change func(*tls.Config)
		ok     bool
	}{
		"good":                   {good, nil, true},
		"another owner":          {stranger.NewLeaf(t, "node2", nil), nil, false},
		"no certificate":         {nil, nil, false},
		"name of another member": {node3.NewLeaf(t, "node2", nil), nil, false},
		"no member":              {f.Owner.NewIdentity(t, "node9").NewLeaf(t, "node9", nil), nil, false},
		"another cluster":        {leaf(func(c *x509.Certificate) { c.URIs = []*url.URL{NodeURI("c2", "node2")} }), nil, false},
		"no name":                {leaf(func(c *x509.Certificate) { c.URIs = nil }), nil, false},
		"two names":              {leaf(func(c *x509.Certificate) { c.URIs = append(c.URIs, NodeURI("c1", "node3")) }), nil, false},
		"name with a query":      {leaf(func(c *x509.Certificate) { c.URIs[0].RawQuery = "x" }), nil, false},
		"name with a user":       {leaf(func(c *x509.Certificate) { c.URIs[0].Opaque = "x@c1/node2" }), nil, false},
		"name in capitals":       {leaf(func(c *x509.Certificate) { c.URIs[0].Opaque = "c1/NODE2" }), nil, false},
		"name with a host":       {leaf(func(c *x509.Certificate) { c.URIs = []*url.URL{{Scheme: "keyferry", Host: "c1", Path: "/node2"}} }), nil, false},
		"name with a step more":  {leaf(func(c *x509.Certificate) { c.URIs[0].Opaque = "c1/c1/node2" }), nil, false},
		"DNS name only": {leaf(func(c *x509.Certificate) {
			c.URIs = nil
			c.DNSNames = []string{"node2"}
		}), nil, false},
		"expired": {leaf(func(c *x509.Certificate) {
			c.NotBefore = time.Now().Add(-2 * time.Hour)
			c.NotAfter = time.Now().Add(-time.Hour)
		}), nil, false},
		"not yet valid": {leaf(func(c *x509.Certificate) {
			c.NotBefore = time.Now().Add(time.Hour)
			c.NotAfter = time.Now().Add(2 * time.Hour)
		}), nil, false},
		"for servers only":     {leaf(func(c *x509.Certificate) { c.ExtKeyUsage = c.ExtKeyUsage[:1] }), nil, false},
		"identity as leaf":     {identityAsLeaf(t, f.Owner), nil, false},
		"owner as leaf":        {&tls.Certificate{Certificate: [][]byte{f.Owner.Cert.Raw, f.Owner.Cert.Raw}, PrivateKey: f.Owner.Key}, nil, false},
		"leaf of a leaf":       {leafOfLeaf(t, node2), nil, false},
		"without the identity": {&tls.Certificate{Certificate: good.Certificate[:1], PrivateKey: good.PrivateKey}, nil, false},
		"with too many":        {&tls.Certificate{Certificate: append(good.Certificate[:2:2], good.Certificate...), PrivateKey: good.PrivateKey}, nil, false},
		"TLS 1.2": {good, func(c *tls.Config) {
			c.MinVersion = tls.VersionTLS12
			c.MaxVersion = tls.VersionTLS12
		}, false},
		"no purpose":               {good, func(c *tls.Config) { c.NextProtos = nil }, false},
		"unknown purpose":          {good, func(c *tls.Config) { c.NextProtos = []string{"h2"} }, false},
		"no certificate, for raft": {nil, func(c *tls.Config) { c.NextProtos = []string{protoRaft} }, false},
		"joining, without more":    {nil, func(c *tls.Config) { c.NextProtos = []string{protoHTTP, protoJoin} }, true},
	} {
		t.Run(name, func(t *testing.T) {
			config := &tls.Config{InsecureSkipVerify: true, NextProtos: []string{protoHTTP}}
			if c.cert != nil {
				config.Certificates = []tls.Certificate{*c.cert}
			}
			if c.change != nil {
				c.change(config)
			}
			before := served.Load()
			err := request(f, "node1", config)
			if (err == nil) != c.ok || (served.Load() > before) != c.ok {
				t.Errorf("error %v, %d requests were served", err, served.Load()-before)
			}
		})
	}
}

// request makes one HTTP request to node with a TLS configuration of its own.
func request(f fabric, node string, config *tls.Config) error {
	address, err := f.Address(node)
	if err != nil {
		return err
	}

	conn, err := tls.Dial("tcp", address, config)
	if err != nil {
		return err
	}
	defer conn.Close()

	conn.SetDeadline(time.Now().Add(10 * time.Second))
	fmt.Fprintf(conn, "GET / HTTP/1.1\r\nHost: %s\r\n\r\n", node)
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return err
	}
	return response.Body.Close()
}

// identityAsLeaf is an identity key that presents its own certificate, with a node's name in it.
func identityAsLeaf(t *testing.T, owner *linktest.Signer) *tls.Certificate {
	c := linktest.Sign(t, &x509.Certificate{URIs: []*url.URL{NodeURI("c1", "node2")}, IsCA: true, BasicConstraintsValid: true}, owner.Key.Curve, owner)
	return &tls.Certificate{Certificate: [][]byte{c.Cert.Raw, owner.Cert.Raw}, PrivateKey: c.Key}
}

// leafOfLeaf is signed by a certificate that the identity made, one step too far down.
func leafOfLeaf(t *testing.T, identity *linktest.Signer) *tls.Certificate {
	middle := linktest.Sign(t, &x509.Certificate{IsCA: true, BasicConstraintsValid: true}, identity.Key.Curve, identity)
	leaf := middle.NewLeaf(t, "node2", nil)
	leaf.Certificate = append(leaf.Certificate, identity.Cert.Raw)
	return leaf
}

// A client refuses every server that is not the admitted node it wants.
func TestLinkRefusesServers(t *testing.T) {
	f := newFabric(t)
	node1 := f.Identity("node1")
	node3 := f.Identity("node3")
	for name, leaf := range map[string]*tls.Certificate{
		"another owner": linktest.NewOwner(t).NewIdentity(t, "node1").NewLeaf(t, "node1", nil),
		"another node":  node3.NewLeaf(t, "node3", nil),
		"name of node1": node3.NewLeaf(t, "node1", nil),
		"expired": node1.NewLeaf(t, "node1", func(c *x509.Certificate) {
			c.NotBefore = time.Now().Add(-2 * time.Hour)
			c.NotAfter = time.Now().Add(-time.Hour)
		}),
		"for clients only": node1.NewLeaf(t, "node1", func(c *x509.Certificate) { c.ExtKeyUsage = c.ExtKeyUsage[1:] }),
	} {
		t.Run(name, func(t *testing.T) {
			f.serve(t, "node1", leaf, whoami, nil)
			node2 := f.link(t, "node2", f.Identity("node2").NewLeaf(t, "node2", nil))
			_, err := linktest.Get(node2.Client(), "https://node1/")
			if dial, ok := errors.AsType[*DialError](err); !ok || dial.Node != "node1" {
				t.Errorf("error %v", err)
			}
		})
	}
}

// A node that is removed is not heard any more: not on a connection it has, and not on a new one.
func TestLinkOfRemovedNode(t *testing.T) {
	f := newFabric(t)
	server := f.serve(t, "node1", f.Identity("node1").NewLeaf(t, "node1", nil), whoami, nil)
	node2 := f.link(t, "node2", f.Identity("node2").NewLeaf(t, "node2", nil))
	raft, err := node2.dial(t.Context(), "node1", protoRaft)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := linktest.Get(node2.Client(), "https://node1/"); err != nil {
		t.Fatal(err)
	}

	f.Ban("node2", true)
	if _, err := linktest.Get(node2.Client(), "https://node1/"); err == nil || err.Error() != "403 Forbidden" {
		t.Errorf("on its old connection: %v", err)
	}

	server.Recheck()
	raft.SetReadDeadline(time.Now().Add(10 * time.Second))
	if _, err := raft.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) { // or it was refused just now
		t.Errorf("the connection for Raft is still open: %v", err)
	}
	if _, err := linktest.Get(node2.Client(), "https://node1/"); err == nil {
		t.Error("a new connection works")
	}
}

// While the owner is replaced, identities of both are believed.
func TestLinkOfTwoOwners(t *testing.T) {
	f := newFabric(t)
	f.serve(t, "node1", f.Identity("node1").NewLeaf(t, "node1", nil), whoami, nil)
	next := linktest.NewOwner(t)
	moved := next.NewIdentity(t, "node2")
	f.Move("node2", moved)
	node2 := f.link(t, "node2", moved.NewLeaf(t, "node2", nil))
	if _, err := linktest.Get(node2.Client(), "https://node1/"); err == nil {
		t.Fatal("an owner that is not known is believed")
	}
	f.Trust(next)
	if _, err := linktest.Get(node2.Client(), "https://node1/"); err != nil {
		t.Error(err)
	}
}

// A node that changes over to another identity lets requests that are under way end, and makes the next ones with it.
func TestLinkRenew(t *testing.T) {
	f := newFabric(t)
	waits := make(chan struct{})
	release := make(chan struct{})
	f.serve(t, "node1", f.Identity("node1").NewLeaf(t, "node1", nil), http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			close(waits)
			<-release
		}
		p := r.Context().Value(peerKey{}).(peer)
		io.WriteString(w, KeyHash(p.identity))
	}), nil)

	old := f.Identity("node2")
	next := f.Owner.NewIdentity(t, "node2")
	node2 := f.link(t, "node2", old.NewLeaf(t, "node2", nil))
	var own atomic.Pointer[tls.Certificate]
	own.Store(old.NewLeaf(t, "node2", nil))
	node2.cfg.Certificate = func() (*tls.Certificate, error) { return own.Load(), nil }
	before := KeyHash(old.Cert)
	after := KeyHash(next.Cert)
	slow := make(chan string, 1)
	go func() {
		got, err := linktest.Get(node2.Client(), "https://node1/slow")
		slow <- fmt.Sprint(got, err)
	}()

	<-waits
	if n := node2.Outdated(before); n != 0 {
		t.Errorf("%d connections are outdated before", n)
	}

	f.Move("node2", next) // not the one that the slow request came with: that is under way
	own.Store(next.NewLeaf(t, "node2", nil))
	node2.Renew()
	if got, err := linktest.Get(node2.Client(), "https://node1/"); err != nil || got != after {
		t.Errorf("the next request comes with %s: %v", got, err)
	}
	if n := node2.Outdated(after); n != 1 {
		t.Errorf("%d connections are outdated while a request is under way", n)
	}

	close(release)
	if got := <-slow; got != before+"<nil>" {
		t.Errorf("the request that was under way: %s", got)
	}

	for node2.Outdated(after) > 0 { // until the connection has ended
		runtime.Gosched()
	}
}

// A connection does not outlive the certificate that it was made with.
func TestLinkExpires(t *testing.T) {
	f := newFabric(t)
	l := f.link(t, "node1", f.Identity("node1").NewLeaf(t, "node1", nil))
	p := peer{node: "node2", identity: f.Identity("node2").Cert, expires: time.Now().Add(time.Hour)}
	if err := l.checkPeer(p); err != nil {
		t.Error(err)
	}
	p.expires = time.Now().Add(-time.Second)
	if err := l.checkPeer(p); err == nil || !strings.Contains(err.Error(), "expired") {
		t.Errorf("after it has expired: %v", err)
	}
}

// What was proved once does not hold for longer than the certificates, nor under another owner.
func TestProvedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // so that hours pass
		f := newFabric(t)
		l := f.link(t, "node1", f.Identity("node1").NewLeaf(t, "node1", nil))
		node2 := f.Identity("node2")
		chain := []*x509.Certificate{node2.NewLeaf(t, "node2", nil).Leaf, node2.Cert}
		verify := func() error {
			_, err := l.verify(tls.ConnectionState{PeerCertificates: chain, NegotiatedProtocol: protoHTTP}, x509.ExtKeyUsageServerAuth)
			return err
		}

		for range 2 {
			if err := verify(); err != nil {
				t.Fatal(err)
			}
		}

		if len(l.verifiedChains) != 1 {
			t.Errorf("%d chains are remembered", len(l.verifiedChains))
		}

		owner := f.Owner
		f.Owner = linktest.NewOwner(t)
		if verify() == nil {
			t.Error("it is believed under another owner")
		}

		f.Owner = owner
		f.Ban("node2", true)
		if verify() == nil {
			t.Error("it is believed once it is banned")
		}

		f.Ban("node2", false)
		if err := verify(); err != nil {
			t.Error(err)
		}

		time.Sleep(2 * time.Hour)
		if verify() == nil {
			t.Error("it is believed hours later")
		}
	})
}

// One host cannot take all places, and each place is given back.
func TestGate(t *testing.T) {
	g := newConnLimiter(4)
	enter := func(host string, want bool) {
		t.Helper()
		if got := g.enter(host); got != want {
			t.Errorf("enter %s: %v", host, got)
		}
	}

	enter("a", true)
	enter("a", true)
	enter("a", false)
	enter("b", true)
	enter("c", true)
	enter("d", false)
	g.leave("a")
	enter("d", true)
	for _, host := range []string{"a", "b", "c", "d"} {
		g.leave(host)
	}

	if g.total != 0 || len(g.hosts) != 0 {
		t.Errorf("left behind: %+v", g)
	}
}

// Strangers who open connections and say nothing do not get all places.
func TestLinkShedsIdleStrangers(t *testing.T) {
	f := newFabric(t)
	f.serve(t, "node1", f.Identity("node1").NewLeaf(t, "node1", nil), whoami, nil)
	address, err := f.Address("node1")
	if err != nil {
		t.Fatal(err)
	}

	const share = maxHandshakes / 2
	start := time.Now()
	closed := make(chan time.Duration, share+1)
	for range share + 1 {
		c, err := net.Dial("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		go func() {
			c.Read(make([]byte, 1))
			closed <- time.Since(start)
		}()
	}

	if took := <-closed; took >= HandshakeTimeout {
		t.Errorf("%d silent connections from one host were all kept for %v", share+1, took)
	}
}

// TestGenerations: nodes of two generations of a cluster do not speak to each other, and say why.
func TestGenerations(t *testing.T) {
	f := newFabric(t)
	var generation atomic.Value
	generation.Store("")
	change := func(l *Link, g func() string) *Link { l.cfg.Generation = g; return l }
	node2 := f.serve(t, "node2", f.Identity("node2").NewLeaf(t, "node2", nil), whoami, whoami)
	node1 := change(f.link(t, "node1", f.Identity("node1").NewLeaf(t, "node1", nil)), func() string { return generation.Load().(string) })
	if _, err := linktest.Get(node1.Client(), "https://node2/"); err != nil {
		t.Fatal(err)
	}

	for _, g := range []string{"g2", "g3"} {
		generation.Store(g)
		node1.Recheck()
		for _, proto := range []string{protoRaft, protoHTTP, protoWatch} {
			if _, err := node1.dial(t.Context(), "node2", proto); !errors.Is(err, ErrApart) {
				t.Errorf("%s: %v", proto, err)
			}
		}
		if _, err := linktest.Get(node1.Client(), "https://node2/"); !errors.Is(err, ErrApart) {
			t.Errorf("a request: %v", err)
		}
		if got, err := linktest.Get(node1.Stranger(), "https://node2/"); err != nil || got != `peer ""` {
			t.Errorf("as a stranger: %q, %v", got, err)
		}
	}

	generation.Store("")
	if got, err := linktest.Get(node1.Client(), "https://node2/"); err != nil || got != `peer "node1"` {
		t.Errorf("together again: %q, %v", got, err)
	}
	if err := node2.checkPeer(peer{
		node:       "node1",
		identity:   f.Identity("node1").Cert,
		expires:    time.Now().Add(time.Hour),
		generation: "g2",
	}); !errors.Is(err, ErrApart) {
		t.Errorf("an open connection: %v", err)
	}
}

// The periodic check lets a request end on a connection to a key that was just replaced, but gives it only one interval.
func TestRecheckDuringRequest(t *testing.T) {
	for checks, survives := range map[int]bool{1: true, 2: false} {
		f := newFabric(t)
		node2 := f.link(t, "node2", f.Identity("node2").NewLeaf(t, "node2", nil))
		f.serve(t, "node1", f.Identity("node1").NewLeaf(t, "node1", nil), http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			f.Move("node1", f.Owner.NewIdentity(t, "node1"))
			for range checks {
				node2.recheck(true)
			}
		}), nil)

		if _, err := linktest.Get(node2.Client(), "https://node1/"); (err == nil) != survives {
			t.Errorf("after %d checks: %v", checks, err)
		}

		_, err := linktest.Get(node2.Client(), "https://node1/")
		if _, refused := errors.AsType[*DialError](err); !refused {
			t.Errorf("after %d checks, the next request to the replaced key: %v", checks, err)
		}
	}
}
