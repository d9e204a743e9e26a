// A request that changes nothing, such as a signature, can safely go to several nodes. This file sends it to the best node, asks
// further nodes if that one fails or is late, and returns the first successful reply.

package failover

import (
	"context"
	"time"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

var errNotEnrolled = p11client.Errorf(p11client.UnknownClient, `this machine is not enrolled: see "keyferry-client status"`)

// call sends a request that changes nothing to the nodes that may have its key.
func call[Q, R any](ctx context.Context, s *Slot, op p11client.Op[Q, R], key string, p p11client.Proof, request Q) (reply R, err error) {
	frame, err := op.Encode(p, request)
	if err == nil {
		q := query[Q, R]{slot: s, op: op, key: key, frame: frame, nodes: s.nodesFor(key)}
		reply, _, err = q.send(ctx)
	}
	return reply, s.recordFailure(ctx, op.Name, err)
}

// A query is a request of type Q, with a reply of type R, that may be sent to any number of nodes.
type query[Q, R any] struct {
	slot       *Slot
	op         p11client.Op[Q, R]
	key        string           // the key that it uses, if any
	nodes      []*node          // the candidates
	frame      []byte           // the encoded request
	nodeFrames map[*node][]byte // replaces frame for a node that needs its own request, such as a listing that names the version last received from it
	failFast   bool             // give up as soon as each node has failed, instead of retrying until RetryTimeout
}

func (q query[Q, R]) kind() requestKind { return requestKind{q.op.Name, q.key} }

// An attempt is an exchange that counts toward the load of its node.
type attempt struct {
	exchange
	queuePosition int  // the requests pending on the node when this one began, including this one; at 1, its time includes no wait for others
	hasPermit     bool // it holds one of the maxRequests places in the semaphore node.inFlight, and must release it
}

// A result is the outcome of an attempt.
type result[R any] struct {
	reply    R
	exchange exchange
	err      error
}

// newAttempt prepares an attempt on n, and counts it as pending there. The caller holds slot.mu.
func (q query[Q, R]) newAttempt(n *node, now time.Time) attempt {
	frame, ok := q.nodeFrames[n]
	if !ok {
		frame = q.frame
	}
	return attempt{exchange: exchange{node: n, frame: frame}, queuePosition: n.addPending(now)}
}

// send returns the first successful reply, and the exchange that produced it. As long as the best node has a pooled connection and
// answers in time, everything runs in the caller's goroutine. Otherwise race takes over.
func (q query[Q, R]) send(ctx context.Context) (reply R, winner exchange, err error) {
	if len(q.nodes) == 0 {
		return reply, winner, errNotEnrolled
	}
	if err := ctx.Err(); err != nil {
		return reply, winner, err
	}
	s := q.slot
	kind := q.kind()
	start := time.Now()

	s.mu.Lock()
	lowest := lowestLatency(q.nodes, kind)
	n := choose(q.nodes, kind, lowest, start, nil)
	a := q.newAttempt(n, start)
	timeout := min(n.silenceLimit(kind, lowest), hedgeDelay)

	var c *conn
	select {
	case n.inFlight <- struct{}{}:
		a.hasPermit = true
		if len(a.frame) <= p11client.MaxRequest { // a larger write would block for long if the node is frozen
			c = n.takeIdle()
		}
	default:
	}
	s.mu.Unlock()

	if c == nil {
		return q.race(ctx, a, start)
	}

	a.write(c, start)
	if a.err == nil {
		c.SetReadDeadline(start.Add(timeout))
		reply, a.err = q.op.Receive(c.Conn)
	}
	if a.err != nil {
		return q.race(ctx, a, start)
	}

	now := time.Now()
	s.mu.Lock()
	n.putIdle(c, now)
	n.recordSuccess(kind, start, now, a.queuePosition)
	s.mu.Unlock()
	<-n.inFlight
	return reply, a.exchange, nil
}

// race continues a request whose first attempt has failed, is late, or has no connection yet. Each attempt runs in its own goroutine,
// and retryState.nextNode decides when to start another.
func (q query[Q, R]) race(ctx context.Context, first attempt, start time.Time) (R, exchange, error) {
	var noReply R
	s := q.slot
	kind := q.kind()
	done := make(chan struct{})
	defer close(done)

	results := make(chan result[R], len(q.nodes)) // each node has at most one attempt at a time
	retries := newRetryState(q.nodes)
	launch := func(a attempt) {
		a.canceled = done
		retries.byNode[a.node].running = true
		retries.byNode[a.node].queuePosition = a.queuePosition
		go q.runAttempt(a, results)
	}
	launch(first)
	lastLaunch := start

	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case r := <-results:
			if r.err == nil {
				return r.reply, r.exchange, nil
			}
			if final := retries.recordFailure(ctx, s, kind, r.exchange.node, r.err); final != nil {
				return noReply, exchange{}, final
			}
		case <-timer.C:
		case <-ctx.Done():
			return noReply, exchange{}, retries.finalError()
		case <-s.ctx.Done():
			return noReply, exchange{}, p11client.Errorf(p11client.Unavailable, "the agent is stopping")
		}

		now := time.Now()
		remaining := RetryTimeout - now.Sub(start)
		s.mu.Lock()
		if remaining <= 0 || (q.failFast && retries.allFailed()) {
			s.mu.Unlock()
			return noReply, exchange{}, retries.finalError()
		}

		lowest := lowestLatency(q.nodes, kind)
		if n := retries.nextNode(s, kind, lowest, now, now.Sub(lastLaunch)); n != nil {
			launch(q.newAttempt(n, now))
			lastLaunch = now
		}
		timer.Reset(min(retries.nextCheckIn(kind, lowest, now), remaining))
		s.mu.Unlock()
	}
}

// runAttempt finishes an attempt, updates the statistics of its node, and sends the result. It goes on after the request has
// returned, so that a node's load still includes requests that another node has answered.
func (q query[Q, R]) runAttempt(a attempt, results chan<- result[R]) {
	n := a.node
	ctx, cancel := context.WithTimeout(n.ctx, RetryTimeout)
	defer cancel()

	if !a.hasPermit {
		select {
		case n.inFlight <- struct{}{}:
			a.hasPermit = true
		case <-a.canceled:
		}
	}
	r := result[R]{err: errNotNeeded}
	if a.hasPermit {
		r.reply, r.err = roundTrip(ctx, q.op, &a.exchange)
		<-n.inFlight
	}
	r.exchange = a.exchange

	now := time.Now()
	q.slot.mu.Lock()
	if r.err == nil {
		n.recordSuccess(q.kind(), a.sent, now, a.queuePosition)
	} else {
		n.recordError(q.kind(), r.err, now)
	}
	q.slot.mu.Unlock()
	results <- r
}
