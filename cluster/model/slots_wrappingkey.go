package model

import (
	"fmt"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
)

// Some devices export keys only under a wrapping key that their owner has put on each of them. The shares of a wrapping key open
// everything that was ever wrapped under it, so a slot also remembers the wrapping keys that it no longer uses.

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

// WrappingGrants returns who holds the shares of the slot's current and earlier wrapping keys.
func (s Slot) WrappingGrants() (grants []access.Grant) {
	for _, k := range s.WrappingKeys {
		grants = append(grants, access.Grant{Way: access.WrappingKey, Name: k.Name, Members: []string{k.Holders}, Removed: k.Ended,
			Terms: fmt.Sprint(k.ID, k.Ended, k.Holders)}) // choosing an earlier one again gives it newer keys
	}
	return grants
}
