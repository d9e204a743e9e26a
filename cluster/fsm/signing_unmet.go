package fsm

import (
	"maps"
	"slices"
	"strings"
	"time"
)

// A PKCS#11 client can ask for attributes that its new key does not get, such as CKA_EXTRACTABLE=false. This file records those
// attributes. See seal_promises.go for what follows from that one.

const (
	// MaxUnmet bounds the attributes of an Unmet.
	MaxUnmet = 32

	// NotExtractable is the one attribute that a key can still get later, by being sealed.
	NotExtractable = "CKA_EXTRACTABLE=false"

	// keptUnmet is the size of State.Unmet above which a new record drops those of the keys that its slot no longer knows.
	keptUnmet = 10_000
)

// Unmet records the attributes that a client has asked for, and that its new key did not get. It outlives the key, which may be
// restored.
type Unmet struct {
	Slot       string   `json:"slot"`
	Key        string   `json:"key"`                // fingerprint
	Client     string   `json:"client"`             // the client that has created the key
	Attributes []string `json:"attributes"`         // such as "CKA_EXTRACTABLE=false"
	Sealable   bool     `json:"sealable,omitempty"` // the key can still be made non-extractable

	// The client has asked for a non-extractable key, so Keyferry lets no person or program take it from a token. That request is met unless
	// Attributes has it.
	Promised bool `json:"promised,omitempty" since:"8"`

	// Who has imported the file of a key that was non-extractable on its tokens. The key is then treated as if a client had asked for that.
	ImportedBy string `json:"imported_by,omitempty" since:"8"`
}

// UnmetOf returns the requested attributes that a key still lacks. NotExtractable is left out while a promise holds without sealing, and
// once no copy of the key is extractable. The result is zero if that leaves nothing to say.
func (s *State) UnmetOf(slot, fp string) Unmet {
	u := s.Unmet[destructionName(slot, fp)]
	if !slices.Contains(u.Attributes, NotExtractable) {
		return u
	}

	switch {
	case !s.hasExtractableCopy(slot, fp):
		u.Sealable = false
		u.Promised = false
	case !u.Promised || s.exposed(slot, Held{Fingerprint: fp}):
		return u
	}

	u.Attributes = slices.DeleteFunc(slices.Clone(u.Attributes), func(a string) bool { return a == NotExtractable })
	if len(u.Attributes) == 0 && !u.Promised {
		return Unmet{}
	}
	return u
}

// MetWithoutSealing reports whether a result of UnmetOf is for an extractable key that no person or program can take.
func (u Unmet) MetWithoutSealing() bool {
	return u.Promised && !slices.Contains(u.Attributes, NotExtractable)
}

func (s *State) hasExtractableCopy(slot, fp string) bool {
	for _, inv := range s.Keys[slot] {
		if inv.List().Get(fp).Extractable {
			return true
		}
	}
	return false
}

// neverSeal notes that a key cannot be sealed any more.
func (s *State) neverSeal(slot, fp string) {
	if u := s.Unmet[destructionName(slot, fp)]; u.Sealable {
		u.Sealable = false
		s.Unmet = with(s.Unmet, destructionName(slot, fp), u)
	}
}

// ReportUnmet records an Unmet, within the act in which a client creates the key.
type ReportUnmet struct {
	Act        string   `json:"act"` // its ID
	Slot       string   `json:"slot"`
	Key        string   `json:"key"` // fingerprint
	Attributes []string `json:"attributes"`
	NoSeal     bool     `json:"no_seal,omitempty"` // the HSM cannot seal keys
}

func (c *ReportUnmet) Kind() string { return "key.unmet" }
func (c *ReportUnmet) rules() rules { return report(naming(c.Slot, c.Key)) }

func (c *ReportUnmet) describe() (string, string) {
	return "slot/" + c.Slot, clipTo("key "+c.Key+" lacks "+strings.Join(c.Attributes, ", "), maxText-10)
}

func (c *ReportUnmet) validate() error {
	for _, a := range c.Attributes {
		if err := checkLine("attribute", a, 64); err != nil {
			return err
		}
	}
	return check(checkToken("act id", c.Act), checkLabel(c.Slot), checkToken("key fingerprint", c.Key),
		checkRange("number of attributes", len(c.Attributes), 1, MaxUnmet))
}

func (c *ReportUnmet) apply(s *State, m Meta) error {
	act, err := s.runningAct(c.Act, c.Slot, m, keyCreate)
	if err != nil {
		return err
	}
	if act.Actor.Kind != ByClient || !s.heldOnlySince(c.Slot, c.Key, act.Started) { // otherwise any key could be sealed
		return refuse("no-action", c.Act)
	}

	asked := slices.Contains(c.Attributes, NotExtractable)
	u := Unmet{Slot: c.Slot, Key: c.Key, Client: act.Actor.Name, Attributes: c.Attributes}
	u.Promised = asked && s.Protocol() >= ProtocolPromises
	u.Sealable = u.Promised || (asked && !c.NoSeal) // an order knows which tokens cannot seal

	s.Unmet = with(s.Unmet, destructionName(c.Slot, c.Key), u)
	if len(s.Unmet) > keptUnmet {
		maps.DeleteFunc(s.Unmet, func(_ string, u Unmet) bool { return u.Slot == c.Slot && !s.needsUnmet(u) })
	}
	return nil
}

// needsUnmet reports whether a record must stay when there are too many. A promise stays while its key could be restored.
func (s *State) needsUnmet(u Unmet) bool {
	if u.Promised {
		return s.remembersKey(u.Slot, u.Key)
	}
	return s.knowsKey(u.Slot, u.Key)
}

// heldOnlySince reports whether some node has a key, and none has had it before a time.
func (s *State) heldOnlySince(slot, fp string, since time.Time) bool {
	holders := s.holdersOf(slot, fp)
	return len(holders) > 0 && !slices.ContainsFunc(holders, func(node string) bool { return s.Keys[slot][node].List().Get(fp).Since.Before(since) })
}
