package issuing

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/text"
)

// The lengths of a default ID. It must also fit the HSMs that get a copy later.
const (
	minDefaultID = 3  // a YubiHSM takes a shorter one as the number of an object
	maxDefaultID = 20 // as a SHA-1 hash, which many programs use as the ID
)

// defaultID returns the ID for a new key pair, which EJBCA's P11NG shows as its alias. That is its label if possible, and otherwise
// the start of the label with a random suffix.
func (i *Issuing) defaultID(ctx context.Context, token *hsm.Token, slot, label string) ([]byte, error) {
	if identity.IsOwn([]byte(label)) {
		label = "_" + label
	}

	for id := []byte(label); ; {
		if len(id) >= minDefaultID && len(id) <= maxDefaultID && !isUsed(i.h.State(), slot, id) {
			if taken, err := token.HasID(ctx, id); err != nil {
				return nil, fmt.Errorf("listing the keys to choose an ID: %w", err)
			} else if !taken {
				return id, nil
			}
		}
		suffix := "-" + strings.ToLower(rand.Text()[:5])
		id = []byte(text.Clip(label, maxDefaultID-len(suffix), "") + suffix)
	}
}

// HadID reports whether a key of a slot has an ID in hexadecimal, or had it before it was removed, was destroyed or vanished. The key with
// the fingerprint except does not count.
func HadID(s *state.State, slot, id, except string) bool {
	has := func(h *model.Held) bool { return h.ID == id && (except == "" || h.Fingerprint != except) }
	for _, inv := range s.Keys[slot] {
		for h := range inv.List().Values() {
			if has(&h) {
				return true
			}
		}
		for _, gone := range inv.Gone {
			if has(&gone.Key) {
				return true
			}
		}
	}

	for _, d := range s.Destroyed {
		if d.Slot == slot && has(&d.Key) {
			return true
		}
	}

	for _, v := range s.Vanished {
		if v.Slot == slot && has(&v.Key) {
			return true
		}
	}
	return false
}

// isUsed reports whether a new key should not get an ID. A key that is gone can be restored only while its ID is free, and a name in a
// client's list would give it the new key. Programs would pair it with a certificate that has the ID on any node.
func isUsed(s *state.State, slot string, id []byte) bool {
	name := hex.EncodeToString(id)
	used := HadID(s, slot, name, "")
	for _, inv := range s.Keys[slot] {
		for h := range inv.List().Values() {
			used = used || h.Label == name
		}
		for _, c := range inv.Keyless.Held {
			used = used || c.ObjectID == name
		}
	}

	for _, k := range s.Slots[slot].Removed.Keys { // these records have only the label
		used = used || k.Label == string(id)
	}

	if restored := s.Backup.After; restored != nil {
		for _, k := range restored.Slots[slot].Keys {
			used = used || k.Label == string(id)
		}
	}

	for _, c := range s.Clients {
		used = used || (c.Slot == slot && slices.Contains(c.Keys, name))
	}
	return used
}
