// This file sums up the result of an import, including the attributes that the token has not preserved.

package keysync

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/syncpkg"
)

// report collects the result of each key, and counts them.
func (r *importRun) report() *acts.ImportReport {
	rep := &acts.ImportReport{Package: r.pkg.Head.Header.ID, Slot: r.slot, Restarts: []acts.RestartResult{}}
	for _, k := range r.pkg.Content.Keys {
		res := r.results[k.Fingerprint()]
		rep.Keys = append(rep.Keys, res)
		switch res.Result {
		case syncpkg.Imported:
			rep.Imported++
		case syncpkg.AlreadyThere:
			rep.There++
			if r.updated[k.Fingerprint()] {
				rep.Updated++
			}
		case syncpkg.Conflict:
			rep.Conflicts++
		default:
			rep.Failed++
		}
	}

	return rep
}

// compare reads the imported keys back and describes the attributes that differ from the package. A difference is not an error,
// since the keys are present and verified.
func (r *importRun) compare(ctx context.Context) string {
	promised := map[string]model.Held{}
	for _, k := range r.pkg.Content.Keys {
		if in, err := r.incoming(k); err == nil && r.results[k.Fingerprint()].Result == syncpkg.Imported {
			maps.Copy(promised, keyforms.Held(hsm.Objects{Keys: []hsm.Key{in.Key}, Certificates: in.Certificates}))
		}
	}

	for fresh := false; len(promised) > 0; fresh = true {
		objects, err := r.token.Objects(ctx, 0, fresh)
		if err != nil {
			r.pr.Say("what is on the token now could not be compared with the package: %v", err)
			return ""
		}

		objects.Keys = slices.DeleteFunc(objects.Keys, func(k hsm.Key) bool { _, came := promised[keyforms.Fingerprint(k)]; return !came })
		lost := tally{}
		never := tally{}
		for fp, h := range r.y.deps.Keys.LastCertificateIndex(r.slot).Held(objects) {
			l, n := coverage.Unkept(promised[fp], h)
			lost.add(l)
			never.add(n)
		}

		if len(lost) > 0 && !fresh && retry.Sleep(ctx, coverage.ReadAgain) == nil {
			continue
		}
		return strings.Join(slices.Concat(lost.describe("did not preserve", len(promised)), never.describe("cannot keep", len(promised))), "; ")
	}

	return ""
}

// A tally counts the keys by attribute.
type tally map[string]int

func (t tally) add(names []string) {
	for _, n := range names {
		t[n]++
	}
}

// describe returns at most one phrase, such as "did not preserve: start date (2 keys), subject (1 key)".
func (t tally) describe(what string, keys int) []string {
	if len(t) == 0 {
		return nil
	}
	var names []string
	for _, name := range slices.Sorted(maps.Keys(t)) {
		if keys > 1 {
			name += " (" + acts.Plural(t[name], "key") + ")"
		}
		names = append(names, name)
	}
	return []string{what + ": " + strings.Join(names, ", ")}
}
