// For envelope encryption, a program generates an AES session key (the data key), encrypts with it, and exports it with C_WrapKey
// under a permanent wrapping key. A session key exists on one node only, which causes two problems:
//
//   - That node must also have the wrapping key, which the program names only later. createDataKey chooses a node that probably does.
//   - That node may fail before the key is wrapped. As long as nothing depends on the key's value, any other random key is as good.
//     So Wrap creates a replacement on another node, and wraps that instead.
//
// A data key is either used or replaced, never both: otherwise the wrapped key would not decrypt the data. markUsed and markReplaced
// decide which comes first.

package failover

import (
	"context"
	"slices"
	"time"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// maxRequiredKeys limits how many wrapping keys a request for a data key names, to keep the request small.
const maxRequiredKeys = 64

// Derive implements p11client.Slot.
func (s *Slot) Derive(ctx context.Context, p p11client.Proof, r p11client.Derive) ([]byte, error) {
	data, err := call(ctx, s, p11client.OpDerive, r.Key, p, r)
	return data.Bytes, err
}

// Unwrap implements p11client.Slot.
func (s *Slot) Unwrap(ctx context.Context, p p11client.Proof, r p11client.Unwrap) ([]byte, error) {
	data, err := call(ctx, s, p11client.OpUnwrap, r.Key.Under, p, r)
	return data.Bytes, err
}

// createDataKey creates an AES session key, on a node that is likely to have the wrapping key that the program will name.
func (s *Slot) createDataKey(ctx context.Context, p p11client.Proof, r p11client.Generate) (objects []p11client.Object, err error) {
	if s.Known() == nil {
		s.Objects(ctx) // fills the cache; if that fails, no wrapping key is known, and any node will do
	}

	for _, required := range s.wrappingKeyRequirements() {
		r.Beside = required // a node that lacks one of these keys answers NoKey
		objects, err = s.createKey(ctx, p, r)
		code := p11client.CodeOf(err)
		if code != p11client.NoKey && code != p11client.Unsupported {
			break
		}
	}

	for _, o := range objects {
		s.markUnused(o.Ref, &r)
	}
	return objects, err
}

// wrappingKeyRequirements returns the sets of keys to require of the node for a new data key, the best first: all wrapping keys,
// then only the one that a program has named last, then none.
func (s *Slot) wrappingKeyRequirements() [][]string {
	keys := s.wrappingKeys()
	requirements := [][]string{keys[:min(len(keys), maxRequiredKeys)]}
	if last := s.lastWrappingKey.Load(); last != nil && slices.Contains(keys, *last) {
		requirements = append(requirements, []string{*last})
	}
	requirements = append(requirements, nil)
	return slices.CompactFunc(requirements, slices.Equal)
}

// wrappingKeys returns the cached keys that can both wrap and unwrap.
func (s *Slot) wrappingKeys() []string {
	cached := s.Known()
	if cached == nil {
		return nil
	}

	var keys []string
	for _, o := range cached.All {
		if o.Wrapping() && o.Usage&p11client.UseWrapping == p11client.UseWrapping {
			keys = append(keys, o.Ref)
		}
	}
	return keys
}

// noNodeCanWrap reports whether a request for a data key should stop waiting, because each node lacks a required wrapping key, is
// down, or cannot use the slot.
func (s *Slot) noNodeCanWrap(retries *retryState) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range retries.nodes {
		if !isPermanent(retries.byNode[n].err) && n.healthy() {
			return false
		}
	}
	return true
}

// Wrap implements p11client.Slot. The result may be a replacement for r.Key, if r.Key was never used and the wrapping key can also
// unwrap. In that case r.Key no longer works, so the caller must go on with the wrapped key.
func (s *Slot) Wrap(ctx context.Context, p p11client.Proof, r p11client.Wrap) ([]byte, error) {
	s.lastWrappingKey.Store(&r.Under)
	origin, _ := s.originOf(r.Key)
	replaceable := origin.template != nil && slices.Contains(s.wrappingKeys(), r.Under)
	if !replaceable {
		return s.wrapKey(ctx, p, r)
	}

	// Try the key's own node first, for half of the usual time.
	shortCtx, cancel := context.WithTimeout(ctx, RetryTimeout/2)
	defer cancel()
	if origin.node.reachable(shortCtx) {
		wrapped, err := s.wrapKey(shortCtx, p, r)
		if err == nil || isRefusal(err) {
			return wrapped, err
		}
	}
	return s.wrapReplacement(ctx, p, r, *origin.template)
}

// wrapReplacement creates a new key from template, on a node that has the wrapping key, and wraps it in place of r.Key.
func (s *Slot) wrapReplacement(ctx context.Context, p p11client.Proof, r p11client.Wrap, template p11client.Generate) ([]byte, error) {
	template.Beside = []string{r.Under}
	objects, err := s.createKey(ctx, p, template)
	if err != nil {
		return nil, err
	}
	if len(objects) != 1 {
		return nil, errNoAnswer
	}

	replacement := objects[0].Ref
	defer func() {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		s.Destroy(ctx, p, p11client.Destroy{Class: p11client.SecretKey, Ref: replacement, Temporary: true}) // if this fails, it expires
	}()

	wrapped, err := s.wrapKey(ctx, p, p11client.Wrap{Key: replacement, Scheme: r.Scheme, Under: r.Under})
	if err != nil {
		return wrapped, err
	}
	if !s.markReplaced(r.Key) {
		// Another thread has used the original key in the meantime, so only that key will do.
		return s.wrapKey(ctx, p, r)
	}
	return wrapped, nil
}

// wrapKey wraps exactly r.Key, which counts as a use of it.
func (s *Slot) wrapKey(ctx context.Context, p p11client.Proof, r p11client.Wrap) ([]byte, error) {
	data, err := call(ctx, s, p11client.OpWrap, r.Key, p, r)
	if err != nil {
		return nil, err
	}
	return data.Bytes, s.markUsed(ctx, p11client.OpWrap.Name, r.Key)
}

// markUnused records that a new data key can be replaced by another one from the same template.
func (s *Slot) markUnused(key string, template *p11client.Generate) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if origin, known := s.origins[key]; known {
		origin.template = template
		s.origins[key] = origin
	}
}

// markUsed records that a secret key can no longer be replaced, and fails if it already was. It must be called before a program
// gets any result that depends on the key's value. op names the operation for the list of failures.
func (s *Slot) markUsed(ctx context.Context, op, key string) error {
	s.mu.Lock()
	origin, known := s.origins[key]
	if known {
		origin.template = nil
		s.origins[key] = origin
	}
	s.mu.Unlock()

	if origin.replaced {
		return s.recordFailure(ctx, op, p11client.Errorf(p11client.NoKey, "the session key was wrapped in the meantime: begin the operation again"))
	}
	return nil
}

// markReplaced records that a data key must no longer be used. It returns false, and changes nothing, if the key is no longer
// replaceable.
func (s *Slot) markReplaced(key string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	origin := s.origins[key]
	if origin.template == nil {
		return false
	}

	origin.template = nil
	origin.replaced = true
	s.origins[key] = origin
	return true
}
