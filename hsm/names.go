package hsm

import "context"

// Operations that ask a token about some names instead of all its objects.
const (
	OpNamed = "named"  // NamesArgs -> Changes
	OpHasID = "has-id" // NamesArgs -> bool
	OpFind  = "find"   // NamesArgs -> Objects
)

// Names are values of CKA_ID and CKA_LABEL.
type Names struct {
	IDs    [][]byte
	Labels []string
}

// NamesOf returns an ID and a label, without those that are empty.
func NamesOf(id []byte, label string) (n Names) {
	if len(id) > 0 {
		n.IDs = [][]byte{id}
	}
	if label != "" {
		n.Labels = []string{label}
	}
	return n
}

// NamesArgs are the arguments of these operations.
type NamesArgs struct {
	Serial     string
	Names      Names
	Generation uint64 // as in ObjectsArgs
	Seek       bool   // OpNamed is for Token.Seek
}

// Named lists all objects like Objects, and makes sure which of them have one of the names now.
func (t *Token) Named(ctx context.Context, names Names) (Objects, error) {
	last := t.listed()
	return t.fetch(ctx, OpNamed, NamesArgs{Serial: t.Serial, Names: names, Generation: last.Generation}, last, 0)
}

// Seek lists all objects like Objects, after a search for each of the names. It is for callers that miss an object: a listing alone
// does not prove that it is absent. What Seek finds stays in later listings.
func (t *Token) Seek(ctx context.Context, names Names) (Objects, error) {
	last := t.listed()
	return t.fetch(ctx, OpNamed, NamesArgs{Serial: t.Serial, Names: names, Generation: last.Generation, Seek: true}, last, 0)
}

// HasID reports whether a key, public key object or certificate has an ID now.
func (t *Token) HasID(ctx context.Context, id []byte) (bool, error) {
	return once[bool](ctx, t.module, OpHasID, NamesArgs{Serial: t.Serial, Names: Names{IDs: [][]byte{id}}}, listDeadline)
}

// Find returns the objects with some IDs, and all other objects of their RSA keys. Keys prove their identity as in a listing, but Find
// does not wait for one. A key that it does not return may still exist. What it finds is in later listings.
func (t *Token) Find(ctx context.Context, ids ...[]byte) (Objects, error) {
	return once[Objects](ctx, t.module, OpFind, NamesArgs{Serial: t.Serial, Names: Names{IDs: ids}}, listDeadline)
}

// Unread reports whether the next listing has to read the whole token across a network, as after a restart. It does not block.
func (t *Token) Unread() bool {
	m := t.module
	if !m.Profile().Networked {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	_, kept := m.held[t.Serial] // otherwise its listing is not kept either
	// The upper half of a generation is the epoch of the child that made the listing, and each restart begins a new epoch.
	return kept && m.listings[t.Serial].Generation>>32 != m.epoch
}
