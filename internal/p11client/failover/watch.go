package failover

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/internal/p11client"
	"github.com/keyferry/keyferry/internal/sys/retry"
)

const (
	helloInterval   = 10 * time.Second
	welcomeTTL      = time.Second            // how long the answer to a hello serves programs
	minHelloBackoff = 100 * time.Millisecond // after a failure; doubles up to maxHelloBackoff
	maxHelloBackoff = 2 * time.Second
	helloTimeout    = 3 * time.Second
	quickTimeout    = 500 * time.Millisecond // where a request waits for the result
	warmConns       = 2                      // connections that are kept ready
)

// A request without fields cannot be too large.
var helloFrame, _ = p11client.OpHello.Encode(nil, p11client.None{})

// hello asks the node for its state. A node that only misses a short limit does not count as down.
func (n *node) hello(ctx context.Context, limit time.Duration) (p11client.Welcome, error) {
	results := make(chan result[p11client.Welcome], 1)
	go func() {
		ctx, cancel := context.WithTimeout(n.life, helloTimeout)
		defer cancel()
		w, err := complete(ctx, p11client.OpHello, &exchange{node: n, frame: helloFrame})
		if answered(err) {
			n.slot.mu.Lock()
			n.problem, n.greeted, n.abilities = w.Problem, true, cmp.Or(w.Abilities, n.abilities)
			n.slot.mu.Unlock()
		}
		results <- result[p11client.Welcome]{reply: w, err: err}
	}()
	select {
	case r := <-results:
		return r.reply, r.err
	case <-time.After(limit):
	case <-ctx.Done():
	}
	return p11client.Welcome{}, errNoAnswer
}

// greet asks nodes for the client's rights and their abilities, unless it has just done so. It runs on demand, because the replicas
// of a client share its limit on requests, and most are idle.
func (s *Slot) greet(ctx context.Context, nodes []*node) {
	var asked sync.WaitGroup
	defer asked.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range nodes {
		limit := quickTimeout
		if !n.greeted {
			limit = helloTimeout
		}
		if !n.down.IsZero() || n.greeted && time.Since(n.asked) < welcomeTTL {
			continue
		}
		asked.Go(func() {
			if w, err := n.hello(ctx, limit); err == nil && s.config.Heard != nil {
				s.config.Heard(w)
			}
			s.mu.Lock()
			defer s.mu.Unlock()
			n.asked = time.Now()
		})
	}
}

// watch detects when the node fails or recovers, and keeps connections ready, so that failover needs no handshake.
func (n *node) watch() {
	defer n.prune(0)
	backoff := retry.Backoff{First: minHelloBackoff, Most: maxHelloBackoff}
	for {
		n.slot.mu.Lock()
		n.unknown = nil // it may have caught up
		n.slot.mu.Unlock()
		n.prune(maxIdle)
		w, err := n.hello(n.life, RetryTimeout)
		if err == nil {
			if heard := n.slot.config.Heard; heard != nil {
				heard(w)
			}
			n.warmUp()
		}
		wait := helloInterval
		switch {
		case err == nil && w.Problem == "":
			backoff.Reset()
		case !refused(err):
			wait = backoff.Next()
		}
		select {
		case <-time.After(wait):
		case <-n.wake:
		case <-n.life.Done():
			return
		}
	}
}

func (n *node) warmUp() {
	for range warmConns - n.prune(maxIdle) {
		n.slot.mu.Lock()
		certificate := n.certificate()
		n.slot.mu.Unlock()
		c, err := n.dial(n.life, certificate)
		if err != nil {
			return // the next hello decides whether the node is down
		}
		n.slot.mu.Lock()
		n.put(c, time.Now())
		n.slot.mu.Unlock()
	}
}

// dependsOnState reports whether a refusal can be caused by a node that has not yet applied a change.
func dependsOnState(c p11client.Code) bool {
	return slices.Contains([]p11client.Code{p11client.UnknownClient, p11client.Expired, p11client.Suspended,
		p11client.RightDenied, p11client.KeyDenied, p11client.UseDenied}, c)
}

// nodesAhead returns the nodes that are in contact with a majority and have a newer state than refuser. The refuser is asked last,
// so that a cluster that is merely busy does not make it appear to be behind.
func nodesAhead(ctx context.Context, refuser *node, nodes []*node) []*node {
	welcomes := make([]p11client.Welcome, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		if _, down := n.downFor(); n != refuser && !down {
			wg.Go(func() { welcomes[i], _ = n.hello(ctx, quickTimeout) })
		}
	}
	wg.Wait()
	if !slices.ContainsFunc(welcomes, func(w p11client.Welcome) bool { return w.Current }) {
		return nil
	}
	own, err := refuser.hello(ctx, quickTimeout)
	if err != nil && !refused(err) {
		return nil
	}
	var better []*node
	for i, w := range welcomes {
		if w.Current && w.Index > own.Index {
			better = append(better, nodes[i])
		}
	}
	return better
}
