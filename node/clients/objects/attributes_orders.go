// This file carries out the orders to change attributes of keys that wait for this node.

package objects

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/keyforms"
)

// An attributeOrder has all that clients have changed about a key, and the index of the order to make those changes on this node.
type attributeOrder struct {
	model.AttributeOrder
	index uint64
}

// dueAttributes returns the orders that this node can carry out now, by key.
func (o *Objects) dueAttributes(s *state.State, slot string) map[string]attributeOrder {
	v := o.newClientView(s, model.Client{Slot: slot}, nil)

	due := map[string]attributeOrder{}
	for fingerprint, pending := range s.Keys[slot][o.h.Name()].Attributes {
		if !v.staysRefused(fingerprint) {
			due[fingerprint] = attributeOrder{s.ChangedAttributes(slot, fingerprint), pending.Index}
		}
		if len(due) == hsm.MaxBatch {
			break
		}
	}
	return due
}

// applyAttributes changes the token, and reports the orders that are done.
func (o *Objects) applyAttributes(ctx context.Context, slot string, token *hsm.Token, orders map[string]attributeOrder) error {
	if len(orders) == 0 {
		return nil
	}

	fingerprints := slices.Sorted(maps.Keys(orders))
	act := acts.Act{Caller: o.h.Self(), Permission: model.MaySynchronize, Name: "key.change-here", Object: "slot/" + slot,
		Detail: fmt.Sprintf("%s, as ordered for all nodes: %s", acts.Plural(len(fingerprints), "key"), strings.Join(fingerprints, " ")),
		Scope:  model.NewScope(nil, fingerprints...)}

	return o.h.Acts.Do(ctx, act, func() error {
		objects, err := token.Objects(ctx, 0, false)
		if err != nil {
			return err
		}

		done := map[string]uint64{}
		var failed error
		for _, fingerprint := range fingerprints {
			err := o.obeyAttributes(ctx, slot, token, objects, fingerprint, orders[fingerprint])
			if err == nil {
				done[fingerprint] = orders[fingerprint].index
			}
			failed = errors.Join(failed, err)
		}

		// The worker has read the usages back. A listing could not tell more, since a module need not store the other attributes.
		return errors.Join(failed, o.reportChanged(ctx, slot, done))
	})
}

// reportChanged reports the keys of a slot, and then the orders that are done.
func (o *Objects) reportChanged(ctx context.Context, slot string, done map[string]uint64) error {
	if err := o.deps.Keys.Report(ctx, slot); err != nil {
		return err
	}
	if len(done) == 0 {
		return nil
	}

	_, err := o.h.Cluster.Apply(ctx, &commands.ReportOrders{Slot: slot, Changed: done}, o.h.Self())
	return err
}

// obeyAttributes carries out one order for each object of its key: a token can have a key twice.
func (o *Objects) obeyAttributes(ctx context.Context, slot string, token *hsm.Token, objects hsm.Objects, fingerprint string, order attributeOrder) error {
	var changes []hsm.AttributeChange
	for _, k := range objects.Keys {
		if keyforms.Fingerprint(k) == fingerprint {
			changes = append(changes, attributeChangeOf(k, order.AttributeOrder))
		}
	}
	if len(changes) == 0 {
		return nil
	}

	refusal := o.setAllOnToken(ctx, slot, token, changes)
	if order.Revoke == 0 || !keepsUsages(refusal) {
		return refusal
	}

	// The rest of the order does not depend on the usages.
	for i := range changes {
		changes[i].Revoke = 0
	}
	if err := o.setAllOnToken(ctx, slot, token, changes); err != nil {
		return err
	}

	o.rememberRefusal(orderID{slot: slot, key: fingerprint, index: order.index}, acts.Line(refusal.Error()))
	return refusal
}

// setAllOnToken returns the first error of the changes.
func (o *Objects) setAllOnToken(ctx context.Context, slot string, token *hsm.Token, changes []hsm.AttributeChange) error {
	changed, err := o.setOnToken(ctx, slot, token, changes)
	for _, c := range changed {
		if c.Err != nil {
			return c.Err
		}
	}
	return err
}
