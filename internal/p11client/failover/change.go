package failover

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/x509"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/internal/p11client"
	"github.com/keyferry/keyferry/internal/sys/retry"
)

const (
	maxChanges      = 16               // in flight
	changeTimeout   = 10 * time.Minute // on a node that keeps answering: a small HSM needs minutes for an RSA key
	newKeyTTL       = 10 * time.Minute // how long a key counts as new
	temporaryKeyTTL = 24 * time.Hour   // after that, its node is found by asking all
)

// A keyOrigin records the node that created a key.
type keyOrigin struct {
	node      *node
	public    []byte
	temporary bool
	until     time.Time

	unused   *p11client.Generate // the request for a data key, as long as nothing depends on its value
	replaced bool                // another key was wrapped in its place
}

// nodesFor returns the nodes that may have a key.
func (s *Slot) nodesFor(key string) []*node {
	s.mu.Lock()
	defer s.mu.Unlock()
	if h := s.origins[key]; h.temporary && h.node.life.Err() == nil {
		return []*node{h.node}
	}
	return s.holders
}

func newRequestID() (id p11client.RequestID) {
	rand.Read(id[:])
	return id
}

// Generate implements p11client.Slot.
func (s *Slot) Generate(ctx context.Context, p p11client.Proof, r p11client.Generate) ([]p11client.Object, error) {
	if r.Temporary && r.Type == p11client.AES && s.Welcome().May(p11client.RightWrap) {
		return s.createDataKey(ctx, p, r)
	}
	return s.create(ctx, p, r)
}

func (s *Slot) create(ctx context.Context, p p11client.Proof, r p11client.Generate) ([]p11client.Object, error) {
	r.Request = newRequestID()
	changed, err := change(ctx, s, p11client.OpGenerate, "", p, r)
	return changed.Objects, err
}

// Keep implements p11client.Slot.
func (s *Slot) Keep(ctx context.Context, p p11client.Proof, r p11client.Keep) ([]p11client.Object, error) {
	if err := s.dependOn(ctx, p11client.OpKeep.Name, r.Key); err != nil {
		return nil, err
	}
	r.Request = newRequestID()
	changed, err := change(ctx, s, p11client.OpKeep, r.Key, p, r)
	return changed.Objects, err
}

// Store implements p11client.Slot.
func (s *Slot) Store(ctx context.Context, p p11client.Proof, r p11client.Store) ([]p11client.Object, error) {
	r.Request = newRequestID()
	changed, err := change(ctx, s, p11client.OpStore, s.newKeyOf(r.Object), p, r)
	return changed.Objects, err
}

// Rename implements p11client.Slot.
func (s *Slot) Rename(ctx context.Context, p p11client.Proof, r p11client.Rename) ([]p11client.Object, error) {
	r.Request = newRequestID()
	changed, err := change(ctx, s, p11client.OpRename, r.Ref, p, r)
	return changed.Objects, err
}

// Freeze implements p11client.Slot.
func (s *Slot) Freeze(ctx context.Context, p p11client.Proof, r p11client.Freeze) ([]p11client.Object, error) {
	r.Request = newRequestID()
	changed, err := change(ctx, s, p11client.OpFreeze, r.Key, p, r)
	return changed.Objects, err
}

// Destroy implements p11client.Slot.
func (s *Slot) Destroy(ctx context.Context, p p11client.Proof, r p11client.Destroy) error {
	r.Request = newRequestID()
	if r.Temporary {
		return s.discard(ctx, p, r)
	}
	changed, err := change(ctx, s, p11client.OpDestroy, r.Ref, p, r)
	if err == nil {
		s.view.destroyed(identity{r.Class, r.Ref}, changed.Index)
	}
	return err
}

// discard destroys a session object. It does not make a program that closes its session wait for a node that is down: a
// temporary key expires when its node stops, or when it is unused.
func (s *Slot) discard(ctx context.Context, p p11client.Proof, r p11client.Destroy) error {
	s.mu.Lock()
	h, known := s.origins[r.Ref]
	s.mu.Unlock()
	if known && !h.node.reachable(ctx) {
		return nil
	}
	_, err := change(ctx, s, p11client.OpDestroy, r.Ref, p, r)
	return err
}

func (n *node) reachable(ctx context.Context) bool {
	if _, down := n.downFor(); down {
		return false
	}
	_, err := n.hello(ctx, helloTimeout)
	return answered(err)
}

