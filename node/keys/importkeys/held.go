package importkeys

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
)

// A Held is a token whose import keys only its holder creates, uses, reports or destroys. So no report is older than a change by this node.
type Held struct {
	Token *hsm.Token

	k    *Keeper
	slot string
	lock chan struct{}
}

// Hold waits for the token of an open slot. The caller must release it.
func (k *Keeper) Hold(ctx context.Context, slot string) (*Held, error) {
	if _, err := k.slots.Token(slot); err != nil {
		return nil, err
	}

	held := &Held{k: k, slot: slot, lock: k.lockOf(slot)}
	select {
	case held.lock <- struct{}{}:
	case <-ctx.Done():
		return nil, fmt.Errorf("waiting for another use of the import keys: %w", ctx.Err())
	}

	var err error
	if held.Token, err = k.slots.Token(slot); err != nil { // again, because the slot may have closed meanwhile
		held.Release()
		return nil, err
	}
	return held, nil
}

func (k *Keeper) lockOf(slot string) chan struct{} {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.locks[slot] == nil {
		k.locks[slot] = make(chan struct{}, 1)
	}
	return k.locks[slot]
}

// Release ends the hold.
func (h *Held) Release() { <-h.lock }

// Valid returns the import keys that have neither expired nor ended. The one that lasts longest is first.
func (h *Held) Valid(ctx context.Context) ([]hsm.Key, error) { return h.k.valid(ctx, h.slot, h.Token) }

// Opened records that an import key has opened the file of a key. Call it before the key is stored. file is the digest for a
// model.WrappedFile, or empty.
func (h *Held) Opened(ctx context.Context, importKey hsm.Key, fingerprint, file string) error {
	return h.record(ctx, importKey, fingerprint, file)
}

// EndsWith reports whether a key is in a key domain once this slot has it, so that an import key which opens it ends.
func (h *Held) EndsWith(fingerprint string) bool {
	s := h.k.h.State()
	return s.Slots[h.slot].Domain.ID != "" || s.InDomain(fingerprint)
}

// End destroys an import key whose key has arrived in a domain. Keeper.Run would do the same, but later, and only with a quorum.
func (h *Held) End(ctx context.Context, importKey hsm.Key) error {
	return h.destroy(ctx, func(id []byte) bool { return bytes.Equal(id, importKey.ID) })
}

// record sends a RecordImportKey. During an upgrade it cannot, and the import key counts as opening any key afterwards.
func (h *Held) record(ctx context.Context, importKey hsm.Key, opens, file string) error {
	cmd := &commands.RecordImportKey{Slot: h.slot, Key: listedAs(importKey), Opens: opens, File: file}
	if h.k.h.State().CheckSupported(cmd) != nil {
		return nil
	}
	if err := h.k.h.Apply(ctx, cmd, h.k.h.Self()); err != nil && !errors.Is(err, model.Behind) {
		return fmt.Errorf("recording the import key: %w", err)
	}
	return nil
}

// destroy destroys the chosen import keys, and reports what is left.
func (h *Held) destroy(ctx context.Context, chosen func(id []byte) bool) error {
	defer h.tryReport(ctx)
	return destroy(ctx, h.Token, chosen)
}

// tryReport is report after a change that must not fail because of it. Keeper.Run tries again.
func (h *Held) tryReport(ctx context.Context) {
	if err := h.report(ctx); err != nil {
		h.k.h.Log.Warn("the import keys of a slot were not reported", "slot", h.slot, "error", err)
	}
}

// report lists the import keys, and tells the cluster if its records differ.
func (h *Held) report(ctx context.Context) error {
	o, err := h.Token.Objects(ctx, 0, false)
	if err != nil {
		return fmt.Errorf("listing the import keys: %w", err)
	}
	h.k.Saw(h.slot, o)

	cmd := &commands.ReportImportKeys{Slot: h.slot, Serial: h.Token.Serial, Keys: listingOf(o)}
	if !isNews(h.k.h.State(), h.k.h.Name(), cmd) {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if err := h.k.h.Apply(ctx, cmd, h.k.h.Self()); err != nil {
		return fmt.Errorf("reporting the import keys: %w", err)
	}
	return nil
}
