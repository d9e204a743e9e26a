package failover

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/keyferry/keyferry/internal/p11client"
)

// Derive implements p11client.Slot.
func (s *Slot) Derive(ctx context.Context, p p11client.Proof, r p11client.Derive) ([]byte, error) {
	data, err := call(ctx, s, p11client.OpDerive, r.Key, p, r)
	return data.Bytes, err
}

// wrappingKeys returns the known keys that both wrap and unwrap.
func (s *Slot) wrappingKeys() (keys []string) {
	for _, o := range cmp.Or(s.Known(), new(p11client.Objects)).All {
		if o.Wrapping() && o.Usage&p11client.UseWrapping == p11client.UseWrapping {
			keys = append(keys, o.Ref)
		}
	}
	return keys
}

// maxBeside keeps a request for a data key small.
const maxBeside = 64

// createDataKey creates an AES session key. The program names its wrapping key only later, so the best node has all of them, and the
// next best has the one that was last asked for.
func (s *Slot) createDataKey(ctx context.Context, p p11client.Proof, r p11client.Generate) (objects []p11client.Object, err error) {
	if s.Known() == nil {
		s.Objects(ctx) // without a listing, any node will do
	}
	keys := s.wrappingKeys()
	choices := [][]string{keys[:min(len(keys), maxBeside)], nil, nil}
	if last := s.lastWrapping.Load(); last != nil && slices.Contains(keys, *last) {
		choices[1] = []string{*last}
	}
	for _, r.Beside = range slices.CompactFunc(choices, slices.Equal) {
		objects, err = s.create(ctx, p, r)
		if code := p11client.CodeOf(err); code != p11client.NoKey && code != p11client.Unsupported {
			break
		}
	}
	for _, o := range objects {
		s.origin(o.Ref, func(h *keyOrigin) { h.unused = &r })
	}
	return objects, err
}

// noneCanWrap reports whether each node lacks a wrapping key, is down, or cannot use the slot.
func (s *Slot) noneCanWrap(t *tries) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !slices.ContainsFunc(t.nodes, func(n *node) bool { return !lasts(t.of[n].err) && n.down.IsZero() && n.problem == "" })
}

// origin passes the origin of a key to change, if both exist. It returns the origin as it was.
func (s *Slot) origin(key string, change func(*keyOrigin)) keyOrigin {
	s.mu.Lock()
	defer s.mu.Unlock()
	was, known := s.origins[key]
	if known && change != nil {
		h := was
		change(&h)
		s.origins[key] = h
	}
	return was
}

// dependOn must precede each result that depends on the value of a secret key. It and replacing the key exclude each other.
func (s *Slot) dependOn(ctx context.Context, op, key string) error {
	if s.origin(key, func(h *keyOrigin) { h.unused = nil }).replaced {
		return s.recordFailure(ctx, op, p11client.Errorf(p11client.NoKey, "the session key was wrapped in the meantime: begin the operation again"))
	}
	return nil
}

// Wrap implements p11client.Slot. Only the node with the session key can wrap it. If that node fails, and the key was never used, a new
// key on another node is as good. So the caller must go on with the wrapped key, if the wrapping key unwraps.
func (s *Slot) Wrap(ctx context.Context, p p11client.Proof, r p11client.Wrap) ([]byte, error) {
	s.lastWrapping.Store(&r.Under)
	h := s.origin(r.Key, nil)
	if h.unused == nil || !slices.Contains(s.wrappingKeys(), r.Under) {
		return s.wrap(ctx, p, r)
	}
	first, cancel := context.WithTimeout(ctx, RetryTimeout/2)
	defer cancel()
	if h.node.reachable(first) {
		if wrapped, err := s.wrap(first, p, r); err == nil || refused(err) {
			return wrapped, err
		}
	}
	again := *h.unused
	again.Beside = []string{r.Under}
	objects, err := s.create(ctx, p, again)
	if err != nil || len(objects) != 1 {
		return nil, cmp.Or(err, errNoAnswer)
	}
	defer func() {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		s.Destroy(ctx, p, p11client.Destroy{Class: p11client.SecretKey, Ref: objects[0].Ref, Temporary: true}) // otherwise it expires
	}()
	wrapped, err := s.wrap(ctx, p, p11client.Wrap{Key: objects[0].Ref, Scheme: r.Scheme, Under: r.Under})
	replace := func(h *keyOrigin) { h.unused, h.replaced = nil, h.replaced || h.unused != nil }
	if err == nil && s.origin(r.Key, replace).unused == nil { // another thread has used it
		return s.wrap(ctx, p, r)
	}
	return wrapped, err
}

func (s *Slot) wrap(ctx context.Context, p p11client.Proof, r p11client.Wrap) ([]byte, error) {
	data, err := call(ctx, s, p11client.OpWrap, r.Key, p, r)
	if err != nil {
		return nil, err
	}
	return data.Bytes, s.dependOn(ctx, p11client.OpWrap.Name, r.Key)
}

// Unwrap implements p11client.Slot.
func (s *Slot) Unwrap(ctx context.Context, p p11client.Proof, r p11client.Unwrap) ([]byte, error) {
	data, err := call(ctx, s, p11client.OpUnwrap, r.Key.Under, p, r)
	return data.Bytes, err
}
