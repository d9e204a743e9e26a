package issuing

import (
	"context"
	"crypto"
	"crypto/rand"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/keywrap"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// An import key is an RSA key for which another system wraps keys. It is a token object, because the other side may need days, and a
// session object ends whenever another slot is activated. It has one of Keyferry's own IDs, so nothing lists, copies or backs it up, and
// no client reaches it. The ID has its expiry, so that needs no record which a crash could lose.

const (
	importKeyPrefix = "keyferry:import/"
	importKeyBits   = 3072 // as transport keys
	maxImportKeys   = 8
	expiryPause     = 5 * time.Second
)

// expiryOf returns the expiry in the ID of an import key. ok is false for other IDs.
func expiryOf(id []byte) (expires time.Time, ok bool) {
	rest, ok := strings.CutPrefix(string(id), importKeyPrefix)
	if !ok {
		return time.Time{}, false
	}
	digits, _, _ := strings.Cut(rest, "-")
	seconds, err := strconv.ParseInt(digits, 10, 64)
	return time.Unix(seconds, 0).UTC(), err == nil
}

// firstExpiry returns when the first import key of a listing expires, or zero if there is none.
func firstExpiry(o hsm.Objects) (first time.Time) {
	for _, k := range o.Keys {
		if expires, ok := expiryOf(k.ID); ok && (first.IsZero() || expires.Before(first)) {
			first = expires
		}
	}
	return first
}

// validImportKeys returns the import keys of a token that have not expired. The one that lasts longest is first.
func (i *Issuing) validImportKeys(ctx context.Context, token *hsm.Token) ([]hsm.Key, error) {
	o, err := token.Objects(ctx, 0, false)
	if err != nil {
		return nil, fmt.Errorf("listing the import keys: %w", err)
	}

	var keys []hsm.Key
	for _, k := range o.Keys {
		expires, ok := expiryOf(k.ID)
		if ok && i.h.Now().Before(expires) && k.Type == pubkey.RSA && len(k.Public) > 0 && !k.Extractable {
			keys = append(keys, k)
		}
	}

	slices.SortFunc(keys, func(a, b hsm.Key) int { return slices.Compare(b.ID, a.ID) })
	return keys, nil
}

// importHashes returns the hashes with which an import key opens files.
func importHashes(ctx context.Context, token *hsm.Token, key hsm.Key) (hashes []crypto.Hash, err error) {
	err = token.Live(key).Use(ctx, func(token *hsm.Token, key hsm.Key) (err error) {
		hashes, err = token.ImportHashes(ctx, key)
		return err
	})
	if errors.Is(err, hsm.Unsupported) {
		return nil, acts.Refusing(err)
	}
	return hashes, err
}

func hashNames(hashes []crypto.Hash) (names []string) {
	for _, h := range hashes {
		names = append(names, keywrap.HashName(h))
	}
	return names
}

// checkHash refuses a hash that the HSM lacks. 0 stands for any.
func checkHash(slot string, hash crypto.Hash, hashes []crypto.Hash) error {
	if hash == 0 || slices.Contains(hashes, hash) {
		return nil
	}
	return acts.Refuse("the HSM of slot %q has no RSA-OAEP with %s. Have the other system wrap the key with %s, or use a node that has this slot on another HSM",
		slot, hash, keywrap.Spell(hashNames(hashes)...))
}

func (i *Issuing) describeImportKey(slot string, key hsm.Key, hashes []crypto.Hash) keywrap.ImportKey {
	expires, _ := expiryOf(key.ID)
	return keywrap.ImportKey{
		Slot:        slot,
		Node:        i.h.Name(),
		Fingerprint: keywrap.Fingerprint(key.Public),
		PublicKey:   string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: key.Public})),
		Expires:     expires,
		Hashes:      hashNames(hashes),
		SingleUse:   i.usesImportKeysOnce(slot),
	}
}

