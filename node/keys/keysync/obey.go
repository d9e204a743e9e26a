// This file carries out cluster-wide decisions on this node's token. It destroys and seals keys by order. To seal a key is to
// make it non-extractable.

package keysync

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/sealing"
	"github.com/keyferry/keyferry/node/keys/inventory"
)

// startDestroyAndSeal starts the destruction and sealing that are due on this node, and returns when to check again.
func (y *engine) startDestroyAndSeal(ctx context.Context, s *state.State) (again time.Time) {
	me := y.h.Name()
	doomed := map[string][]string{} // by slot
	for _, d := range s.Destroyed {
		if s.HeldByRestore(d.Time) { // the order may have been withdrawn after the backup
			continue
		}
		if n, asked := d.Nodes[me]; asked && n.Time.IsZero() && y.deps.Slots.IsOpen(d.Slot) {
			doomed[d.Slot] = append(doomed[d.Slot], d.Key.Fingerprint)
		}
	}

	begin := func(what string, f func() error) {
		again = retry.Soonest(again, y.tasks.begin(y.h.Go, what, f))
	}

	for label, prints := range doomed {
		begin("destroy/"+label, func() error { return y.destroyHere(ctx, label, prints) })
	}

	for label := range s.Slots {
		if !y.deps.Slots.IsOpen(label) {
			continue
		}
		if prints := sealing.Due(s, label, me); len(prints) > 0 {
			begin("seal/"+label, func() error { return y.sealHere(ctx, label, prints) })
		}
	}
	return again
}

// HasKeysToSeal reports whether this node is about to seal keys of a slot.
func (y *engine) HasKeysToSeal(s *state.State, label string) bool {
	return len(sealing.Due(s, label, y.h.Name())) > 0
}

// destroyHere destroys keys on this node's token and reports each result to the cluster.
func (y *engine) destroyHere(ctx context.Context, label string, prints []string) error {
	slices.Sort(prints)
	if err := y.deps.Keys.Seek(ctx, label, prints); err != nil {
		return err
	}

	destroy := acts.Act{Caller: y.h.Self(), Permission: model.MaySynchronize, Name: "key.destroy-here", Object: "slot/" + label,
		Detail: "by order: " + acts.ListKeys(prints)}
	results, err := y.deps.Keys.Change(ctx, label, destroy, prints, func(token *hsm.Token, ctx context.Context, keys []hsm.Key) ([]hsm.Changed, error) {
		for _, fp := range prints { // the act has begun, so an order that still stands can no longer be withdrawn
			if _, ordered := y.h.State().Destruction(label, fp); !ordered {
				return nil, acts.Refuse("nothing was destroyed, because the order for the key %s has ended", acts.Short(fp))
			}
		}
		return inventory.DestroyCertain(token, ctx, keys)
	})
	if err != nil {
		return err
	}

	token, err := y.deps.Slots.Token(label)
	if err != nil {
		return err
	}

	objects, err := token.Objects(ctx, 0, false)
	if err != nil {
		return err
	}

	y.deps.Keys.ReportDestroyed(ctx, label, results) // first, so that no key is listed once its order counts as carried out
	var errs []error
	for _, fp := range prints {
		c, found := results[fp]
		problem := ""
		if found && c.Err != nil {
			problem = acts.Line(c.Err.Error())
		} else {
			// The token was searched for the key's names above. So an incomplete listing matters only if the cluster still lists the
			// key here, and the worker had no handle for it. If a hidden second copy shows up later, the order destroys that too.
			unaccounted := y.h.State().Keys[label][y.h.Name()].List().Has(fp)
			listing := objects
			listing.Incomplete = objects.Incomplete && unaccounted && !found
			problem = acts.Line(inventory.Lingers(y.h.State(), label, y.h.Name(), fp, listing))
		}

		if problem != "" {
			errs = append(errs, fmt.Errorf("key %s: %s", acts.Short(fp), problem))
		}
		_, err := y.h.Cluster.Apply(ctx, &commands.ReportDestroyed{Slot: label, Key: fp, Problem: problem}, y.h.Self())
		errs = append(errs, err)
	}

	y.deps.Keys.Nudge()
	return errors.Join(errs...)
}

// sealHere makes keys on this node's token not extractable.
func (y *engine) sealHere(ctx context.Context, label string, prints []string) error {
	seal := acts.Act{Caller: y.h.Self(), Permission: model.MaySynchronize, Name: "key.seal", Object: "slot/" + label,
		Detail: "by order: " + acts.ListKeys(prints)}
	results, err := y.deps.Keys.Change(ctx, label, seal, prints, func(token *hsm.Token, ctx context.Context, keys []hsm.Key) ([]hsm.Changed, error) {
		due := sealing.Due(y.h.State(), label, y.h.Name()) // the state now has all that came before the act
		for _, fp := range prints {
			if _, stands := slices.BinarySearch(due, fp); !stands {
				return nil, acts.Refuse("no key was made non-extractable, because the order for the key %s has ended or must wait", acts.Short(fp))
			}
		}
		return token.Seal(ctx, keys)
	})
	if err != nil {
		return err
	}

	var errs []error
	for fp, c := range results {
		if c.Err != nil {
			errs = append(errs, fmt.Errorf("key %s: %w", acts.Short(fp), c.Err))
		}
	}

	if err := y.deps.Keys.Report(ctx, label); err != nil {
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// SealWaits returns what a key waits for before it is sealed, or "" if it is sealed or will not be.
func SealWaits(s *state.State, label, fingerprint string) string {
	order, pending := sealing.OrderOf(s, label, fingerprint)
	if !pending {
		return ""
	}
	return order.Progress(s)
}
