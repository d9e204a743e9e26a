package nodetest

import (
	"context"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
)

type keyRemover interface {
	RemoveHere(ctx context.Context, caller callers.Caller, slot, fingerprint, name string) error
}

// RemoveKey removes a key from one node. If that is its last copy, it accepts the loss.
func RemoveKey(ctx context.Context, keys keyRemover, caller callers.Caller, slot, fingerprint, name string) error {
	err := keys.RemoveHere(ctx, caller, slot, fingerprint, name)
	if id := model.LossID(err); id != "" {
		return keys.RemoveHere(ctx, caller.AcceptLoss(id), slot, fingerprint, name)
	}
	return err
}

type slotRemover[Removal any] interface {
	Remove(ctx context.Context, caller callers.Caller, label string, confirmed bool) (Removal, error)
}

// RemoveSlot removes a slot from one node, and accepts what is lost with it.
func RemoveSlot[Removal any](ctx context.Context, slots slotRemover[Removal], caller callers.Caller, label string) (Removal, error) {
	removal, err := slots.Remove(ctx, caller, label, true)
	if id := model.LossID(err); id != "" {
		return slots.Remove(ctx, caller.AcceptLoss(id), label, true)
	}
	return removal, err
}