// usesImportKeysOnce reports whether a slot has a key domain. Its code alone must not yield a key, as it would with the file and the import key.
func (i *Issuing) usesImportKeysOnce(slot string) bool {
	return i.h.State().Slots[slot].Domain.ID != ""
}

// ImportKeys returns the valid import keys of this node's token.
func (i *Issuing) ImportKeys(ctx context.Context, slot string) ([]keywrap.ImportKey, error) {
	token, err := i.slots.Token(slot)
	if err != nil {
		return nil, err
	}

	list := []keywrap.ImportKey{}
	keys, err := i.validImportKeys(ctx, token)
	if err != nil || len(keys) == 0 {
		return list, err
	}

	hashes, err := importHashes(ctx, token, keys[0])
	for _, k := range keys {
		list = append(list, i.describeImportKey(slot, k, hashes))
	}
	return list, err
}

// CreateImportKey creates an import key that is valid for a period, or for keywrap.DefaultPeriod if that is 0. If a hash is named, the HSM
// must have it.
func (i *Issuing) CreateImportKey(ctx context.Context, caller callers.Caller, slot string, period time.Duration, hashName string) (keywrap.ImportKey, error) {
	hash, err := keywrap.ParseHash(hashName)
	if err != nil {
		return keywrap.ImportKey{}, invalid("%v", err)
	}
	if period == 0 {
		period = keywrap.DefaultPeriod
	}
	if period < time.Second || period > keywrap.MaxPeriod {
		return keywrap.ImportKey{}, invalid("an import key is valid for at least one second and at most 30 days")
	}

	token, err := i.slots.Token(slot)
	if err != nil {
		return keywrap.ImportKey{}, err
	}
	if p := token.Profile(); p.NoOwnKeys || p.NoDestroy != "" || p.Creation != hsm.ByTemplate {
		return keywrap.ImportKey{}, acts.Refuse("the device of slot %q cannot take wrapped keys from other systems: use its own tools", slot)
	}

	if keys, err := i.validImportKeys(ctx, token); err != nil {
		return keywrap.ImportKey{}, err
	} else if len(keys) >= maxImportKeys {
		return keywrap.ImportKey{}, acts.Refuse("slot %q already has %d import keys on %s: use one of them, or destroy them first", slot, len(keys), i.h.Name())
	}

	var created keywrap.ImportKey
	act := acts.Act{Caller: caller, Name: "key.prepare-import", Detail: fmt.Sprintf("valid for %s, on node/%s", period, i.h.Name())}
	act.OutcomeOf = func() string { return "import key with the fingerprint " + created.Fingerprint }
	err = i.do(ctx, slot, act, func(ctx context.Context) error {
		key, hashes, err := generateImportKey(ctx, token, slot, i.h.Now().Add(period), hash)
		if err == nil {
			created = i.describeImportKey(slot, key, hashes)
		}
		return err
	})
	return created, err
}

// generateImportKey creates an import key and tests it. After a failure it removes what was created.
func generateImportKey(ctx context.Context, token *hsm.Token, slot string, expires time.Time, hash crypto.Hash) (hsm.Key, []crypto.Hash, error) {
	id := fmt.Sprintf("%s%d-%s", importKeyPrefix, expires.Unix(), rand.Text()[:6])
	undo := func(why error) (hsm.Key, []crypto.Hash, error) {
		if err := destroyImportKeys(ctx, token, func(other []byte) bool { return string(other) == id }); err != nil {
			why = fmt.Errorf("%w; an unused import key may stay until it expires", why)
		}
		return hsm.Key{}, nil, why
	}

	key, err := token.Generate(ctx, hsm.KeySpec{Type: pubkey.RSA, Bits: importKeyBits, ID: []byte(id), Label: id, Usage: hsm.UseUnwrap, UniqueID: true})
	if err != nil {
		return undo(fmt.Errorf("the HSM did not create the import key: %w", err))
	}

	hashes, err := importHashes(ctx, token, key)
	if err == nil {
		err = checkHash(slot, hash, hashes)
	}
	if err != nil {
		return undo(err)
	}
	return key, hashes, nil
}

