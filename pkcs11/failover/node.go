// This file has what the agent knows about one node: its addresses, its pool of TLS connections, and whether it is reachable.

package failover

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"time"

	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

const (
	maxRequests = 64 // in flight to one node; also limits its connections
	dialTimeout = 3 * time.Second
	sendTimeout = 2 * time.Second
	slowestLink = 1 << 20                   // bytes a second; a large request gets that much more time
	maxIdleTime = p11client.IdleTimeout / 2 // so that a pooled connection is replaced before the node closes it
)

// A node is one member of the cluster, with the connections to it.
type node struct {
	slot     *Slot
	name     string
	ctx      context.Context // ends when the node is removed, or the Slot is closed
	cancel   context.CancelFunc
	inFlight chan struct{} // a semaphore for the requests in flight
	checkNow chan struct{} // makes watch check the node at once

	// Guarded by slot.mu.
	routes             []p11client.Node // the node with each of its addresses
	own                bool             // the agent runs on it
	lastAddress        string           // the address that worked last
	idle               []*conn          // the pool; the most recently used connection is last
	unknownCertificate *tls.Certificate // a certificate of the client that the node does not know yet
	downSince          time.Time        // zero if it is reachable

	// From its replies to hello. Guarded by slot.mu.
	problem       string // why it cannot use the slot; empty if it can
	abilities     *p11client.Abilities
	answeredHello bool      // at least once
	refreshedAt   time.Time // when refreshWelcomes last waited for it

	// For load balancing. Guarded by slot.mu.
	pending     int       // requests without an answer
	silentSince time.Time // when it last answered, or when the first pending request began
	stats       map[requestKind]*latencyStats
}

// A conn is a connection to a node. It carries one request at a time.
type conn struct {
	*p11client.Conn
	certificate *tls.Certificate // that the client has presented
	idleSince   time.Time        // when it was put into the pool; zero for a new one
}

// newNode returns a node, and starts its health check.
func (s *Slot) newNode(name string, routes []p11client.Node) *node {
	n := &node{
		slot:     s,
		name:     name,
		routes:   routes,
		inFlight: make(chan struct{}, maxRequests),
		checkNow: make(chan struct{}, 1),
		stats:    map[requestKind]*latencyStats{},
	}
	n.ctx, n.cancel = context.WithCancel(s.ctx)
	go n.watch()
	return n
}

// routesTo returns member with each address to try: first the configured one, if there is one, and then the one that it advertises.
func routesTo(member p11client.Node, configuredAddress string) []p11client.Node {
	if configuredAddress == "" || configuredAddress == member.Address {
		return []p11client.Node{member}
	}
	configured := member
	configured.Address = configuredAddress
	return []p11client.Node{configured, member}
}

// clientCertificate returns the certificate to present to the node. The caller holds slot.mu.
func (n *node) clientCertificate() *tls.Certificate {
	client := n.slot.client.Load()
	if client.Previous != nil && n.unknownCertificate == client.Certificate {
		return client.Previous
	}
	return client.Certificate
}

// takeIdle removes a connection from the pool and returns it, or nil if there is none. The caller holds slot.mu.
func (n *node) takeIdle() *conn {
	for i, c := range slices.Backward(n.idle) {
		if c.certificate == n.clientCertificate() {
			n.idle = slices.Delete(n.idle, i, i+1)
			return c
		}
	}
	return nil
}

// putIdle adds a connection without a pending request to the pool. The caller holds slot.mu.
func (n *node) putIdle(c *conn, now time.Time) {
	if len(n.idle) >= maxRequests || n.ctx.Err() != nil {
		go c.Close()
		return
	}
	c.idleSince = now
	n.idle = append(n.idle, c)
}

// closeIdle closes the pooled connections that were idle for at least age, or whose certificate is no longer used. It returns how
// many remain.
func (n *node) closeIdle(age time.Duration) int {
	n.slot.mu.Lock()
	defer n.slot.mu.Unlock()
	n.idle = slices.DeleteFunc(n.idle, func(c *conn) bool {
		if time.Since(c.idleSince) < age && c.certificate == n.clientCertificate() {
			return false
		}
		go c.Close() // TLS writes an alert, which can block
		return true
	})
	return len(n.idle)
}

// dial connects to the node. It begins with the address that worked last.
func (n *node) dial(ctx context.Context, certificate *tls.Certificate) (*conn, error) {
	n.slot.mu.Lock()
	routes := slices.Clone(n.routes)
	if routes[0].Address != n.lastAddress && routes[len(routes)-1].Address == n.lastAddress {
		slices.Reverse(routes)
	}
	n.slot.mu.Unlock()

	var failure error
	for i, route := range routes {
		timeout := dialTimeout
		if deadline, ok := ctx.Deadline(); ok { // the remaining routes share the remaining time
			timeout = min(timeout, time.Until(deadline)/time.Duration(len(routes)-i))
		}
		ctx, cancel := context.WithTimeout(ctx, timeout)
		c, err := n.slot.config.Dial(ctx, route, certificate)
		cancel()
		if err == nil {
			n.slot.mu.Lock()
			n.lastAddress = route.Address
			n.slot.mu.Unlock()
			return &conn{Conn: c, certificate: certificate}, nil
		}

		err = fmt.Errorf("%s: %w", route.Address, NetworkCause(err))
		if failure != nil {
			err = fmt.Errorf("%w, and %w", failure, err)
		}
		failure = err
	}

	return nil, failure
}

var (
	errNoAnswer = errors.New("it does not answer")
	errClosed   = errors.New("it has closed the connection")
)

// NetworkCause returns the cause of a network error, without addresses and names of system calls.
func NetworkCause(err error) error {
	if e, ok := errors.AsType[*net.DNSError](err); ok {
		return fmt.Errorf("its name cannot be resolved (%s)", e.Err)
	}
	if errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.DeadlineExceeded) {
		return errNoAnswer
	}
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return errClosed
	}
	if e, ok := errors.AsType[*os.SyscallError](err); ok {
		return e.Err
	}
	return err
}

// recordReachability records that the node is reachable if err is nil, and otherwise that it is down.
func (n *node) recordReachability(err error) {
	n.slot.mu.Lock()
	wasDown := n.isDown()
	if err == nil {
		n.downSince = time.Time{}
	} else if !wasDown {
		n.downSince = time.Now()
	}
	n.slot.mu.Unlock()

	switch {
	case err == nil && wasDown:
		n.slot.config.Log.Info("a node answers again", "node", n.name)
	case err != nil && !wasDown && n.ctx.Err() == nil:
		n.slot.config.Log.Warn("a node cannot be reached", "node", n.name, "error", err)
		n.closeIdle(0)
		retry.Wake(n.checkNow)
	}
}

// isDown reports whether the last attempt to reach the node has failed. The caller holds slot.mu.
func (n *node) isDown() bool { return !n.downSince.IsZero() }

// healthy reports whether the node is reachable and can use the slot, as far as is known. The caller holds slot.mu.
func (n *node) healthy() bool { return !n.isDown() && n.problem == "" }

// downFor returns how long the node has been unreachable, and whether it is.
func (n *node) downFor() (time.Duration, bool) {
	n.slot.mu.Lock()
	defer n.slot.mu.Unlock()
	return time.Since(n.downSince), n.isDown()
}
