// Health checks: the agent sends each node a hello, regularly and on demand. The reply, a Welcome, has the client's rights, the
// members of the cluster, the mechanisms of the node's HSM, and whether the node can use the slot.

package failover

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

const (
	helloInterval   = 10 * time.Second
	welcomeTTL      = time.Second            // how long refreshWelcomes is content with the last reply
	minHelloBackoff = 100 * time.Millisecond // after a failure; doubles up to maxHelloBackoff
	maxHelloBackoff = 2 * time.Second
	helloTimeout    = 3 * time.Second
	quickTimeout    = 500 * time.Millisecond // for a step that a program's request waits for
	warmConns       = 2                      // connections to each node that are kept ready
)

// helloFrame is the encoded hello. Encoding cannot fail, because a request without fields cannot be too large.
var helloFrame, _ = p11client.OpHello.Encode(nil, p11client.None{})

// hello asks the node for its state, and waits at most for timeout. The request itself goes on in the background until
// helloTimeout, so a node that only misses a shorter timeout does not count as down.
func (n *node) hello(ctx context.Context, timeout time.Duration) (p11client.Welcome, error) {
	r := n.exchangeHello(ctx, timeout)
	return r.reply, r.err
}

// exchangeHello is hello with the exchange, which has the client certificate that the node has answered to.
func (n *node) exchangeHello(ctx context.Context, timeout time.Duration) result[p11client.Welcome] {
	results := make(chan result[p11client.Welcome], 1)
	go func() {
		ctx, cancel := context.WithTimeout(n.ctx, helloTimeout)
		defer cancel()
		x := exchange{node: n, frame: helloFrame}
		welcome, err := roundTrip(ctx, p11client.OpHello, &x)
		if nodeAnswered(err) {
			n.slot.mu.Lock()
			n.answeredHello = true
			n.problem = welcome.Problem
			n.abilities = cmp.Or(welcome.Abilities, n.abilities)
			n.slot.mu.Unlock()
		}
		results <- result[p11client.Welcome]{reply: welcome, exchange: x, err: err}
	}()

	select {
	case r := <-results:
		return r
	case <-time.After(timeout):
	case <-ctx.Done():
	}
	return result[p11client.Welcome]{err: errNoAnswer}
}

// reachable reports whether the node answers a hello now. A node that is known to be down is not asked.
func (n *node) reachable(ctx context.Context) bool {
	if _, down := n.downFor(); down {
		return false
	}
	_, err := n.hello(ctx, helloTimeout)
	return nodeAnswered(err)
}

// refreshWelcomes asks nodes for the client's rights and for their mechanisms, unless it has just done so, and waits for the replies.
// It runs on demand instead of polling, because the agents that share a credential also share its rate limit, and most are idle.
func (s *Slot) refreshWelcomes(ctx context.Context, nodes []*node) {
	var wg sync.WaitGroup
	defer wg.Wait() // after the lock is released
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, n := range nodes {
		fresh := n.answeredHello && time.Since(n.refreshedAt) < welcomeTTL
		if n.isDown() || fresh {
			continue
		}
		timeout := quickTimeout
		if !n.answeredHello {
			timeout = helloTimeout
		}

		wg.Go(func() {
			welcome, err := n.hello(ctx, timeout)
			if err == nil && s.config.OnWelcome != nil {
				s.config.OnWelcome(welcome)
			}
			s.mu.Lock()
			defer s.mu.Unlock()
			n.refreshedAt = time.Now()
		})
	}
}

// watch checks the node until it is removed. It detects when the node fails or recovers, and keeps connections ready, so that a
// failover needs no TLS handshake.
func (n *node) watch() {
	defer n.closeIdle(0)
	backoff := retry.Backoff{First: minHelloBackoff, Most: maxHelloBackoff}
	for {
		n.slot.mu.Lock()
		n.unknownCertificate = nil // the node may have learned of it by now
		n.slot.mu.Unlock()
		n.closeIdle(maxIdleTime)

		welcome, err := n.hello(n.ctx, RetryTimeout)
		if err == nil {
			if n.slot.config.OnWelcome != nil {
				n.slot.config.OnWelcome(welcome)
			}
			n.fillPool()
		}

		wait := helloInterval
		switch {
		case err == nil && welcome.Problem == "":
			backoff.Reset()
		case !isRefusal(err): // it has failed, or cannot use the slot: check again soon
			wait = backoff.Next()
		}

		select {
		case <-time.After(wait):
		case <-n.checkNow:
		case <-n.ctx.Done():
			return
		}
	}
}

// fillPool opens connections until the pool has warmConns.
func (n *node) fillPool() {
	missing := warmConns - n.closeIdle(maxIdleTime)
	for range missing {
		n.slot.mu.Lock()
		certificate := n.clientCertificate()
		n.slot.mu.Unlock()

		c, err := n.dial(n.ctx, certificate)
		if err != nil {
			return // the next hello decides whether the node is down
		}

		n.slot.mu.Lock()
		n.putIdle(c, time.Now())
		n.slot.mu.Unlock()
	}
}