// DestroyImportKeys destroys all import keys of this node's token, so that the files which were wrapped for them no longer open.
func (i *Issuing) DestroyImportKeys(ctx context.Context, caller callers.Caller, slot string) error {
	token, err := i.slots.Token(slot)
	if err != nil {
		return err
	}

	act := acts.Act{Caller: caller, Name: "key.end-import", Detail: "on node/" + i.h.Name()}
	return i.do(ctx, slot, act, func(ctx context.Context) error {
		return destroyImportKeys(ctx, token, func([]byte) bool { return true })
	})
}

// destroyImportKeys destroys the import keys whose IDs are chosen, also those with only one half. The public halves go first: only a
// private half is listed, and so reminds the node of what a crash has left.
func destroyImportKeys(ctx context.Context, token *hsm.Token, chosen func(id []byte) bool) error {
	destroy := func(id []byte, ref hsm.Ref) error {
		if _, ok := expiryOf(id); !ok || !chosen(id) {
			return nil
		}
		if err := token.Destroy(ctx, ref); err != nil && !errors.Is(err, hsm.NoKey) { // a node with the same token may be first
			return fmt.Errorf("destroying an import key: %w", err)
		}
		return nil
	}
	destroyPublic := func() error {
		public, err := token.Public(ctx)
		if err != nil {
			return fmt.Errorf("listing the public halves of import keys: %w", err)
		}
		for _, k := range public.Keys {
			if err := destroy(k.ID, k.Ref); err != nil {
				return err
			}
		}
		return nil
	}

	publicErr := destroyPublic() // a failure must not keep the private halves

	o, err := token.Objects(ctx, 0, false)
	if err != nil {
		return fmt.Errorf("listing the import keys: %w", err)
	}
	for _, k := range o.Keys {
		if err := destroy(k.ID, k.Ref); err != nil {
			return err
		}
	}

	if publicErr != nil { // some modules destroy a public half only with the private one
		return destroyPublic()
	}
	return nil
}

// ExpireImportKeys destroys expired and used-up import keys until ctx ends. It calls an HSM only if a listing has shown such a key.
func (i *Issuing) ExpireImportKeys(ctx context.Context) {
	again := retry.Backoff{First: expiryPause, Most: 10 * time.Minute}
	for again.Wait(ctx) == nil {
		if err := errors.Join(i.destroyUsed(ctx), i.destroyExpired(ctx)); err == nil {
			again.Reset()
		} else if ctx.Err() == nil {
			i.h.Log.Warn("expired or used import keys were not destroyed", "error", err)
		}
	}
}

func (i *Issuing) destroyExpired(ctx context.Context) (failed error) {
	now := i.h.Now()
	expired := func(id []byte) bool {
		expires, _ := expiryOf(id)
		return !now.Before(expires)
	}

	for _, slot := range i.slotsWithImportKeys(func(expires time.Time) bool { return !now.Before(expires) }) {
		token, err := i.slots.Token(slot)
		if err != nil {
			continue // until the slot is activated
		}

		if err = destroyImportKeys(ctx, token, expired); err == nil {
			err = i.slots.Look(ctx, slot) // for the next expiry
		}
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("slot %s: %w", slot, err))
		}
	}
	return failed
}

// slotsWithImportKeys returns the slots whose last listing had import keys, chosen by the first expiry.
func (i *Issuing) slotsWithImportKeys(chosen func(expires time.Time) bool) (slots []string) {
	i.cacheMu.Lock()
	defer i.cacheMu.Unlock()
	for slot, seen := range i.bySlot {
		if !seen.importExpiry.IsZero() && chosen(seen.importExpiry) {
			slots = append(slots, slot)
		}
	}
	return slots
}
