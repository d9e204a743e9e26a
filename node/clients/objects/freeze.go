// To freeze a key pair means to give it CKA_MODIFIABLE=false. Each node does that by replacing both halves with copies. This file
// does it on the node that takes the request, and orders the other nodes to follow.

package objects

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// frozen reports whether neither half of a pair can be modified.
func frozen(k hsm.Key) bool {
	return k.Rules&hsm.NotModifiable != 0 && (!k.PublicObject || k.PublicStored.Rules&hsm.NotModifiable != 0)
}

func (o *Objects) freeze(ctx context.Context, caller p11client.Caller, r p11client.Freeze) (p11client.Changed, error) {
	client, err := o.deps.Clients.Admit(caller, p11client.RightRename)
	if err != nil {
		return p11client.Changed{}, err
	}
	return o.change(ctx, client, r.Request, func(c *change) (plan, error) { return c.planFreeze(r.Key) })
}

func (c *change) planFreeze(fingerprint string) (plan, error) {
	k, err := c.keyToChange(fingerprint)
	switch {
	case err != nil:
		return plan{}, err
	case frozen(k.Key):
		return unchanged(objectsOf(k.Key, fingerprint)...), nil
	case k.Class != hsm.PrivateKey || k.Rules&(hsm.NotCopyable|hsm.NotDestroyable) != 0: // a pair that is half frozen can be finished
		return plan{}, p11client.Errorf(p11client.KeyUnusable, "only a key pair that can be copied and destroyed can get CKA_MODIFIABLE=false")
	}

	if err := c.state.CheckFreeze(c.client.Slot, fingerprint, c.o.h.Now()); err != nil {
		return plan{}, err
	}

	act := acts.Act{Name: "key.freeze", Key: k.actKey(), Detail: k.String()}
	return plan{acts: actList{act}, claims: names{}.claims(fingerprint), run: func(ctx context.Context, act string) ([]p11client.Object, error) {
		return c.orderFreeze(ctx, act, k)
	}}, nil
}

// orderFreeze returns once a listing of enough tokens has shown the frozen pair. The other nodes follow when they can.
func (c *change) orderFreeze(ctx context.Context, act string, k *key) ([]p11client.Object, error) {
	if err := c.o.freezeOnToken(ctx, c.client.Slot, c.token, []string{k.fingerprint}); err != nil { // first here, since not every HSM can copy
		return nil, c.freezeFailure(ctx, k, err)
	}

	nodes := c.participants(func(node string) bool { return c.acceptsChanges(node, c.node) })
	if _, err := c.o.h.Cluster.Apply(ctx, &commands.FreezeKey{Act: act, Slot: c.client.Slot, Nodes: nodes, Key: k.fingerprint}, c.o.h.Self()); err != nil {
		return nil, fmt.Errorf("the key %s has CKA_MODIFIABLE=false on %s, but the other nodes were not told: %w", k.Name(), c.node, err)
	}

	// Only nodes that have got the order and have the key count toward the required copies.
	counts := func(v *clientView, node string) bool {
		return slices.Contains(nodes, node) && v.nodeHasKey(node, k.fingerprint)
	}

	need := min(c.requiredCopies(), c.countTokens(c.participants(func(node string) bool { return counts(c.clientView, node) && c.unavailableReason(node) == "" })))
	last, ok := c.await(ctx, need, c.o.CopyLimit, func(v *clientView, node string) bool { return counts(v, node) && !v.freezePending(node, k.fingerprint) })
	if !ok {
		late := last.participants(func(node string) bool { return last.freezePending(node, k.fingerprint) })
		return nil, fmt.Errorf("CKA_MODIFIABLE=false is recorded for the key %s, but was not set on %s within %s: see the audit log. "+
			"It is tried again automatically", k.Name(), coverage.ListOf(late), c.o.CopyLimit)
	}

	after, err := c.currentView()
	if err != nil {
		return nil, err
	}
	if now := after.keys[k.fingerprint]; now != nil && frozen(now.Key) {
		return objectsOf(now.Key, k.fingerprint), nil
	}
	return nil, fmt.Errorf("the HSM of %s does not show CKA_MODIFIABLE=false for the key %s", c.node, k.Name())
}

