package issuing

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/importkeys"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/keys/keywrap"
)

// A file whose key the slot already has is not imported. Its import key opens that key all the same, so the cluster must learn of it.

// CheckWrapped opens a file as UploadWrapped does, and records that its import key opens the key in it. It stores no key.
func (i *Issuing) CheckWrapped(ctx context.Context, caller callers.Caller, slot string, wrapped keywrap.WrappedKey) (keywrap.Checked, error) {
	if err := state.Authorize(i.h.State(), caller.Actor, i.h.Name(), model.MayManageKeys, slot); err != nil {
		return keywrap.Checked{}, err
	}

	w, err := i.readWrapped(slot, &NewKey{Label: "checked"}, wrapped) // only the session object of the proof gets this label
	if err != nil {
		return keywrap.Checked{}, err
	}

	held, err := i.ImportKeys.Hold(ctx, slot)
	if err != nil && !i.hasImportKeys(slot) {
		return keywrap.Checked{Problem: err.Error()}, nil
	}
	if err != nil {
		return keywrap.Checked{}, err
	}
	defer held.Release()

	err = w.prove(ctx, held)
	if acts.IsRefusal(err) {
		return keywrap.Checked{Problem: err.Error()}, nil
	}
	if err != nil {
		return keywrap.Checked{}, err
	}

	ended, err := i.notePresent(ctx, held, &w)
	return keywrap.Checked{Fingerprint: keyforms.Fingerprint(w.key), ImportKeyEnded: ended}, err
}

// hasImportKeys reports whether the cluster knows of an import key on this node's token.
func (i *Issuing) hasImportKeys(slot string) bool {
	for _, k := range i.h.State().ImportKeys {
		for _, t := range k.Tokens {
			if k.Slot == slot && t.Node == i.h.Name() {
				return true
			}
		}
	}
	return false
}

// notePresent records that the import key of w opens its key, and destroys the import key if that key is in a domain.
func (i *Issuing) notePresent(ctx context.Context, held *importkeys.Held, w *wrappedImport) (ended bool, err error) {
	ctx = context.WithoutCancel(ctx)
	fingerprint := keyforms.Fingerprint(w.key)
	if err := held.Opened(ctx, w.importKey, fingerprint, w.digest()); err != nil {
		return false, err
	}
	if !i.h.State().InDomain(fingerprint) {
		return false, nil
	}
	return true, held.End(ctx, w.importKey)
}

// refuseRepeated is notePresent for an import that was refused because the token has its key. It returns that refusal.
func (i *Issuing) refuseRepeated(ctx context.Context, held *importkeys.Held, w *wrappedImport, refusal error) error {
	ended, err := i.notePresent(ctx, held, w)
	if ended && err == nil {
		return fmt.Errorf("%w; the import key was destroyed, because this key is in a key domain", refusal)
	}
	return errors.Join(refusal, err)
}

// digest identifies the file of an AES key together with its check value. It is empty for a private key, which its public key identifies.
func (w *wrappedImport) digest() string {
	if w.checkValue == nil {
		return ""
	}

	file := sha256.Sum256(w.file)
	sum := sha256.Sum256(append(file[:], w.checkValue...))
	return hex.EncodeToString(sum[:])
}

// checkNotRepeated refuses a file that an HSM has opened before, if the slot has its AES key under the same label. That needs no import key,
// and the one that has opened the file is on record already.
func (w *wrappedImport) checkNotRepeated(s *state.State) error {
	digest := w.digest()
	for _, f := range s.WrappedFiles {
		if f.Slot != w.slot || f.Digest != digest {
			continue
		}

		for _, inv := range s.Keys[w.slot] {
			if h, has := inv.List().Lookup(f.Key); has && h.Label == hsm.Shown(w.key.Label) {
				return acts.Because(acts.KeyImported, acts.Refuse("this key is already in slot %q, with the label %q", w.slot, h.Label))
			}
		}
	}
	return nil
}
