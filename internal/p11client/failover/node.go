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

	"github.com/keyferry/keyferry/internal/p11client"
	"github.com/keyferry/keyferry/internal/sys/retry"
)

const (
	maxRequests = 64 // in flight to one node; also limits its connections
	dialTimeout = 3 * time.Second
	sendTimeout = 2 * time.Second
	maxIdle     = p11client.IdleTimeout / 2
)

// A node is one member of the cluster, with the connections to it.
type node struct {
	slot     *Slot
	name     string
	life     context.Context
	end      context.CancelFunc
	inFlight chan struct{} // a semaphore for the requests in flight
	wake     chan struct{} // for watch

	// Guarded by slot.mu.
	routes      []p11client.Node     // the ways to reach it
	address     string               // the address that worked last
	idle        []*conn              // the most recently used one last
	unknown     *tls.Certificate     // a certificate of the client that the node does not know
	down        time.Time            // when it became unreachable; zero if it is reachable
	problem     string               // why it cannot use the slot, as it last reported
	greeted     bool                 // it has answered a hello
	asked       time.Time            // when greet last waited for it
	abilities   *p11client.Abilities // as it last told them
	waiting     int                  // requests without an answer
	silentSince time.Time            // when it last answered, or when the wait began
	stats       map[requestKind]*latencyStats
}

type conn struct {
	*p11client.Conn
	certificate *tls.Certificate
	idleSince   time.Time // when it was put into the pool; zero for a new one
}

func (s *Slot) newNode(name string, routes []p11client.Node) *node {
	n := &node{slot: s, name: name, routes: routes, inFlight: make(chan struct{}, maxRequests), wake: make(chan struct{}, 1),
		stats: map[requestKind]*latencyStats{}}
	n.life, n.end = context.WithCancel(s.life)
	go n.watch()
	return n
}

func routesTo(member p11client.Node, address string) []p11client.Node {
	if address == "" || address == member.Address {
		return []p11client.Node{member}
	}
	given := member
	given.Address = address
	return []p11client.Node{given, member}
}

// certificate returns the client certificate to present to the node. The caller holds slot.mu.
func (n *node) certificate() *tls.Certificate {
	client := n.slot.client.Load()
	if client.Previous != nil && n.unknown == client.Certificate {
		return client.Previous
	}
	return client.Certificate
}

// take returns a pooled connection, or nil. The caller holds slot.mu.
func (n *node) take() *conn {
	for i, c := range slices.Backward(n.idle) {
		if c.certificate == n.certificate() {
			n.idle = slices.Delete(n.idle, i, i+1)
			return c
		}
	}
	return nil
}

// put returns a connection to the pool after the node has answered on it. The caller holds slot.mu.
func (n *node) put(c *conn, now time.Time) {
	if len(n.idle) >= maxRequests || n.life.Err() != nil {
		go c.Close()
		return
	}
	c.idleSince = now
	n.idle = append(n.idle, c)
}

// prune closes pooled connections that were idle for age, or whose certificate is no longer used. It returns how many remain.
func (n *node) prune(age time.Duration) int {
	n.slot.mu.Lock()
	defer n.slot.mu.Unlock()
	n.idle = slices.DeleteFunc(n.idle, func(c *conn) bool {
		if time.Since(c.idleSince) < age && c.certificate == n.certificate() {
			return false
		}
		go c.Close() // TLS writes an alert, which can block
		return true
	})
	return len(n.idle)
}

// dial connects to the node. It tries the route that worked last first.
func (n *node) dial(ctx context.Context, certificate *tls.Certificate) (*conn, error) {
	n.slot.mu.Lock()
	routes := slices.Clone(n.routes)
	if routes[0].Address != n.address && routes[len(routes)-1].Address == n.address {
		slices.Reverse(routes)
	}
	n.slot.mu.Unlock()
	var failure error
	for i, route := range routes {
		limit := dialTimeout
		if deadline, ok := ctx.Deadline(); ok {
			limit = min(limit, time.Until(deadline)/time.Duration(len(routes)-i))
		}
		ctx, cancel := context.WithTimeout(ctx, limit)
		c, err := n.slot.config.Dial(ctx, route, certificate)
		cancel()
		if err == nil {
			n.slot.mu.Lock()
			n.address = route.Address
			n.slot.mu.Unlock()
			return &conn{Conn: c, certificate: certificate}, nil
		}
		if err = fmt.Errorf("%s: %w", route.Address, NetworkCause(err)); failure != nil {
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

// recordReachability records whether the node can be reached.
func (n *node) recordReachability(err error) {
	n.slot.mu.Lock()
	wasDown := !n.down.IsZero()
	if err == nil {
		n.down = time.Time{}
	} else if !wasDown {
		n.down = time.Now()
	}
	n.slot.mu.Unlock()
	switch {
	case err == nil && wasDown:
		n.slot.config.Log.Info("a node answers again", "node", n.name)
	case err != nil && !wasDown && n.life.Err() == nil:
		n.slot.config.Log.Warn("a node cannot be reached", "node", n.name, "error", err)
		n.prune(0)
		retry.Wake(n.wake)
	}
}

// downFor returns how long the node has been unreachable, and whether it is.
func (n *node) downFor() (time.Duration, bool) {
	n.slot.mu.Lock()
	defer n.slot.mu.Unlock()
	return time.Since(n.down), !n.down.IsZero()
}
