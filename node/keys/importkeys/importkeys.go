// Package importkeys creates, reports and destroys the RSA keys for which other systems wrap keys. See DESIGN.md.
package importkeys

import (
	"context"
	"crypto"
	"crypto/rand"
	"encoding/pem"
	"fmt"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/keywrap"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// Bits is the size of an import key, which is that of transport keys.
const Bits = 3072

// maxValid limits the valid import keys of a token, because an import tries each.
const maxValid = 8

// A Keeper has the import keys of this node's tokens.
type Keeper struct {
	h     *acts.Host
	slots Slots
	wake  chan struct{}

	mu    sync.Mutex
	seen  map[string][]model.ListedImportKey // by slot: the last listing of its token
	locks map[string]chan struct{}           // by slot: full while somebody holds its token
}

// Slots gives access to the slots of the node.
type Slots interface {
	Token(slot string) (*hsm.Token, error) // fails if the slot is not open
}

// New returns the Keeper of a node. Its import keys end only while Run is running.
func New(h *acts.Host, slots Slots) *Keeper {
	return &Keeper{h: h, slots: slots, wake: make(chan struct{}, 1), seen: map[string][]model.ListedImportKey{}, locks: map[string]chan struct{}{}}
}

// List returns the valid import keys of this node's token.
func (k *Keeper) List(ctx context.Context, slot string) ([]keywrap.ImportKey, error) {
	token, err := k.slots.Token(slot)
	if err != nil {
		return nil, err
	}

	list := []keywrap.ImportKey{}
	keys, err := k.valid(ctx, slot, token)
	if err != nil || len(keys) == 0 {
		return list, err
	}

	hashes, err := Hashes(ctx, token, keys[0])
	for _, key := range keys {
		list = append(list, k.describe(slot, key, hashes))
	}
	return list, err
}

func (k *Keeper) describe(slot string, key hsm.Key, hashes []crypto.Hash) keywrap.ImportKey {
	expires, _ := expiryOf(key.ID)
	return keywrap.ImportKey{
		Slot:        slot,
		Node:        k.h.Name(),
		Fingerprint: keywrap.Fingerprint(key.Public),
		PublicKey:   string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: key.Public})),
		Expires:     expires,
		Hashes:      HashNames(hashes),
		SingleUse:   k.h.State().Slots[slot].Domain.ID != "",
	}
}

// Create creates an import key that is valid for a period, or for keywrap.DefaultPeriod if that is 0. If a hash is named, the HSM must
// have it.
func (k *Keeper) Create(ctx context.Context, caller callers.Caller, slot string, period time.Duration, hashName string) (keywrap.ImportKey, error) {
	hash, err := keywrap.ParseHash(hashName)
	if err != nil {
		return keywrap.ImportKey{}, acts.Refusing(model.Errorf(model.Invalid, "%v", err))
	}
	if period == 0 {
		period = keywrap.DefaultPeriod
	}
	if period < time.Second || period > keywrap.MaxPeriod {
		return keywrap.ImportKey{}, acts.Refusing(model.Errorf(model.Invalid, "an import key is valid for at least one second and at most 30 days"))
	}

	held, err := k.Hold(ctx, slot)
	if err != nil {
		return keywrap.ImportKey{}, err
	}
	defer held.Release()

	if err := held.checkRoom(ctx); err != nil {
		return keywrap.ImportKey{}, err
	}

	var created keywrap.ImportKey
	act := acts.Act{Caller: caller, Permission: model.MayManageKeys, Name: "key.prepare-import", Object: "slot/" + slot,
		Detail: fmt.Sprintf("valid for %s, on node/%s", period, k.h.Name())}
	act.OutcomeOf = func() string { return "import key with the fingerprint " + created.Fingerprint }
	err = k.h.Acts.Do(ctx, act, func() (err error) {
		created, err = held.create(context.WithoutCancel(ctx), k.h.Now().Add(period), hash)
		return err
	})
	return created, err
}

// checkRoom refuses a further import key if the token cannot have one.
func (h *Held) checkRoom(ctx context.Context) error {
	if p := h.Token.Profile(); p.NoOwnKeys || p.NoDestroy != "" || p.Creation != hsm.ByTemplate {
		return acts.Refuse("the device of slot %q cannot take wrapped keys from other systems: use its own tools", h.slot)
	}

	keys, err := h.Valid(ctx)
	if err != nil {
		return err
	}
	if len(keys) >= maxValid {
		return acts.Refuse("slot %q already has %d import keys on %s: use one of them, or destroy them first", h.slot, len(keys), h.k.h.Name())
	}
	return nil
}

// create records an import key, creates it and tests it. After a failure it removes what was created.
func (h *Held) create(ctx context.Context, expires time.Time, hash crypto.Hash) (keywrap.ImportKey, error) {
	id := fmt.Sprintf("%s%d-%s", idPrefix, expires.Unix(), rand.Text()[:6])
	if err := h.record(ctx, hsm.Key{ID: []byte(id)}, "", ""); err != nil {
		return keywrap.ImportKey{}, err
	}
	defer h.tryReport(ctx)

	undo := func(why error) (keywrap.ImportKey, error) {
		if err := destroy(ctx, h.Token, func(other []byte) bool { return string(other) == id }); err != nil {
			why = fmt.Errorf("%w; an unused import key may stay until it expires", why)
		}
		return keywrap.ImportKey{}, why
	}

	key, err := h.Token.Generate(ctx, hsm.KeySpec{Type: pubkey.RSA, Bits: Bits, ID: []byte(id), Label: id, Usage: hsm.UseUnwrap, UniqueID: true})
	if err != nil {
		return undo(fmt.Errorf("the HSM did not create the import key: %w", err))
	}

	hashes, err := Hashes(ctx, h.Token, key)
	if err == nil {
		err = CheckHash(h.slot, hash, hashes)
	}
	if err != nil {
		return undo(err)
	}
	return h.k.describe(h.slot, key, hashes), nil
}

// DestroyAll destroys all import keys of this node's token, so that the files which were wrapped for them no longer open.
func (k *Keeper) DestroyAll(ctx context.Context, caller callers.Caller, slot string) error {
	held, err := k.Hold(ctx, slot)
	if err != nil {
		return err
	}
	defer held.Release()

	act := acts.Act{Caller: caller, Permission: model.MayManageKeys, Name: "key.end-import", Object: "slot/" + slot, Detail: "on node/" + k.h.Name()}
	return k.h.Acts.Do(ctx, act, func() error {
		return held.destroy(context.WithoutCancel(ctx), anyID)
	})
}
