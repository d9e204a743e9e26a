package inventory

import (
	"context"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/coverage"
)

// Destroy orders every node to destroy a key. It is named by its fingerprint, and by its label as the author saw it.
func (k *Keys) Destroy(ctx context.Context, actor cluster.Actor, slot, fingerprint, label, reason string) error {
	if err := orderable(k.h.State(), slot, fingerprint); err != nil {
		return err
	}
	_, err := k.h.Cluster.Apply(ctx, &cluster.DestroyKey{Slot: slot, Key: fingerprint, Label: label, Reason: strings.TrimSpace(reason)}, actor)
	return err
}

// Restore lets keys come back to a node where they were removed.
func (k *Keys) Restore(ctx context.Context, actor cluster.Actor, slot, node string, fingerprints []string) error {
	_, err := k.h.Cluster.Apply(ctx, &cluster.RestoreKeys{Slot: slot, Node: node, Keys: fingerprints}, actor)
	return err
}

// Destroyed returns the orders to destroy keys everywhere, the newest first.
func (k *Keys) Destroyed() []cluster.Destruction {
	return coverage.Destructions(k.h.State())
}
