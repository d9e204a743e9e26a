package issuing

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/sys/text"
)

// The lengths of a default ID. It must also fit the HSMs that get a copy later.
const (
	minDefaultID = 3  // a YubiHSM takes a shorter one as the number of an object
	maxDefaultID = 20 // as a SHA-1 hash, which many programs use as the ID
)

// defaultID returns the ID for a new key pair, which EJBCA's P11NG shows as its alias. That is its label if possible, and otherwise
// the start of the label with a random suffix.
func (i *Issuing) defaultID(ctx context.Context, token *hsm.Token, slot, label string) ([]byte, error) {
	used := usedNames(i.h.State(), slot)
	if identity.IsOwn([]byte(label)) {
		label = "_" + label
	}
	for id := []byte(label); ; {
		if len(id) >= minDefaultID && len(id) <= maxDefaultID && !used[hex.EncodeToString(id)] {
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

// KnownKeys returns each copy of the keys of a slot, and the keys that were removed, destroyed or have vanished.
func KnownKeys(s *cluster.State, slot string) (keys []cluster.Held) {
	for _, inv := range s.Keys[slot] {
		keys = slices.AppendSeq(keys, maps.Values(inv.Keys))
		for _, gone := range inv.Gone {
			keys = append(keys, gone.Key)
		}
	}
	for _, d := range s.Destroyed {
		if d.Slot == slot {
			keys = append(keys, d.Key)
		}
	}
	for _, v := range s.Vanished {
		if v.Slot == slot {
			keys = append(keys, v.Key)
		}
	}
	return keys
}

// usedNames returns the names that an ID in hexadecimal should not repeat. A key that is gone can be restored only while its ID is
// free, and a name in a client's list would give it the new key.
func usedNames(s *cluster.State, slot string) map[string]bool {
	used := map[string]bool{}
	for _, inv := range s.Keys[slot] {
		for _, h := range inv.Keys {
			used[h.Label] = true
		}
	}
	for _, h := range KnownKeys(s, slot) {
		used[h.ID] = true
	}
	for _, k := range s.Slots[slot].Former.Keys { // these records have only the label
		used[hex.EncodeToString([]byte(k.Label))] = true
	}
	if restored := s.Backup.After; restored != nil {
		for _, k := range restored.Slots[slot].Keys {
			used[hex.EncodeToString([]byte(k.Label))] = true
		}
	}
	for _, c := range s.SigningClients {
		for _, name := range c.Keys {
			used[name] = used[name] || c.Slot == slot
		}
	}
	return used
}
