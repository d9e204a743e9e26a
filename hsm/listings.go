package hsm

import (
	"context"
	"slices"
)

// The daemon keeps the last listing of each open token, so that the worker sends only what has changed. Sending thousands of keys
// takes longer than importing one.

// Changes is a listing as the worker sends it.
type Changes struct {
	Objects
	After    uint64 // if not zero, Keys and Certificates have only what has changed after this generation
	Replaced []Ref  // the objects of that generation that have changed or are gone
}

func refSet(refs []Ref) map[Ref]bool {
	set := make(map[Ref]bool, len(refs))
	for _, r := range refs {
		set[r] = true
	}
	return set
}

func keyRef(k *Key) Ref                 { return k.Ref }
func certificateRef(c *Certificate) Ref { return c.Ref }

// ChangesAfter returns the part of a listing for a caller who has some generation, after which only some objects have changed.
func (o Objects) ChangesAfter(generation uint64, replaced []Ref) Changes {
	set := refSet(replaced)
	o.Keys, o.Certificates = among(o.Keys, keyRef, set), among(o.Certificates, certificateRef, set)
	return Changes{o, generation, replaced}
}

func among[T any](list []T, ref func(*T) Ref, set map[Ref]bool) (some []T) {
	for i := range list {
		if set[ref(&list[i])] {
			some = append(some, list[i])
		}
	}
	return some
}

// AppliedTo returns the whole listing, given that of the generation After.
func (c Changes) AppliedTo(before Objects) Objects {
	if c.After != 0 {
		set := refSet(c.Replaced)
		c.Keys, c.Certificates = replace(before.Keys, c.Keys, keyRef, set), replace(before.Certificates, c.Certificates, certificateRef, set)
	}
	return c.Objects
}

// replace merges two lists that are sorted by handle, without the old objects that are replaced.
func replace[T any](old, changed []T, ref func(*T) Ref, replaced map[Ref]bool) []T {
	list := slices.Grow([]T(nil), len(old)+len(changed))
	for i := range old {
		for len(changed) > 0 && ref(&changed[0]).Handle < ref(&old[i]).Handle {
			list = append(list, changed[0])
			changed = changed[1:]
		}
		if !replaced[ref(&old[i])] {
			list = append(list, old[i])
		}
	}
	return append(list, changed...)
}

// listed returns the last listing of the token. Its generation is zero if there is none.
func (t *Token) listed() Objects {
	t.module.mu.Lock()
	defer t.module.mu.Unlock()
	return t.module.listings[t.Serial]
}

// fetch calls an operation that returns the changes after last, or Unchanged if that is still current. generation is that of the caller.
func (t *Token) fetch(ctx context.Context, op string, args any, last Objects, generation uint64) (Objects, error) {
	changes, err := once[Changes](ctx, t.module, op, args, listDeadline)
	if err != nil {
		return Objects{}, err
	}
	if changes.Unchanged {
		return last.since(generation), nil
	}

	o := changes.AppliedTo(last)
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
