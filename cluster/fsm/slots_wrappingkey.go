package fsm

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
)

// Some devices export keys only under a wrapping key that their owner has put on each of them. The shares of a wrapping key open
// everything that was ever wrapped under it, so a slot also remembers the wrapping keys that it no longer uses.

const (
	slotWrappingKey = "slot.wrapping-key"
	maxWrappingKeys = 16
	maxTestKey      = 4 << 10
)

// A WrappingKey is a key of the owner under which the tokens of a slot exchange and back up keys. Keyferry never has its value.
type WrappingKey struct {
	ID      string    `json:"id"`      // tells it from another key with its name
	Name    string    `json:"name"`    // the family of devices, and the key's number or check value
	Holders string    `json:"holders"` // who has its shares, as an officer has stated
	Public  []byte    `json:"public"`  // of the test key with which tokens prove that they have it
	Blob    []byte    `json:"blob"`    // the wrapped test key
	Set     time.Time `json:"set"`
	By      string    `json:"by"`
	Ended   bool      `json:"ended,omitempty"` // the slot no longer uses it
}

// WrappingKey returns the wrapping key that the slot uses; zero if there is none.
func (s Slot) WrappingKey() WrappingKey {
	if n := len(s.WrappingKeys); n > 0 && !s.WrappingKeys[n-1].Ended {
		return s.WrappingKeys[n-1]
	}
	return WrappingKey{}
}

// HasWrappingKey reports whether a node's token has proved that it has the slot's wrapping key.
func (s Slot) HasWrappingKey(node string) bool {
	id := s.WrappingKey().ID
	return id != "" && s.Seats[node].WrappingKey == id && s.Domain.ID == ""
}

// Unwraps reports whether the slot can still use a backup that needs the wrapping key with an ID. An empty ID stands for a backup that
// needs none.
func (s Slot) Unwraps(id string) bool {
	return id == "" || (id == s.WrappingKey().ID && s.Domain.ID == "")
}

// wrappingGrants returns who holds the shares of the slot's current and earlier wrapping keys.
func (s Slot) wrappingGrants() (grants []access.Grant) {
	for _, k := range s.WrappingKeys {
		grants = append(grants, access.Grant{Way: access.WrappingKey, Name: k.Name, Members: []string{k.Holders}, Removed: k.Ended,
			Terms: fmt.Sprint(k.ID, k.Ended, k.Holders)}) // choosing an earlier one again gives it newer keys
	}
	return grants
}

// ofBackup returns the availability of a key in a backup. If the backup needs a wrapping key that no usable token has, the key depends on
// shares that Keyferry has never seen.
func (c Copies) ofBackup(f StoredBackup) availability {
	proves := func(node string) bool { return c.tokens[node] == usable && c.s.Slots[c.slot].HasWrappingKey(node) }
	if f.Under == "" || slices.ContainsFunc(sorted(c.tokens), proves) {
		return restorable
	}
	return lockedOut
}

// SetWrappingKey chooses the wrapping key of a slot or, without a name, ends its use.
type SetWrappingKey struct {
	Slot    string `json:"slot"`
	Name    string `json:"name,omitempty"`
	Holders string `json:"holders,omitempty"`
	Public  []byte `json:"public,omitempty"`
	Blob    []byte `json:"blob,omitempty"`
}

func (c *SetWrappingKey) Kind() string { return slotWrappingKey }

func (c *SetWrappingKey) rules() rules {
	return personal(ofSlot(c.Slot), effects{is: []string{slotSync}, renews: "slot/" + c.Slot})
}

func (c *SetWrappingKey) describe() (string, string) {
	if c.Name == "" {
		return "slot/" + c.Slot, "none"
	}
	return "slot/" + c.Slot, c.Name + ", with shares held by " + c.Holders
}

func (c *SetWrappingKey) validate() error {
	if c.Name == "" && len(c.Holders)+len(c.Public)+len(c.Blob) == 0 {
		return checkLabel(c.Slot)
	}
	return check(checkLabel(c.Slot), checkLine("name of the wrapping key", c.Name, 64), checkLine("holders of the shares", c.Holders, 200),
		checkRange("size of the test key", len(c.Blob), 16, maxTestKey), checkRange("size of its public key", len(c.Public), 16, maxTestKey))
}

func (c *SetWrappingKey) apply(s *State, m Meta) error {
	slot, err := s.slot(c.Slot)
	if err != nil {
		return err
	}

	id := fmt.Sprintf("%.16x", sha256.Sum256(slices.Concat([]byte(c.Name), c.Public, c.Blob)))
	var keys []WrappingKey
	for _, k := range slot.WrappingKeys {
		k.Ended = true
		if k.ID != id {
			keys = append(keys, k)
		}
	}

	switch {
	case c.Name == "":
	case slot.Domain.ID != "":
		return refuse("wrapping-key-in-domain", c.Slot)
	case len(keys) >= maxWrappingKeys:
		return refuse("wrapping-keys-full", c.Slot, len(keys))
	default:
		keys = append(keys, WrappingKey{ID: id, Name: c.Name, Holders: c.Holders, Public: c.Public, Blob: c.Blob, Set: m.Time, By: m.Actor.String()})
	}

	slot.WrappingKeys = keys
	s.Slots = with(s.Slots, c.Slot, slot)
	return nil
}
