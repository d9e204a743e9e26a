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
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// What a connection is for, told by ALPN (RFC 7301). There is no HTTP/2: nodes exchange few requests, and
// a connection more costs less than a second protocol to defend.
const (
	protoRaft  = "keyferry-raft/1"
	protoWatch = "keyferry-watch/1"
	protoHTTP  = "http/1.1"
	protoJoin  = "keyferry-join/1"
)

// inGeneration is how nodes of one generation of the cluster call a protocol. Before anybody forced a node to rule
// there is none.
func inGeneration(proto, generation string) string {
	if generation == "" {
		return proto
	}
	return proto + generationMark + generation
}

const generationMark = " of "

// ErrApart says that two nodes are not of the same generation of the cluster.
var ErrApart = errors.New("it is of another generation of the cluster: one of the two nodes was left behind when the other side was forced to go on alone")

// Config says who this node is and whom it believes.
type Config struct {
	Cluster string // id of the cluster
	Node    string // name of this node

	// Owners returns the owner certificates (POC) that are roots of identities now: that of the owner, and while it is
	// replaced or shortly was, of those after and before it. It is asked for every connection.
	Owners func() []*x509.Certificate

	// Certificate returns the leaf that is valid now, followed by the identity certificate. It is asked
	// for every connection, so a renewed leaf is used from the next one on.
	Certificate func() (*tls.Certificate, error)

	// Generation returns that of the cluster, as this node knows it: see ForceRule. Nodes of two generations do not
	// connect. nil: the cluster has none.
	Generation func() string

	// Address returns "host:port" of a node's link. For a node that joins, see Admit.
	Address func(node string) (string, error)

	// Admit decides whether a node that proved its name with this identity may connect and be connected
	// to. It must compare the identity key with the one the node is registered with: any member's
	// identity key can sign a leaf in the name of another. State.Admits does. A node that joins goes by
	// the members it was told of until the State says that it is Connected: an older State on the way
	// there may lack the leader, and would shut it out.
	Admit func(node string, identity *x509.Certificate) error

	Log *slog.Logger // nil: no log
}

// Link is the mutual TLS 1.3 connection between the nodes of a cluster: Raft, HTTP between nodes, and the
// channel on which a new node joins, on one listener.
type Link struct {
	cfg    Config
	log    *slog.Logger
	client *http.Client
	asks   *http.Client // on the channel of nodes that join

	renewing *renewable // of client

	raft              atomic.Pointer[queue] // accepted connections, by purpose
	http, watch, join *queue

	handshakes, joins *gate

	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	tasks  sync.WaitGroup

	mu     sync.Mutex
	conns  map[*conn]struct{}
	proved map[[sha256.Size]byte][]*x509.Certificate
	closed bool
}

// New makes a link. It can dial at once, and accepts connections with Serve.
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
		handshakes: newGate(maxHandshakes), joins: newGate(MaxJoins),
		conns: make(map[*conn]struct{}), proved: make(map[[sha256.Size]byte][]*x509.Certificate),
	}
	l.raft.Store(newQueue(self))
	l.ctx, l.cancel = context.WithCancel(context.Background())
	l.renewing = newRenewable(func() *http.Transport { return l.transport(protoHTTP) })
	l.client, l.asks = newClient(l.renewing), newClient(l.transport(protoJoin))
	return l
}

// Transport is the link as Raft uses it. Its addresses are node names. A link has one at a time: another follows only when
// the one before was closed, and gets no connection of another generation.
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

// Stranger returns a client like Client for what a member answers to any node, also to one that is admitted no
// more. The member proves its identity as always; this node does not.
func (l *Link) Stranger() *http.Client { return l.asks }

// Close ends all connections and waits for what serves them.
func (l *Link) Close() error {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	l.cancel()
	for _, q := range []*queue{l.raft.Load(), l.http, l.watch, l.join} {
		q.Close()
	}
	l.client.CloseIdleConnections()
	l.asks.CloseIdleConnections()
	for _, c := range l.open() {
		c.Close()
	}
	l.tasks.Wait()
	return nil
}

// conn is a connection that Close and Recheck know.
type conn struct {
	net.Conn
	peer   peer   // zero for a joining node, and for this node itself
	own    string // KeyHash of the identity that this node showed for requests to another; under link.mu
	spared bool   // by recheck; under link.mu
	link   *Link
	after  func() // runs once, when the connection is closed
	once   sync.Once
}

// track makes the link responsible for nc.
func (l *Link) track(nc net.Conn, p peer, after func()) *conn {
	c := &conn{Conn: nc, peer: p, link: l, after: after}
	l.mu.Lock()
	l.conns[c] = struct{}{}
	closed := l.closed
	l.mu.Unlock()
	if closed { // Close may have looked before c was there
		c.Close()
	}
	return c
}

// Close closes the connection.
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

func (l *Link) open() []*conn {
	l.mu.Lock()
	defer l.mu.Unlock()
	open := make([]*conn, 0, len(l.conns))
	for c := range l.conns {
		open = append(open, c)
	}
	return open
}

// Renew lets requests that begin from now on use connections that are made from now on, after this node or another
// has got another identity. Those under way end on the connections that they have.
func (l *Link) Renew() { l.renewing.renew() }

// Outdated counts the connections for requests to others on which this node has shown another identity key than key,
// by KeyHash. After Renew they become none as requests end.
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

// Recheck closes every connection to a node that is not admitted any more, or whose certificate has
// expired. The link does so within a minute; after a node was removed there is a reason to do so at once.
func (l *Link) Recheck() { l.recheck(false) }

// recheck with patience keeps a connection for this node's requests until the next call, and gives it no new request. The
// other node may have replaced its key during a request, and cannot wait for that as it does for its own.
func (l *Link) recheck(patience bool) {
	spared := false
	for _, c := range l.open() {
		if c.peer.node == "" {
			continue
		}
		err := l.stillGood(c.peer)
		switch {
		case err == nil:
		case patience && l.spare(c):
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

// spare reports whether a connection is for this node's requests and was not spared before.
func (l *Link) spare(c *conn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	first := c.own != "" && !c.spared
	c.spared = true
	return first
}

func (l *Link) stillGood(p peer) error {
	if time.Now().After(p.expires) {
		return fmt.Errorf("its certificate expired at %s", p.expires.UTC().Format(time.RFC3339))
	}
	if p.generation != l.cfg.Generation() {
		return ErrApart
	}
	return l.cfg.Admit(p.node, p.identity)
}
