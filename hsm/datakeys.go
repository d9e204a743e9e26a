package hsm

import (
	"context"
	"slices"

	"github.com/keyferry/keyferry/pki/pubkey"
)

// The mechanisms by which programs protect their data keys.
const (
	ECDH   Mechanism = "ecdh"    // the result is the x-coordinate
	AESKW  Mechanism = "aes-kw"  // RFC 3394
	AESKWP Mechanism = "aes-kwp" // RFC 5649
)

// OpensWrapped are the usages by which a wrapping key could reveal what it has wrapped.
const OpensWrapped = UseEncrypt | UseDecrypt | UseDerive

// The operations for data keys.
const (
	OpDerive      = "derive" // DataKeyArgs -> BytesReply, as the next two
	OpWrapDataKey = "wrap-data-key"
	OpUseDataKey  = "use-data-key"
	OpTestDataKey = "test-data-key" // TokenArgs -> []Mechanism
)

// A NamedRef is a reference with the names that its object must still have.
type NamedRef struct {
	Ref   Ref
	ID    []byte
	Label string
}

// DataKeyArgs are the arguments of the operations for data keys.
type DataKeyArgs struct {
	Serial    string
	Key       NamedRef // derives, wraps or unwraps
	Mechanism Mechanism
	Input     []byte   // a point, or a wrapped key
	Target    NamedRef // to be wrapped
	Op        SecretOp // for the unwrapped key; may be zero
}

// Derive returns the secret that an EC key shares with a point. The error is BadInput unless the point is on the key's curve:
// modules need not check that, and other points reveal the key.
func (t *Token) Derive(ctx context.Context, key Key, point []byte) ([]byte, error) {
	peer, err := pubkey.NewEC(pubkey.Params(key.Curve), point)
	if err != nil {
		return nil, &Error{Code: BadInput, Object: "key " + key.Name(), Detail: "the other public key must be an uncompressed point on " + key.Curve}
	}
	// For other sizes, SoftHSM guesses whether a point is in DER, and fails for some.
	if !slices.Contains([]int{65, 97, 133}, len(peer.Point())) {
		return nil, &Error{Code: Unsupported, Object: "key " + key.Name(), Detail: "ECDH needs a curve of 256, 384 or 521 bits"}
	}
	return t.withDataKey(ctx, OpDerive, key, DataKeyArgs{Input: peer.Point()})
}

// WrapDataKey wraps an AES key. The caller decides whether it may leave the token.
func (t *Token) WrapDataKey(ctx context.Context, wrapping Key, m Mechanism, key Key) ([]byte, error) {
	return t.withDataKey(ctx, OpWrapDataKey, wrapping, DataKeyArgs{Mechanism: m, Target: NamedRef{key.Ref, key.ID, key.Label}})
}

// UseDataKey unwraps an AES key, applies op unless that is zero, and destroys the key. The error is BadWrapped if it does not unwrap,
// and otherwise as in UseSecret.
func (t *Token) UseDataKey(ctx context.Context, wrapping Key, m Mechanism, wrapped []byte, op SecretOp) ([]byte, error) {
	if op.Mechanism != "" {
		if err := op.check(wrapping); err != nil {
			return nil, err
		}
	}
	return t.withDataKey(ctx, OpUseDataKey, wrapping, DataKeyArgs{Mechanism: m, Input: wrapped, Op: op})
}

// withDataKey has the deadline of listings, because these operations also wait while a key is created.
func (t *Token) withDataKey(ctx context.Context, op string, key Key, a DataKeyArgs) ([]byte, error) {
	return t.withLoaded(ctx, key, func(ref Ref) ([]byte, error) {
		a.Serial = t.Serial
		a.Key = NamedRef{ref, key.ID, key.Label}
		r, err := once[BytesReply](ctx, t.module, op, a, listDeadline)
		return r.Bytes, err
	})
}

// DataKeyMechanisms tries ECDH, AESKW and AESKWP with temporary keys, and returns those that give the right result.
func (t *Token) DataKeyMechanisms(ctx context.Context) ([]Mechanism, error) {
	return once[[]Mechanism](ctx, t.module, OpTestDataKey, TokenArgs{t.Serial}, selfDeadline)
}
