// Package link connects the nodes of a cluster: mutual TLS 1.3, in which a node proves its name with a certificate of its identity
// key. Raft, HTTP between nodes, and nodes that join share one listener.
package link

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// The protocols of a connection, negotiated by ALPN (RFC 7301). There is no HTTP/2: nodes exchange few requests, and
// another connection costs less than a second protocol to defend.
const (
	protoRaft  = "keyferry-raft/1"
	protoWatch = "keyferry-watch/1"
	protoHTTP  = "http/1.1"
	protoJoin  = "keyferry-join/1"
)

// inGeneration returns the ALPN name of a protocol in a generation of the cluster. There is none before the first ForceRule.
func inGeneration(proto, generation string) string {
	if generation == "" {
		return proto
	}
	return proto + generationMark + generation
}

const generationMark = " of "

// ErrApart reports that two nodes belong to different generations of the cluster.
var ErrApart = errors.New("it is of another generation of the cluster: one of the two nodes was left behind when the other side was forced to go on alone")

// Config holds the identity of this node, and decides which peers it trusts.
type Config struct {
	Cluster string // id of the cluster
	Node    string // name of this node

	// Owners returns the owner certificates (POC) that are trusted as roots now: the current one and, during and shortly
	// after its replacement, the next or previous one. It is called for every connection.
	Owners func() []*x509.Certificate

	// Certificate returns the leaf that is valid now, followed by the identity certificate. It is called
	// for every connection, so a renewed leaf is used from the next one on.
	Certificate func() (*tls.Certificate, error)

	// Generation returns the cluster's generation, as this node knows it: see ForceRule. Nodes of two generations do not
	// connect. nil: the cluster has none.
	Generation func() string

	// Address returns "host:port" of a node's link. For a node that joins, see Admit.
	Address func(node string) (string, error)

	// Admit decides whether a node that proved its name with this identity may connect and be connected
	// to. It must compare the identity key with the one the node is registered with: any member's
	// identity key can sign a leaf in the name of another. State.Admits does. A joining node uses the
	// member list that it was given until the State says that it is Connected: an older State that it
	// replays may lack the leader, and would shut it out.
	Admit func(node string, identity *x509.Certificate) error

	// Vouched reports whether a node that Admit has refused may connect all the same, because its leaf proves that the identity has
	// replaced the registered one. It may be nil.
	Vouched func(node string, identity, leaf *x509.Certificate) bool

	// Compare is called before each connection for Raft, which is not made if it fails. It may be nil.
	Compare func(ctx context.Context, node string) error

	Log *slog.Logger // nil: no log
}

// Link is the mutual TLS 1.3 connection between the nodes of a cluster: Raft, HTTP between nodes, and the
// channel on which a new node joins, on one listener.
type Link struct {
	cfg        Config
	log        *slog.Logger
	client     *http.Client
	joinClient *http.Client // on the channel of nodes that join

	renewing *renewable // of client

	raft              atomic.Pointer[queue] // accepted connections, by purpose
	http, watch, join *queue

	handshakes, joins *connLimiter

	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	tasks  sync.WaitGroup

	mu             sync.Mutex
	conns          map[*conn]struct{}
	verifiedChains map[[sha256.Size]byte][]*x509.Certificate
	closed         bool
}

// New returns a Link. It can dial immediately, and accepts connections with Serve.
func New(cfg Config) *Link {
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	if cfg.Generation == nil {
		cfg.Generation = func() string { return "" }
	}

	self := nodeAddr(cfg.Node)
	l := &Link{
		cfg: cfg, log: cfg.Log,
		http: newQueue(self), watch: newQueue(self), join: newQueue(self),
		handshakes: newConnLimiter(maxHandshakes), joins: newConnLimiter(MaxJoins),
		conns: make(map[*conn]struct{}), verifiedChains: make(map[[sha256.Size]byte][]*x509.Certificate),
	}
	l.raft.Store(newQueue(self))
	l.ctx, l.cancel = context.WithCancel(context.Background())
	l.renewing = newRenewable(func() *http.Transport { return l.transport(protoHTTP) })
	l.client, l.joinClient = newClient(l.renewing), newClient(l.transport(protoJoin))
	return l
}