// newKeyOf returns the new permanent key that a certificate or public key belongs to, if there is one.
func (s *Slot) newKeyOf(o p11client.Object) string {
	public := o.Value
	if c, err := x509.ParseCertificate(o.Value); err == nil {
		public = c.RawSubjectPublicKeyInfo
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, h := range s.origins {
		if !h.temporary && bytes.Equal(h.public, public) {
			return key
		}
	}
	return ""
}

// change sends a change of the object ref to one node. It tries another node only while it is certain that nothing has changed.
func change[Q any](ctx context.Context, s *Slot, op p11client.Op[Q, p11client.Changed], ref string, p p11client.Proof,
	request Q) (changed p11client.Changed, err error) {
	defer func() { s.recordFailure(ctx, op.Name, err) }()
	frame, err := op.Encode(p, request)
	if err != nil {
		return changed, err
	}
	defer clear(frame)
	select {
	case s.changing <- struct{}{}:
		defer func() { <-s.changing }()
	case <-ctx.Done():
		return changed, ctx.Err()
	}
	t, k := newTries(s.nodesFor(ref)), requestKind{op: op.Name}
	if len(t.nodes) == 0 {
		return changed, errNotEnrolled
	}
	for start := time.Now(); time.Since(start) < RetryTimeout && ctx.Err() == nil && s.life.Err() == nil; {
		n := s.writerFor(ref, t)
		if n == nil {
			time.Sleep(firstPause)
			continue
		}
		// A frozen node would leave the outcome unknown, so it must answer a hello first. A retried or only node gets more time.
		limit := quickTimeout
		if t.of[n].err != nil || len(t.nodes) == 1 {
			limit = helloTimeout
		}
		if _, err = n.hello(ctx, limit); err == nil {
			if changed, err = deliver(ctx, op, n, frame); err == nil {
				s.recordChange(n, changed)
				return changed, nil
			}
		}
		if refused(err) { // only this node can judge the program's next step by it
			s.recordChange(n, p11client.Changed{})
		}
		if err := t.failed(ctx, s, k, n, err); err != nil {
			return p11client.Changed{}, err
		}
		if op.Name == p11client.OpGenerate.Name && p11client.CodeOf(err) == p11client.NoKey && s.noneCanWrap(t) {
			return p11client.Changed{}, err
		}
	}
	return p11client.Changed{}, t.finalError()
}

// writerFor returns the node to try next for a change, or nil if all are backing off. Changes stay on one node if possible,
// because that node has the earlier ones.
func (s *Slot) writerFor(ref string, t *tries) *node {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	for _, n := range slices.Concat([]*node{s.origins[ref].node, s.writer}, t.nodes) {
		if slices.Contains(t.nodes, n) && t.of[n].err == nil && n.down.IsZero() && n.problem == "" {
			return n
		}
	}
	var next *node
	for _, n := range t.nodes {
		if again := t.of[n].retryAt; !now.Before(again) && (next == nil || again.Before(t.of[next].retryAt)) {
			next = n
		}
	}
	return next
}

// deliver sends a change to a node, and repeats it there until the outcome is known. Otherwise the error is p11client.Incomplete.
func deliver[Q any](ctx context.Context, op p11client.Op[Q, p11client.Changed], n *node, frame []byte) (p11client.Changed, error) {
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	go func() {
		defer cancel()
		for retry.Sleep(ctx, maxPause) == nil && n.life.Err() == nil {
			if d, down := n.downFor(); down && d >= RetryTimeout {
				return
			}
		}
	}()
	x := exchange{node: n, frame: frame}
	var lost time.Time
	for backoff := (retry.Backoff{First: firstPause, Most: maxPause}); ; {
		changed, err := complete(ctx, op, &x)
		code := p11client.CodeOf(err)
		if err == nil || !x.lost || code == p11client.Incomplete {
			return changed, err
		}
		if lost.IsZero() {
			lost = time.Now()
		}
		// No reply to a retry can prove that the first request did nothing: a node that has restarted has forgotten it.
		if refused(err) || code == p11client.NoKey || time.Since(lost) >= RetryTimeout || backoff.Wait(ctx) != nil {
			return changed, p11client.Errorf(p11client.Incomplete,
				"the node %s may have made the change, but its answer was lost: look at the slot before you repeat it. Asking again has failed: %v", n.name, err)
		}
	}
}

// recordChange records a change that a node has confirmed.
func (s *Slot) recordChange(n *node, c p11client.Changed) {
	s.view.stored(c)
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(s.origins, func(_ string, h keyOrigin) bool { return now.After(h.until) })
	s.writer = n
	for _, o := range c.Objects {
		h := keyOrigin{node: n, public: o.Value, temporary: o.Temporary, until: now.Add(newKeyTTL)}
		if o.Temporary {
			h.until = now.Add(temporaryKeyTTL)
		}
		if o.Class.Hidden() { // a public key has the same Ref
			s.origins[o.Ref] = h
		}
	}
}
