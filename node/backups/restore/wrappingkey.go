// This file restores and tests keys that are wrapped under a key which the HSM's owner has loaded. They go from a backup to the token
// as they are, so no other token can stand in for the slot's in a drill.

package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/syncpkg"
)

func underWrappingKey(p *syncpkg.Package) bool { return p.Content.Scheme == syncpkg.SchemeOwner }

// wrappingKeysIn returns the wrapping keys that the keys of a backup need, by slot.
func wrappingKeysIn(file *backup.File, code *backup.Code, packages []*syncpkg.Package) (map[string]model.WrappingKey, error) {
	if !slices.ContainsFunc(packages, underWrappingKey) {
		return nil, nil
	}

	then, err := readState(file, code)
	if err != nil {
		return nil, err
	}

	keys := map[string]model.WrappingKey{}
	for _, p := range packages {
		slot := p.Head.Header.Slot
		if underWrappingKey(p) {
			if keys[slot] = then.Slots[slot].WrappingKey(); keys[slot].Name != p.Content.WrappingKey() {
				return nil, fmt.Errorf("the backup has keys of slot %q under a wrapping key that it does not describe", slot)
			}
		}
	}

	return keys, nil
}

// checkWrappingKey refuses a token that does not open the test key in a backup.
func (rs *Restores) checkWrappingKey(ctx context.Context, slot string, k model.WrappingKey) error {
	token, err := rs.deps.Slots.Token(slot)
	if err == nil {
		_, err = token.TestWrappingKey(ctx, coverage.TestKey(k))
	}
	named := func(known model.WrappingKey) bool { return known.Name == k.Name }
	// The slot must name the wrapping key, so that its holders are listed with the keys.
	if err == nil && !slices.ContainsFunc(rs.h.State().Slots[slot].WrappingKeys, named) {
		err = errors.New(`choose it for the slot first ("keyferry slots wrapping-key")`)
	}
	if err != nil {
		return acts.Refuse("these keys need %s: %w", coverage.DeviceWith(k), err)
	}
	return nil
}

const noSecondCopy = "the device has them already, and has no place for a second copy: run the drill on a device without them"

// slotUnder is drillRun.slot for keys under a wrapping key.
func (r *drillRun) slotUnder(ctx context.Context, p *syncpkg.Package, admin *hsm.Token) error {
	slot := p.Head.Header.Slot
	k := r.backup.under[slot]
	token, err := r.rs.deps.Slots.Token(slot)
	if err == nil {
		err = r.rs.checkWrappingKey(ctx, slot, k)
	}
	if err != nil {
		return err
	}

	named := syncpkg.DrillToken{Slot: slot, WrappingKey: k.Name}
	failed, err := r.test(ctx, trial{run: r, pkg: p, admin: admin, token: token, inSlot: true}, p.Content.Keys, named)
	for _, f := range failed {
		if errors.Is(f.err, hsm.Occupied) || errors.Is(f.err, hsm.NoCapability) { // the backup may be good
			return r.cannotTest(f)
		}
		r.fail(slot, f)
	}
	return err
}

// attemptUnder is trial.attempt for keys under a wrapping key.
func (t *trial) attemptUnder(ctx context.Context, keys []syncpkg.Key) {
	imp, err := t.token.ImportUnder(ctx, t.pkg.Content.WrappingKey())
	if err != nil {
		t.fail(err, keys...)
		return
	}
	defer imp.Close()
	t.prove(ctx, imp, keys, keys, t.verified)
}

// onlyAccepted records that a key is not fully proved. The device has accepted the wrapped key, but has no place for a second copy, so
// the original key has made the signature.
func (t *trial) onlyAccepted(k syncpkg.Key) {
	named := t.named
	named.Unproved = noSecondCopy
	named.Keys = []string{k.Fingerprint()}
	t.run.list.OpenedBy(named)
}
