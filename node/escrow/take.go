package escrow

import (
	"context"
	"fmt"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keyforms"
)

// Take escrows a key that is already on this node's token. If it is in escrow, the new copy has the current certificates and
// master escrow key.
func (e *Escrow) Take(ctx context.Context, actor cluster.Actor, slot, fingerprint string) error {
	if err := e.h.State().CheckReplaceEscrowed(fingerprint); err != nil {
		return acts.Refusing(err)
	}
	kind := e.h.State().KeyKind(slot, fingerprint)
	if kind == cluster.UseEscrow {
		return acts.Refuse("a master escrow key cannot be in escrow: make sure that it is on several nodes and in your backups")
	}
	token, err := e.around.Slots.Token(slot)
	if err != nil {
		return err
	}
	objects, err := token.Objects(ctx, 0, true) // usage flags and dates may have changed unnoticed
	if err != nil {
		return err
	}
	for _, k := range objects.Keys {
		if keyforms.Fingerprint(k) != fingerprint {
			continue
		}
		if why := keyforms.ObstacleIn(k, e.h.State().Protocol()); why != "" {
			return acts.Refuse("the key %s cannot be in escrow: %s", k.Name(), coverage.ObstacleWords(why))
		}
		act := acts.Act{Actor: actor, Permission: cluster.MayManageKeys, Name: "escrow.take", Object: "slot/" + slot,
			Detail: fmt.Sprintf("key %q (fingerprint %s) on node/%s", label(k), acts.Short(fingerprint), e.h.Name())}
		act.Key = cluster.ActKey{Fingerprint: fingerprint, Label: label(k)}
		if err := e.Prepare(slot, &act); err != nil {
			return err
		}
		if err := e.h.Acts.Do(ctx, act, func() error { return e.Keep(ctx, act, slot, token, k, kind) }); err != nil {
			return err
		}
		if c := coverage.EscrowCopyOf(e.h.State(), fingerprint).Newest(); c.Failed() {
			return acts.Refuse("do not rely on escrow for the key %s: its new copy %s", k.Name(), c.Words())
		}
		return nil
	}
	return acts.Refuse("%s does not have the key: do this on a node that has it", e.h.Name())
}
