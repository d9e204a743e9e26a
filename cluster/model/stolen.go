package model

import "time"

// Stolen is what the cluster remembers of a compromised node: who it was, so that it is never admitted again, and which keys it held,
// until people have dealt with each of them.
type Stolen struct {
	Node      string               `json:"node"`
	Time      time.Time            `json:"time"`      // when it was declared stolen
	By        string               `json:"by"`        // who did
	Barred    []string             `json:"barred"`    // KeyHash of each identity key that it had
	Serials   []string             `json:"serials"`   // of its tokens, the admin token first
	Protector string               `json:"protector"` // what protected its stored codes
	Keys      map[string]StolenKey `json:"keys"`      // by StolenKey.Name
	Held      int                  `json:"held"`      // how many keys it held: more than Keys lists, if they were too many
}

// StolenKey is one key in the hands of a stolen node.
type StolenKey struct {
	Slot  string    `json:"slot"`
	Mode  string    `json:"mode"` // of the seat: who had its code
	Key   Held      `json:"key"`
	Dealt time.Time `json:"dealt,omitzero"` // when somebody said that it is dealt with; zero: not yet
	By    string    `json:"by,omitempty"`   // who did

	Escrow bool `json:"escrow,omitempty"` // the node had the master escrow key that opens it, and not the key itself
	Former bool `json:"former,omitempty"` // it may be on a token of the node that had left the slot
}

// Name is the place of the key in Stolen.Keys: one key can be in two slots.
func (k StolenKey) Name() string { return k.Key.Fingerprint + " " + k.Slot }

// Open is how many keys nobody has dealt with.
func (r Stolen) Open() int {
	open := 0
	for _, k := range r.Keys {
		if k.Dealt.IsZero() {
			open++
		}
	}
	return open
}
