package p11client

import "context"

// A Slot is the client's slot as the agent sees it, whichever nodes answer. Errors have a Code.
type Slot interface {
	// Welcome returns the cached description of the client, without asking a node.
	Welcome() Welcome

	// Abilities returns what at least one HSM of the slot can do, or nil if no node has told.
	Abilities(ctx context.Context) *Abilities

	// Refused records for "keyferry-client status" why the agent has refused a call without asking a node.
	Refused(ctx context.Context, function, reason string)
	// Differs records there the attributes that a kind of object did not get.
	Differs(kind, attributes string)

	// Login checks a PIN, and returns the proof for other calls.
	Login(ctx context.Context, pin []byte) (Proof, error)
	// Check returns an error unless p is the client's proof.
	Check(ctx context.Context, p Proof) error

	// Objects returns the permanent objects, including every change that was confirmed to any client. The result is shared, and
	// the pointer stays the same until something changes.
	Objects(ctx context.Context) (*Objects, error)
	// Known returns the last result of Objects with the changes made since, without asking a node. It is nil before the first.
	Known() *Objects

	Sign(ctx context.Context, p Proof, r Sign) ([]byte, error)
	Decrypt(ctx context.Context, p Proof, r Decrypt) ([]byte, error)
	TryDecrypt(ctx context.Context, r Decrypt) error
	Secret(ctx context.Context, p Proof, r Secret) ([]byte, error)
	Derive(ctx context.Context, p Proof, r Derive) ([]byte, error)
	Wrap(ctx context.Context, p Proof, r Wrap) ([]byte, error)
	Unwrap(ctx context.Context, p Proof, r Unwrap) ([]byte, error)
	Random(ctx context.Context, length int) ([]byte, error)

	// These set the RequestID, and return Changed.Objects.
	Generate(ctx context.Context, p Proof, r Generate) ([]Object, error)
	Keep(ctx context.Context, p Proof, r Keep) ([]Object, error)
	Store(ctx context.Context, p Proof, r Store) ([]Object, error)
	Rename(ctx context.Context, p Proof, r Rename) ([]Object, error)
	SetAttributes(ctx context.Context, p Proof, r SetAttributes) ([]Object, error)
	Freeze(ctx context.Context, p Proof, r Freeze) ([]Object, error)
	Destroy(ctx context.Context, p Proof, r Destroy) error
}

// Objects is an immutable snapshot of a slot.
type Objects struct{ All []Object }

type userKey struct{}

// WithUser returns a context for the calls of the Unix user uid.
func WithUser(ctx context.Context, uid uint32) context.Context {
	return context.WithValue(ctx, userKey{}, uid)
}

// UserOf returns the Unix user who makes a call.
func UserOf(ctx context.Context) uint32 {
	uid, _ := ctx.Value(userKey{}).(uint32)
	return uid
}
