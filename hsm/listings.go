package hsm

import (
	"context"
	"slices"
)

// The daemon keeps the last listing of each open token, so that the worker sends one only after a change. Sending thousands of keys
// takes longer than importing one.

// listed returns the last listing of the token. Its generation is zero if there is none.
func (t *Token) listed() Objects {
	t.module.mu.Lock()
	defer t.module.mu.Unlock()
	return t.module.listings[t.Serial]
}

// fetch calls an operation that returns a listing, or Unchanged if last is still current. generation is that of the caller.
func (t *Token) fetch(ctx context.Context, op string, args any, last Objects, generation uint64) (Objects, error) {
	o, err := once[Objects](ctx, t.module, op, args, listDeadline)
	if err != nil {
		return Objects{}, err
	}
	if o.Unchanged {
		return last.since(generation), nil
	}
	t.module.mu.Lock()
	if _, open := t.module.held[t.Serial]; open {
		t.module.listings[t.Serial] = o
	}
	t.module.mu.Unlock()
	return o.since(generation), nil
}

// since returns a listing for a caller who has some generation. Callers sort and filter the lists, so each gets its own.
func (o Objects) since(generation uint64) Objects {
	if o.Generation == generation {
		return Objects{Generation: generation, Unchanged: true}
	}
	o.Keys, o.Certificates, o.Data = slices.Clone(o.Keys), slices.Clone(o.Certificates), slices.Clone(o.Data)
	return o
}

// Unsupported counts the objects that the last listing could not read, in part or at all. It does not wait.
func (t *Token) Unsupported() int {
	o := t.listed()
	return o.Unsupported + o.Unread
}
