package keysync

import (
	"context"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/keyforms"
	"github.com/keyferry/keyferry/syncpkg"
)

// list returns what is on the token before the import. Reading all attributes of thousands of keys takes seconds. So for an
// automatic package only names are compared, and the keys that it changes are read again, unless the token is not as the package expects.
func (r *importRun) list(ctx context.Context) (hsm.Objects, error) {
	if !r.y.h.State().Packages[r.pkg.Head.Header.ID].Auto || len(r.begun) > 0 {
		return r.token.Objects(ctx, 0, true)
	}
	o, err := r.token.Look(ctx, 0, hsm.LookAll)
	switch {
	case err != nil:
		return o, err
	case slices.ContainsFunc(o.Keys, func(k hsm.Key) bool { return k.Doubt.Code == hsm.DoubtFailed }): // a fresh listing asks it again
	case syncpkg.Wraps(r.pkg.Content.Scheme):
		if r.allNew(o) {
			return o, nil
		}
	default:
		if refs, all := r.allThere(o); all {
			return r.token.Reread(ctx, refs)
		}
	}
	return r.token.Objects(ctx, 0, true)
}

// allNew reports whether every key of the package can be imported beside the listed ones.
func (r *importRun) allNew(o hsm.Objects) bool {
	beside := r.y.sourceHolds(r.pkg)
	return !slices.ContainsFunc(r.pkg.Content.Keys, func(k syncpkg.Key) bool {
		action, _ := ActionFor(k, o, beside)
		return action != ActionImport
	})
}

// allThere returns the listed keys that the package names, and reports whether it names no others.
func (r *importRun) allThere(o hsm.Objects) (refs []hsm.Ref, all bool) {
	named, found := map[string]bool{}, map[string]bool{}
	for _, k := range r.pkg.Content.Keys {
		named[k.Fingerprint()] = true
	}
	for _, k := range o.Keys {
		if fp := keyforms.Fingerprint(k); named[fp] {
			refs, found[fp] = append(refs, k.Ref), true
		}
	}
	return refs, len(found) == len(named)
}
