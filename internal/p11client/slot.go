package p11client

import "context"

// A Slot is the client's slot as the agent sees it, whichever nodes answer. Errors have a Code.
type Slot interface {
	// Welcome returns what is known of the client, without asking a node.
	Welcome() Welcome

	// Login checks a PIN, and returns the proof for other calls.
	Login(ctx context.Context, pin []byte) (Proof, error)
	// Check refuses a proof that is not that of the client.
	Check(ctx context.Context, p Proof) error

	// Objects returns the permanent objects, with all changes that any client was told of. The list is shared, and is the same
	// one for as long as nothing changes.
	Objects(ctx context.Context) (*Objects, error)
	// Known returns the last result of Objects with the changes made since, without asking a node. It is nil before the first.
	Known() *Objects

	Sign(ctx context.Context, p Proof, r Sign) ([]byte, error)
	Decrypt(ctx context.Context, p Proof, r Decrypt) ([]byte, error)
	Random(ctx context.Context, length int) ([]byte, error)

	// These set the RequestID, and return Changed.Objects.
	Generate(ctx context.Context, p Proof, r Generate) ([]Object, error)
	Keep(ctx context.Context, p Proof, r Keep) ([]Object, error)
	Store(ctx context.Context, p Proof, r Store) ([]Object, error)
	Rename(ctx context.Context, p Proof, r Rename) ([]Object, error)
	Destroy(ctx context.Context, p Proof, r Destroy) error
}

// Objects is one state of a slot. It never changes.
type Objects struct{ All []Object }