// freezeFailure returns the error for a freeze that has failed. It is a refusal only if the token shows that nothing was replaced,
// because the same cause can come from either half of the pair.
func (c *change) freezeFailure(ctx context.Context, k *key, cause error) error {
	objects, err := c.token.Objects(ctx, 0, false)
	if err == nil && !slices.ContainsFunc(objects.Keys, func(o hsm.Key) bool {
		return (o.Rules|o.PublicStored.Rules)&hsm.NotModifiable != 0 && keyforms.Fingerprint(o) == k.fingerprint
	}) {
		return refusalIfUnwritten(cause)
	}
	return fmt.Errorf("a part of the key pair %s may have CKA_MODIFIABLE=false on %s, and the other nodes were not told: %w. "+
		"Repeat the call, or destroy the key", k.Name(), c.node, cause)
}

// freezePending reports whether a node has yet to freeze a key.
func (v *clientView) freezePending(node, fingerprint string) bool {
	return v.inventories()[node].Freezing[fingerprint] != 0
}

// dueFreezes returns the keys whose freeze order this node can carry out now. A key must have its current names and attributes first,
// because they cannot change afterwards, and a node with the same token may have to go first. A key that no node has any more is due as
// well, so that its order ends.
func (o *Objects) dueFreezes(s *state.State, slot string) []string {
	me := o.h.Name()
	v := o.newClientView(s, model.Client{Slot: slot}, nil)
	due := slices.DeleteFunc(slices.Sorted(maps.Keys(s.Keys[slot][me].Freezing)), func(fp string) bool {
		_, exists := v.reportedKey(fp)
		behind := (exists && !v.isUpToDate(me, fp)) || v.attributesPending(me, fp)
		return behind || slices.ContainsFunc(o.nodesThatGoFirst(s, slot), func(other string) bool { return v.freezePending(other, fp) })
	})
	return due[:min(len(due), hsm.MaxBatch)]
}

// applyFreezes changes the token, and reports the orders that a new listing shows to be done.
func (o *Objects) applyFreezes(ctx context.Context, slot string, token *hsm.Token, fingerprints []string) error {
	if len(fingerprints) == 0 {
		return nil
	}

	orders := o.h.State().Keys[slot][o.h.Name()].Freezing
	act := acts.Act{Caller: o.h.Self(), Permission: model.MaySynchronize, Name: "key.freeze-here", Object: "slot/" + slot,
		Detail: fmt.Sprintf("%s, as ordered for all nodes: %s", acts.Plural(len(fingerprints), "key"), strings.Join(fingerprints, " ")),
		Scope:  model.NewScope(nil, fingerprints...)}

	return o.h.Acts.Do(ctx, act, func() error {
		failed := o.freezeOnToken(ctx, slot, token, fingerprints)
		return o.reportDone(ctx, slot, failed, func(listed hsm.Objects) (done []uint64, left string) {
			for _, fp := range fingerprints {
				if len(toFreeze(listed, fp)) == 0 {
					done = append(done, orders[fp])
				} else {
					left = "key " + acts.Short(fp)
				}
			}
			return done, left
		})
	})
}

// toFreeze returns the objects of a key that are not frozen. After a crash, the original may be beside its copy.
func toFreeze(objects hsm.Objects, fingerprints ...string) []hsm.Key {
	return slices.DeleteFunc(slices.Clone(objects.Keys), func(k hsm.Key) bool {
		return frozen(k) || !slices.Contains(fingerprints, keyforms.Fingerprint(k))
	})
}

// freezeOnToken freezes keys on this node. It pauses the scans of the token, which would otherwise report a key as deleted while it
// is being replaced.
func (o *Objects) freezeOnToken(ctx context.Context, slot string, token *hsm.Token, fingerprints []string) error {
	defer o.deps.Keys.Pause(slot)()
	objects, err := token.Objects(ctx, 0, false)
	keys := toFreeze(objects, fingerprints...)
	if err != nil || len(keys) == 0 {
		return err
	}

	changed, err := token.Freeze(ctx, keys[:min(len(keys), hsm.MaxBatch)])
	o.deps.Changed(slot, "a client has made a key unmodifiable")
	for _, c := range changed {
		if c.Err != nil {
			return c.Err
		}
	}
	return err
}
