package failover

import (
	"context"

	"github.com/keyferry/keyferry/internal/p11client"
)

// Derive implements p11client.Slot.
func (s *Slot) Derive(ctx context.Context, p p11client.Proof, r p11client.Derive) ([]byte, error) {
	data, err := call(ctx, s, p11client.OpDerive, r.Key, p, r)
	return data.Bytes, err
}

// Wrap implements p11client.Slot. Only the node with the session key can answer.
func (s *Slot) Wrap(ctx context.Context, p p11client.Proof, r p11client.Wrap) ([]byte, error) {
	data, err := call(ctx, s, p11client.OpWrap, r.Key, p, r)
	return data.Bytes, err
}

// Unwrap implements p11client.Slot.
func (s *Slot) Unwrap(ctx context.Context, p p11client.Proof, r p11client.Unwrap) ([]byte, error) {
	data, err := call(ctx, s, p11client.OpUnwrap, r.Key.Under, p, r)
	return data.Bytes, err
}
