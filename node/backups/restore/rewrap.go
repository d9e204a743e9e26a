// This file opens the backup key inside the HSM, and rewraps the keys of a backup from it to the slots' transport keys.

package restore

import (
	"context"
	"errors"
	"fmt"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/rewrap"
	"github.com/keyferry/keyferry/syncpkg"
)

// openBackupKey opens the backup key in the HSM of this node. The caller closes it.
func (rs *Restores) openBackupKey(ctx context.Context, lock hsm.Lock, code *backup.Code) (*hsm.Opening, error) {
	admin, err := rs.deps.Admin()
	if err != nil {
		return nil, err
	}

	scalar, err := code.Share()
	if err != nil {
		return nil, err
	}
	defer clear(scalar)

	opening, err := admin.OpenLock(ctx, lock)
	if err != nil {
		return nil, err
	}
	if err = opening.TakeWith(ctx, 0, scalar); err == nil {
		err = opening.Open(ctx)
	}
	if err != nil {
		opening.Close()
		return nil, err
	}
	return opening, nil
}

// rewrapWithCode opens the backup key and rewraps the package keys for the slots of this node.
func (rs *Restores) rewrapWithCode(ctx context.Context, b backupKeys, code *backup.Code, packages []*syncpkg.Package) ([]part, error) {
	opening, err := rs.openBackupKey(ctx, b.lock, code)
	if err != nil {
		return nil, err
	}
	defer opening.Close()
	return rs.rewrapPackages(ctx, opening, b, packages)
}

// rewrapPackages rewraps the package keys with an open backup key.
func (rs *Restores) rewrapPackages(ctx context.Context, opening *hsm.Opening, b backupKeys, packages []*syncpkg.Package) (parts []part, err error) {
	for _, p := range packages {
		part, err := rs.rewrapPackage(ctx, opening, b, p)
		if err != nil {
			return nil, fmt.Errorf("the keys of slot %q: %w", p.Head.Header.Slot, err)
		}
		parts = append(parts, part)
	}
	return parts, nil
}

// rewrapPackage readdresses a package from the backup key to this node. Its keys stay wrapped as they are, unless their domain was replaced.
func (rs *Restores) rewrapPackage(ctx context.Context, opening *hsm.Opening, b backupKeys, p *syncpkg.Package) (part, error) {
	h := p.Head.Header
	me := rs.h.Name()
	next := syncpkg.Header{ID: syncpkg.NewID(), Cluster: rs.h.State().Cluster.ID, Source: me, Slot: h.Slot}
	if underWrappingKey(p) {
		return part{header: next, bundles: []rewrap.Bundle{{Keys: p.Content.Keys}}, level: b.levels[h.Slot]}, nil
	}

	transport, err := rs.transportKey(ctx, h.Slot)
	if err != nil {
		return part{}, err
	}

	to := rewrap.Address{Header: next, Receiver: me, Transport: transport.Public}
	content := p.Content
	if content.Keys, err = rs.convertKeys(ctx, opening, b, h.Slot, content.Keys); err != nil {
		return part{}, err
	}
	bundles, err := rewrap.PackageKeys(ctx, opening, addressOf(p, b.lock), to, rewrap.Split(content, backups.Receiver)...)
	return part{header: next, bundles: bundles, level: b.levels[h.Slot]}, explainNoRelay(err)
}

// checkRewrap returns an error if keys cannot be rewrapped from the backup key to the token of a slot.
func (rs *Restores) checkRewrap(ctx context.Context, b backupKeys, slot string) error {
	if k, needed := b.under[slot]; needed {
		return rs.checkWrappingKey(ctx, slot, k)
	}
	transport, err := rs.transportKey(ctx, slot)
	if err != nil {
		return err
	}
	return explainNoRelay(rewrap.CheckRelay(ctx, rs.deps.Admin, transport.Public))
}

// explainNoRelay adds advice to rewrap.ErrNoRelay.
func explainNoRelay(err error) error {
	if errors.Is(err, rewrap.ErrNoRelay) {
		return acts.Refuse("%w. Allow that mechanism on the admin token, or use another node", err)
	}
	return err
}

// addressOf returns the address for which the keys in a package of a backup are wrapped.
func addressOf(p *syncpkg.Package, lock hsm.Lock) rewrap.Address {
	return rewrap.Address{Header: p.Head.Header, Receiver: backups.Receiver, Transport: lock.Public}
}

// transportKey returns the transport key by which the token of a slot takes keys from backups.
func (rs *Restores) transportKey(ctx context.Context, slot string) (rewrap.TransportKey, error) {
	token, err := rs.deps.Slots.Token(slot)
	if err != nil {
		return rewrap.TransportKey{}, err
	}
	me := rs.h.Name()
	return rewrap.EnsureTransportKey(ctx, token, me, coverage.Schemes(rs.h.State().Slots[slot].Seats[me].Opens), hsm.Scheme)
}