// Transport returns the link's Raft transport, whose addresses are node names. A link has one at a time: close it before
// asking for another, which gets no connection of another generation.
func (l *Link) Transport() Transport {
	select {
	case <-l.raft.Load().closed:
		l.Recheck()
		l.raft.Store(newQueue(nodeAddr(l.cfg.Node)))
	default:
	}
	return raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: stream{l.raft.Load(), l}, MaxPool: MaxPool, Timeout: raftTimeout, Logger: RaftLogger(l.log),
	})
}

// Client returns a client for requests to other nodes: the host of the URL is the node's name, as in
// "https://node2/cluster/v1/...". A connection that cannot be made fails with a *DialError.
func (l *Link) Client() *http.Client { return l.client }

// Stranger returns a client like Client for the requests that a member answers for any node, even one that is no longer
// admitted. The member proves its identity as always; this node does not.
func (l *Link) Stranger() *http.Client { return l.joinClient }

// Close closes all connections and waits for their goroutines.
func (l *Link) Close() error {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()

	l.cancel()
	for _, q := range []*queue{l.raft.Load(), l.http, l.watch, l.join} {
		q.Close()
	}

	l.client.CloseIdleConnections()
	l.joinClient.CloseIdleConnections()
	for _, c := range l.openConns() {
		c.Close()
	}
	l.tasks.Wait()
	return nil
}

// conn is a connection that Close and Recheck can find.
type conn struct {
	net.Conn
	peer   peer   // zero for a joining node, and for this node itself
	own    string // KeyHash of the identity that this node showed for requests to another; under link.mu
	spared bool   // recheck has let it stay open once; under link.mu
	link   *Link
	after  func() // runs once, when the connection is closed
	once   sync.Once
}

// track registers nc for Close and Recheck.
func (l *Link) track(nc net.Conn, p peer, after func()) *conn {
	c := &conn{Conn: nc, peer: p, link: l, after: after}
	l.mu.Lock()
	l.conns[c] = struct{}{}
	closed := l.closed
	l.mu.Unlock()
	if closed { // Close may have listed the connections before c was added
		c.Close()
	}
	return c
}

func (c *conn) Close() error {
	c.once.Do(func() {
		c.link.mu.Lock()
		delete(c.link.conns, c)
		c.link.mu.Unlock()
		if c.after != nil {
			c.after()
		}
	})
	return c.Conn.Close()
}

func (l *Link) openConns() []*conn {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Collect(maps.Keys(l.conns))
}

// Renew makes later requests use new connections. Call it after this node or another has a new identity. Running
// requests finish on their connections.
func (l *Link) Renew() { l.renewing.renew() }

// Outdated counts the outgoing request connections on which this node has presented an identity key whose KeyHash is not
// key. After Renew, the count drops to zero as requests finish.
func (l *Link) Outdated(key string) (n int) {
	l.renewing.last.Load().CloseIdleConnections() // a request that began as Renew was called may have left one
	l.mu.Lock()
	defer l.mu.Unlock()
	for c := range l.conns {
		if c.own != "" && c.own != key {
			n++
		}
	}
	return n
}

// Recheck closes every connection to a node that is no longer admitted, or whose certificate has
// expired. The link does so within a minute; call Recheck to do it immediately after removing a node.
func (l *Link) Recheck() { l.recheck(false) }

// recheck implements Recheck. With grace, a failing connection that carries this node's requests stays open until the next call, and gets
// no new request. The other node may have replaced its identity key during a request: it waits for its own requests to finish first, but
// cannot wait for those of this node.
func (l *Link) recheck(grace bool) {
	spared := false
	for _, c := range l.openConns() {
		if c.peer.node == "" {
			continue
		}
		err := l.checkPeer(c.peer)
		switch {
		case err == nil:
		case grace && l.spare(c):
			spared = true
		default:
			l.log.Info("a connection between nodes is closed", "node", c.peer.node, "reason", err)
			c.Close()
		}
	}

	if spared {
		l.Renew()
	}
}

// spare marks a connection as spared, and reports whether it may stay open: it carries this node's requests, and was not spared before.
func (l *Link) spare(c *conn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	first := c.own != "" && !c.spared
	c.spared = true
	return first
}

// checkPeer returns why the other side of an open connection is no longer acceptable, or nil.
func (l *Link) checkPeer(p peer) error {
	if time.Now().After(p.expires) {
		return fmt.Errorf("its certificate expired at %s", p.expires.UTC().Format(time.RFC3339))
	}
	if p.generation != l.cfg.Generation() {
		return ErrApart
	}
	return l.admit(p.node, p.identity, p.leaf)
}
