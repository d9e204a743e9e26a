// This file applies one audited change, such as a destruction, to several keys on this node's token.

package inventory

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/keyforms"
)

// Change finds keys on the token and changes them in batches, as one act. Keys that are not there have no result.
func (k *Keys) Change(ctx context.Context, label string, act acts.Act, prints []string,
	f func(*hsm.Token, context.Context, []hsm.Key) ([]hsm.Changed, error)) (map[string]hsm.Changed, error) {
	token, err := k.slots.Token(label)
	if err != nil {
		return nil, err
	}

	objects, err := token.Objects(ctx, 0, true)
	if err != nil {
		return nil, err
	}

	wanted := map[string]bool{}
	for _, fp := range prints {
		wanted[fp] = true
	}

	listedAs := keyforms.Fingerprint
	if act.Caller.Kind != model.ByNode { // the cluster may still list an ML-DSA key under its names; orders never use those
		former := keyforms.Formerly(objects)
		listedAs = func(k hsm.Key) string {
			fp := keyforms.Fingerprint(k)
			if wanted[former[fp]] {
				return former[fp]
			}
			return fp
		}
	}

	var keys []hsm.Key
	for _, k := range objects.Keys {
		if wanted[listedAs(k)] && !identity.IsOwn(k.ID) {
			keys = append(keys, k)
		}
	}

	results := map[string]hsm.Changed{}
	if len(keys) == 0 {
		return results, nil
	}

	var unchanged error // the errors of single keys; they go into the audit log and the results, and are not returned
	act.Scope = model.NewScope(nil, prints...)
	begin := act.Begin("")
	if act.Caller.Kind != model.ByNode {
		begin.Keys = model.ListOf(acts.KeysOf(k.h.State().Keys[label][k.h.Name()], prints)...)
	}

	err = k.h.Acts.DoAs(ctx, act.Caller, begin, func() error {
		for batch := range slices.Chunk(keys, hsm.MaxBatch) {
			changed, err := f(token, ctx, batch)
			if err != nil {
				return err
			}
			for i, c := range changed {
				fp := listedAs(batch[i])
				if old, twice := results[fp]; !twice || old.Err == nil {
					results[fp] = c
				}
			}
		}

		unchanged = unchangedOf(results)
		return unchanged
	})
	if unchanged != nil && err == unchanged {
		err = nil
	}
	return results, err
}

// unchangedOf joins the errors in results.
func unchangedOf(results map[string]hsm.Changed) error {
	var errs []error
	for _, fp := range slices.Sorted(maps.Keys(results)) {
		if err := results[fp].Err; err != nil {
			errs = append(errs, fmt.Errorf("key %s: %w", acts.Short(fp), err))
		}
	}
	return errors.Join(errs...)
}
