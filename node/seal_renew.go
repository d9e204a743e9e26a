// This file renews what the node has stored under a node key that has since been replaced.

package node

import (
	"context"
	"fmt"
	"time"
)

// oldCodesInterval is how often the node looks for generated codes that it has yet to replace.
const oldCodesInterval = time.Minute

// OldCodes returns the slots whose generated codes are still those from before the node key was replaced.
func (m *Member) OldCodes() []string { return m.Slots.OldCodes(m.node.sealer) }

// renewSecrets encrypts the stored secrets with the current node key, and replaces the generated codes that a retired key opens. It does
// nothing that is done already, so repeating it finishes what a crash has interrupted.
func (m *Member) renewSecrets(ctx context.Context) error {
	m.renewingSecrets.Lock()
	defer m.renewingSecrets.Unlock()

	key := m.node.sealer
	if err := m.Slots.Reseal(ctx, key); err != nil {
		return fmt.Errorf("encrypting the authentication codes of slots again: %w", err)
	}

	// The identity comes last, so it shows whether the two steps before it have been taken.
	if m.Identity.outdated() {
		if err := m.node.registry.Reseal(key); err != nil {
			return fmt.Errorf("encrypting the settings of modules again: %w", err)
		}
		if err := m.OnNodes.Reseal(key); err != nil {
			return fmt.Errorf("encrypting the credentials of clients again: %w", err)
		}
		if err := m.Identity.reseal(); err != nil {
			return fmt.Errorf("encrypting the node's identity again: %w", err)
		}
	}

	m.Slots.ReplaceOldCodes(ctx, key)
	return nil
}

// followNodeKey repeats renewSecrets until ctx ends.
func (m *Member) followNodeKey(ctx context.Context) {
	tick := time.NewTicker(oldCodesInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}

		if err := m.renewSecrets(ctx); err != nil {
			m.log.Error("an earlier node key still opens stored secrets", "error", err)
		}
	}
}

// outdated reports whether the stored identity is encrypted with a retired node key.
func (id *Identity) outdated() bool {
	id.mu.Lock()
	defer id.mu.Unlock()
	return id.node.sealer.Outdated(sealedMLKEM, id.rec.MLKEM)
}

// reseal encrypts the secrets of the stored identity with the current node key.
func (id *Identity) reseal() error {
	id.renewing.Lock()
	defer id.renewing.Unlock()
	id.mu.Lock()
	defer id.mu.Unlock()

	key := id.node.sealer
	rec := id.rec
	rec.Code = key.Reseal(sealedCode, rec.Code)
	rec.MLKEM = key.Reseal(sealedMLKEM, rec.MLKEM)
	rec.LeafKey = key.Reseal(sealedLeaf, rec.LeafKey)
	if err := id.node.saveIdentity(&rec); err != nil {
		return err
	}

	id.rec = rec
	return nil
}
