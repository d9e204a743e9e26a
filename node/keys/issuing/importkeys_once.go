package issuing

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/keys/keyforms"
)

// In a key domain, an import key must not outlast the key that it has brought: with the file, it would yield that key to anybody who has the
// token's code. No HSM stores the one and destroys the other in one step. So the node records the import before it begins, and whoever
// finds the record looks on the token whether the key has arrived.

// A singleUse is the record of an import that uses up its import key. A slot has at most one.
type singleUse struct {
	ImportKey   []byte // its ID
	Fingerprint string // of the key in the file
}

func singleUseRecord(slot string) string { return "import/" + slot }

// storeOnce stores a key, and destroys its import key. It returns a warning if only the latter fails. The caller holds i.mu.
func (i *Issuing) storeOnce(ctx context.Context, token *hsm.Token, w *wrappedImport) (warning string, err error) {
	if err := i.finishSingleUse(ctx, w.slot, token); err != nil {
		return "", err
	}

	use := singleUse{ImportKey: w.importKey.ID, Fingerprint: keyforms.Fingerprint(w.key)}
	if err := i.h.Store.Put(store.Domains, singleUseRecord(w.slot), use); err != nil {
		return "", fmt.Errorf("recording the use of the import key: %w", err)
	}

	if err := w.store(ctx, token); err != nil { // the HSM may have stored it all the same, so the record stays
		return "", err
	}
	i.h.Fault("wrapped import: stored")

	if err := i.useUp(ctx, w.slot, token, use); err != nil {
		return fmt.Sprintf("The import key may not be destroyed yet (%v). The node tries again. Until then, keep the wrapped file to yourself.", err), nil
	}
	return "", nil
}

// finishInterruptedImport is finishSingleUse for a caller that does not hold i.mu. It waits for an import that is still running.
func (i *Issuing) finishInterruptedImport(ctx context.Context, slot string, token *hsm.Token) error {
	if _, err := store.Get[singleUse](i.h.Store, store.Domains, singleUseRecord(slot)); errors.Is(err, store.ErrAbsent) {
		return nil
	}

	i.mu.Lock()
	defer i.mu.Unlock()
	return i.finishSingleUse(ctx, slot, token)
}

// finishSingleUse destroys the import key of a recorded import if the key has arrived. Otherwise the import can be repeated.
func (i *Issuing) finishSingleUse(ctx context.Context, slot string, token *hsm.Token) error {
	use, err := store.Get[singleUse](i.h.Store, store.Domains, singleUseRecord(slot))
	if errors.Is(err, store.ErrAbsent) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("reading the record of an interrupted import: %w", err)
	}

	o, err := token.Objects(ctx, 0, true)
	if err != nil {
		return fmt.Errorf("looking for the key of an interrupted import: %w", err)
	}
	if slices.ContainsFunc(o.Keys, func(k hsm.Key) bool { return keyforms.Fingerprint(k) == use.Fingerprint }) {
		return i.useUp(ctx, slot, token, use)
	}
	return i.h.Store.Drop(store.Domains, singleUseRecord(slot))
}

// useUp destroys the import key of an import, and then drops its record.
func (i *Issuing) useUp(ctx context.Context, slot string, token *hsm.Token, use singleUse) error {
	if err := destroyImportKeys(ctx, token, func(id []byte) bool { return bytes.Equal(id, use.ImportKey) }); err != nil {
		return err
	}
	return i.h.Store.Drop(store.Domains, singleUseRecord(slot))
}

// destroyUsed finishes the interrupted imports of the active slots that have import keys.
func (i *Issuing) destroyUsed(ctx context.Context) (failed error) {
	for _, slot := range i.slotsWithImportKeys(func(time.Time) bool { return true }) {
		token, err := i.slots.Token(slot)
		if err != nil {
			continue // until the slot is activated
		}
		if err := i.finishInterruptedImport(ctx, slot, token); err != nil {
			failed = errors.Join(failed, fmt.Errorf("slot %s: %w", slot, err))
		}
	}
	return failed
}
