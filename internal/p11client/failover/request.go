package failover

import (
	"context"
	"time"

	"github.com/keyferry/keyferry/internal/p11client"
)

const (
	firstPause    = 25 * time.Millisecond // before retrying a node that has failed
	maxPause      = 500 * time.Millisecond
	avoidDuration = time.Second // after a node failed a kind of request
)

// A query is a request that may be sent to any number of nodes.
type query[Q, R any] struct {
	slot   *Slot
	op     p11client.Op[Q, R]
	key    string
	nodes  []*node
	frame  []byte
	frames map[*node][]byte // instead of frame, for these nodes
	once   bool             // give up as soon as each node has failed
}

func (q query[Q, R]) kind() requestKind { return requestKind{q.op.Name, q.key} }

func (q query[Q, R]) frameFor(n *node) []byte {
	if frame, ok := q.frames[n]; ok {
		return frame
	}
	return q.frame
}

// An attempt is an exchange that counts toward the load of its node.
type attempt struct {
	exchange
	queuePosition int // see begin
	acquired      bool
}

// send returns the first answer and the exchange that produced it. As long as the best node answers in time, everything runs in
// the caller's goroutine.
func (q query[Q, R]) send(ctx context.Context) (reply R, by exchange, err error) {
	if len(q.nodes) == 0 {
		return reply, by, errNotEnrolled
	}
	if err := ctx.Err(); err != nil {
		return reply, by, err
	}
	s, k, start := q.slot, q.kind(), time.Now()
	s.mu.Lock()
	least := fastest(q.nodes, k)
	n := choose(q.nodes, k, least, start, nil)
	a := attempt{exchange: exchange{node: n, frame: q.frameFor(n)}, queuePosition: n.begin(start)}
	wait := min(n.silence(k, least), hedgeDelay)
	var c *conn
	select {
	case n.inFlight <- struct{}{}:
		a.acquired, c = true, n.take()
	default:
	}
	s.mu.Unlock()

	if c != nil {
		if a.send(c, start); a.err == nil {
			c.SetReadDeadline(start.Add(wait))
			reply, a.err = q.op.Receive(c.Conn)
		}
		if a.err == nil {
			now := time.Now()
			s.mu.Lock()
			n.put(c, now)
			n.succeeded(k, start, now, a.queuePosition == 1)
			s.mu.Unlock()
			<-n.inFlight
			return reply, a.exchange, nil
		}
	}
	return q.race(ctx, a, start)
}

var errNotEnrolled = p11client.Errorf(p11client.UnknownClient, `this machine is not enrolled: see "keyferry-client status"`)

type result[R any] struct {
	reply R
	by    exchange
	err   error
}

// finish completes an attempt. It outlives the request, so that a node's load includes requests that others have answered.
func (q query[Q, R]) finish(a attempt, results chan<- result[R]) {
	n := a.node
	ctx, cancel := context.WithTimeout(n.life, RetryTimeout)
	defer cancel()
	r := result[R]{err: errNotNeeded}
	if !a.acquired {
		select {
		case n.inFlight <- struct{}{}:
			a.acquired = true
		case <-a.canceled:
		}
	}
	if a.acquired {
		r.reply, r.err = complete(ctx, q.op, &a.exchange)
		<-n.inFlight
	}
	r.by = a.exchange

	now := time.Now()
	q.slot.mu.Lock()
	if r.err == nil {
		n.succeeded(q.kind(), a.sent, now, a.queuePosition == 1)
	} else if n.waiting--; refused(r.err) {
		n.silentSince = now
	} else if answered(r.err) && p11client.CodeOf(r.err) != p11client.Busy {
		n.statsFor(q.kind()).avoid = now.Add(max(avoidDuration, retryAfter(r.err)))
	}
	q.slot.mu.Unlock()
	results <- r
}

// race continues a request whose first attempt has failed, is late, or has no connection yet.
func (q query[Q, R]) race(ctx context.Context, first attempt, start time.Time) (none R, by exchange, err error) {
	s, k := q.slot, q.kind()
	over := make(chan struct{})
	defer close(over)
	results := make(chan result[R], len(q.nodes)) // each node has at most one attempt
	t := newTries(q.nodes)
	launch := func(a attempt) {
		a.canceled = over
		t.of[a.node].running, t.of[a.node].queuePosition = true, a.queuePosition
		go q.finish(a, results)
	}
	launch(first)
	launched := start
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case r := <-results:
			if r.err == nil {
				return r.reply, r.by, nil
			}
			if err := t.failed(ctx, s, k, r.by.node, r.err); err != nil {
				return none, by, err
			}
		case <-timer.C:
		case <-ctx.Done():
			return none, by, t.finalError()
		case <-s.life.Done():
			return none, by, p11client.Errorf(p11client.Unavailable, "the agent is stopping")
		}

		now := time.Now()
		s.mu.Lock()
		if now.Sub(start) >= RetryTimeout || q.once && t.allFailed() {
			s.mu.Unlock()
			return none, by, t.finalError()
		}
		least := fastest(q.nodes, k)
		if n := t.next(s, k, least, now, now.Sub(launched)); n != nil {
			launch(attempt{exchange: exchange{node: n, frame: q.frameFor(n)}, queuePosition: n.begin(now)})
			launched = now
		}
		timer.Reset(min(t.pause(k, least, now), RetryTimeout-now.Sub(start)))
		s.mu.Unlock()
	}
}
