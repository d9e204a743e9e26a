package rehearsal

import (
	"context"
	"slices"
)

// eachKind does a step for each kind of key separately, and returns the keys for which it has worked. If it has for some, each other
// kind gets a line of its own in the report. Otherwise the error is that of the first.
func (r *rehearsal) eachKind(what string, keys []testKey, f func([]testKey) error) (passed []testKey, err error) {
	type failedKind struct {
		name string
		err  error
	}

	var failed []failedKind
	for _, spec := range kinds {
		some := slices.DeleteFunc(slices.Clone(keys), func(k testKey) bool { return k.Kind() != spec.Kind() })
		if len(some) == 0 {
			continue
		}
		if err := f(some); err != nil {
			failed = append(failed, failedKind{spec.Kind(), err})
			continue
		}
		passed = append(passed, some...)
	}

	if len(passed) == 0 && len(failed) > 0 {
		return nil, failed[0].err
	}
	for _, kind := range failed {
		r.record(what+" ("+kind.name+")", "", kind.err)
	}
	return passed, nil
}

// copyEachKind is copyKeys for each kind. It returns the keys that have arrived.
func (r *rehearsal) copyEachKind(ctx context.Context, what string, from, to *side, keys []testKey) (copied []testKey, scheme string, err error) {
	if len(keys) == 0 {
		return nil, "", errNoKeys
	}
	copied, err = r.eachKind(what, keys, func(some []testKey) error {
		used, err := copyKeys(ctx, from, to, some)
		if err == nil {
			scheme = used
		}
		return err
	})
	return copied, scheme, err
}

// createEachKind creates a key of each kind that a token can create. It fails only if there is none.
func (r *rehearsal) createEachKind(ctx context.Context, s *side) (keys []testKey, err error) {
	var wanted []testKey
	for _, spec := range kinds {
		wanted = append(wanted, testKey{KeySpec: spec})
	}
	_, err = r.eachKind("Create a key on "+s.name, wanted, func(some []testKey) error {
		made, err := r.create(ctx, s, some[0].KeySpec)
		keys = append(keys, made...)
		return err
	})
	if len(keys) > 0 { // perhaps without certificates
		return keys, nil
	}
	return nil, err
}
