// A request that creates, changes or destroys an object must not be carried out twice. So it goes to one node at a time, and moves
// to another only while it is certain that nothing has happened. After a lost reply it is repeated on the same node, which
// recognizes it by its request ID.

package failover

import (
	"context"
	"crypto/rand"
	"slices"
	"time"

	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

const (
	maxChanges    = 16               // changes in flight
	changeTimeout = 10 * time.Minute // on a node that keeps answering: a small HSM needs minutes for an RSA key
)

func newRequestID() (id p11client.RequestID) {
	rand.Read(id[:])
	return id
}

// Generate implements p11client.Slot.
func (s *Slot) Generate(ctx context.Context, p p11client.Proof, r p11client.Generate) ([]p11client.Object, error) {
	if r.Temporary && r.Type == p11client.AES && s.Welcome().May(p11client.RightWrap) {
		return s.createDataKey(ctx, p, r)
	}
	return s.createKey(ctx, p, r)
}

func (s *Slot) createKey(ctx context.Context, p p11client.Proof, r p11client.Generate) ([]p11client.Object, error) {
	r.Request = newRequestID()
	changed, err := sendChange(ctx, s, p11client.OpGenerate, "", p, r)
	return changed.Objects, err
}

// Keep implements p11client.Slot.
func (s *Slot) Keep(ctx context.Context, p p11client.Proof, r p11client.Keep) ([]p11client.Object, error) {
	if err := s.markUsed(ctx, p11client.OpKeep.Name, r.Key); err != nil {
		return nil, err
	}
	r.Request = newRequestID()
	changed, err := sendChange(ctx, s, p11client.OpKeep, r.Key, p, r)
	return changed.Objects, err
}

// Store implements p11client.Slot.
func (s *Slot) Store(ctx context.Context, p p11client.Proof, r p11client.Store) ([]p11client.Object, error) {
	r.Request = newRequestID()
	changed, err := sendChange(ctx, s, p11client.OpStore, s.recentKeyFor(r.Object), p, r)
	return changed.Objects, err
}

// Rename implements p11client.Slot.
func (s *Slot) Rename(ctx context.Context, p p11client.Proof, r p11client.Rename) ([]p11client.Object, error) {
	r.Request = newRequestID()
	changed, err := sendChange(ctx, s, p11client.OpRename, r.Ref, p, r)
	return changed.Objects, err
}

// SetAttributes implements p11client.Slot.
func (s *Slot) SetAttributes(ctx context.Context, p p11client.Proof, r p11client.SetAttributes) ([]p11client.Object, error) {
	r.Request = newRequestID()
	changed, err := sendChange(ctx, s, p11client.OpSetAttributes, r.Ref, p, r)
	return changed.Objects, err
}

// Freeze implements p11client.Slot.
func (s *Slot) Freeze(ctx context.Context, p p11client.Proof, r p11client.Freeze) ([]p11client.Object, error) {
	r.Request = newRequestID()
	changed, err := sendChange(ctx, s, p11client.OpFreeze, r.Key, p, r)
	return changed.Objects, err
}

// Destroy implements p11client.Slot.
func (s *Slot) Destroy(ctx context.Context, p p11client.Proof, r p11client.Destroy) error {
	r.Request = newRequestID()
	if r.Temporary {
		return s.destroySessionObject(ctx, p, r)
	}

	changed, err := sendChange(ctx, s, p11client.OpDestroy, r.Ref, p, r)
	if err != nil {
		return err
	}
	s.cache.recordDestroyed(objectID{r.Class, r.Ref}, changed.Index)
	return nil
}

// destroySessionObject does nothing if the object's node is down, so that a program that closes its session need not wait for
// that node. A session key expires anyway when its node stops, or when it is unused.
func (s *Slot) destroySessionObject(ctx context.Context, p p11client.Proof, r p11client.Destroy) error {
	origin, known := s.originOf(r.Ref)
	if known && !origin.node.reachable(ctx) {
		return nil
	}
	_, err := sendChange(ctx, s, p11client.OpDestroy, r.Ref, p, r)
	return err
}

// sendChange sends a change of the object ref to one node. It tries another node only while it is certain that nothing has changed.
func sendChange[Q any](ctx context.Context, s *Slot, op p11client.Op[Q, p11client.Changed], ref string, p p11client.Proof,
	request Q) (changed p11client.Changed, err error) {
	defer func() { s.recordFailure(ctx, op.Name, err) }()

	frame, err := op.Encode(p, request)
	if err != nil {
		return changed, err
	}
	defer clear(frame)

	select {
	case s.changesInFlight <- struct{}{}:
		defer func() { <-s.changesInFlight }()
	case <-ctx.Done():
		return changed, ctx.Err()
	}

	retries := newRetryState(s.nodesFor(ref))
	if len(retries.nodes) == 0 {
		return changed, errNotEnrolled
	}

	start := time.Now()
	for time.Since(start) < RetryTimeout && ctx.Err() == nil && s.ctx.Err() == nil {
		n := s.nodeForChange(ref, retries)
		if n == nil {
			time.Sleep(firstBackoff)
			continue
		}

		// A node that hangs would leave the outcome unknown, so it must answer a hello first. It gets more time for that if it is
		// being retried, or is the only one.
		timeout := quickTimeout
		if retries.byNode[n].err != nil || len(retries.nodes) == 1 {
			timeout = helloTimeout
		}
		_, err = n.hello(ctx, timeout)
		if err == nil {
			changed, err = deliverChange(ctx, op, n, frame)
		}
		if err == nil {
			s.recordChange(n, changed)
			return changed, nil
		}

		if isRefusal(err) {
			// Only this node knows of the refusal, and can judge the program's next step by it. So that step should go there too.
			s.recordChange(n, p11client.Changed{})
		}
		if final := retries.recordFailure(ctx, s, requestKind{op: op.Name}, n, err); final != nil {
			return p11client.Changed{}, final
		}
		lacksWrappingKey := op.Name == p11client.OpGenerate.Name && p11client.CodeOf(err) == p11client.NoKey
		if lacksWrappingKey && s.noNodeCanWrap(retries) {
			return p11client.Changed{}, err
		}
	}

	return p11client.Changed{}, retries.finalError()
}

// nodeForChange returns the node to try next for a change, or nil if all are backing off. Changes stay on one node if possible,
// because that node has the earlier ones.
func (s *Slot) nodeForChange(ref string, retries *retryState) *node {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()

	// Prefer a healthy node that has not failed this request.
	byPreference := slices.Concat([]*node{s.origins[ref].node, s.lastWriter}, retries.nodes)
	for _, n := range byPreference {
		if slices.Contains(retries.nodes, n) && retries.byNode[n].err == nil && n.healthy() {
			return n
		}
	}

	// Otherwise take the one whose backoff has ended first.
	var next *node
	for _, n := range retries.nodes {
		retryAt := retries.byNode[n].retryAt
		if now.Before(retryAt) {
			continue
		}
		if next == nil || retryAt.Before(retries.byNode[next].retryAt) {
			next = n
		}
	}
	return next
}

// deliverChange sends a change to a node, and repeats it there after a lost reply. If the outcome stays unknown, the error has the
// code p11client.Incomplete.
func deliverChange[Q any](ctx context.Context, op p11client.Op[Q, p11client.Changed], n *node, frame []byte) (p11client.Changed, error) {
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	go func() {
		defer cancel()
		n.waitUntilGone(ctx)
	}()

	x := exchange{node: n, frame: frame}
	backoff := retry.Backoff{First: firstBackoff, Most: maxBackoff}
	var lostAt time.Time
	for {
		changed, err := roundTrip(ctx, op, &x)
		code := p11client.CodeOf(err)
		if err == nil || !x.replyLost || code == p11client.Incomplete {
			return changed, err
		}
		if lostAt.IsZero() {
			lostAt = time.Now()
		}

		// No reply to a retry can prove that the first request did nothing: a node that has restarted has forgotten it.
		giveUp := isRefusal(err) || code == p11client.NoKey || time.Since(lostAt) >= RetryTimeout
		if giveUp || backoff.Wait(ctx) != nil {
			return changed, p11client.Errorf(p11client.Incomplete,
				"the node %s may have made the change, but its answer was lost: look at the slot before you repeat it. Asking again has failed: %v", n.name, err)
		}
	}
}

// waitUntilGone returns when the node was removed or has been down for RetryTimeout, or when ctx ends.
func (n *node) waitUntilGone(ctx context.Context) {
	for retry.Sleep(ctx, maxBackoff) == nil && n.ctx.Err() == nil {
		if duration, down := n.downFor(); down && duration >= RetryTimeout {
			return
		}
	}
}
