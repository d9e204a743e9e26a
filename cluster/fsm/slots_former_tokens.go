package fsm

import (
	"maps"
	"slices"
	"strconv"
	"time"
)

// A token keeps its keys when it leaves a slot. So the slot remembers the token and how its keys were protected (their guards), and
// removing a token and adding it again is no way around those protections. A slot that loses its last token moves to State.Removed. See
// slots_lasting.go and keys_origins.go for what happens when the token or its keys come back.

// Former holds a slot's records of the tokens that have left it.
type Former struct {
	Tokens []FormerToken        `json:"tokens,omitempty"` // in the order in which they left
	Keys   map[string]FormerKey `json:"keys,omitempty"`   // by fingerprint: their keys that no token of the slot has
}

// IsZero reports whether nothing is remembered.
func (f Former) IsZero() bool { return len(f.Tokens) == 0 && len(f.Keys) == 0 }

// A FormerToken is a token that has left its slot.
type FormerToken struct {
	Node    string    `json:"node"`
	Module  string    `json:"module"`
	Serial  string    `json:"serial"` // empty once the token was initialized again
	Mode    string    `json:"mode"`
	Kept    bool      `json:"kept,omitempty"`    // the node had stored the code that people know
	Adopted bool      `json:"adopted,omitempty"` // a user had brought the token, and no security officer had accepted it
	Level   int       `json:"level,omitempty"`
	Waited  bool      `json:"waited,omitempty"` // it was never admitted, so its protections were never approved
	Keys    int       `json:"keys"`             // how many it had
	Listed  bool      `json:"listed,omitempty"` // its node had reported all of them
	Time    time.Time `json:"time"`             // when it left
}

// A FormerKey is a key that a slot had.
type FormerKey struct {
	Label   string `json:"label,omitempty"`
	Use     string `json:"use,omitempty"`     // UseCA or UseOCSP; empty: another purpose
	Deleted bool   `json:"deleted,omitempty"` // it was on no token any more, but may be in escrow or in a backup
}

// ID identifies a slot among all that have had its label.
func (s Slot) ID() string { return s.Label + "@" + strconv.FormatInt(s.Created.UnixMilli(), 10) }

// stranded reports whether some keys are only on tokens that have left the slot, or may be, because such a token was never fully listed.
func (f Former) stranded() bool {
	for _, k := range f.Keys {
		if !k.Deleted {
			return true
		}
	}
	return slices.ContainsFunc(f.Tokens, func(t FormerToken) bool { return !t.Listed })
}

// withSeatRetired returns the slot with the token of a node moved to Former.
func (s *State) withSeatRetired(slot Slot, node string, m Meta) Slot {
	seat := slot.Seats[node]
	held := s.Keys[slot.Label][node]
	slot.Seats = without(slot.Seats, node)
	if s.replays(removedTokensForgotten) {
		return slot
	}

	slot.Former.Tokens = append(slot.Former.without(node, seat.Serial),
		FormerToken{Node: node, Module: seat.Module, Serial: seat.Serial, Mode: seat.Mode, Kept: seat.Kept, Adopted: seat.Adopted,
			Level: seat.Level, Waited: seat.Waits, Keys: held.List().Len(), Listed: !held.Reported.IsZero(), Time: m.Time})

	keys := formerKeys(maps.Clone(slot.Former.Keys))
	for fp, h := range held.List().All() {
		if !s.admittedTokenHas(slot, fp) {
			keys.add(fp, FormerKey{Label: h.Label, Use: h.Use})
		}
	}

	for fp, g := range held.Gone {
		if !s.admittedTokenHas(slot, fp) {
			keys.add(fp, FormerKey{Label: g.Key.Label, Use: g.Key.Use, Deleted: true})
		}
	}
	slot.Former.Keys = keys
	return slot
}

// without returns a copy of the tokens without the given one.
func (f Former) without(node, serial string) []FormerToken {
	tokens := slices.DeleteFunc(slices.Clone(f.Tokens), func(t FormerToken) bool { return t.Node == node && t.Serial == serial })
	if len(tokens) == 0 {
		return nil // as a snapshot has it
	}
	return tokens
}

// admittedTokenHas reports whether an admitted token of a slot has a key.
func (s *State) admittedTokenHas(slot Slot, fp string) bool {
	for node, seat := range slot.Seats {
		if s.Keys[slot.Label][node].List().Has(fp) && !seat.Waits {
			return true
		}
	}
	return false
}

// formerKeys collects keys in a map that the caller owns.
type formerKeys map[string]FormerKey

// add records a key. A key that is known keeps its label and the stricter purpose, and counts as deleted only if both records say so.
func (keys *formerKeys) add(fp string, k FormerKey) {
	if old, known := (*keys)[fp]; known {
		k = FormerKey{Label: old.Label, Use: stricterUse(old.Use, k.Use), Deleted: old.Deleted && k.Deleted}
	}
	if *keys == nil {
		*keys = formerKeys{}
	}
	(*keys)[fp] = k
}

// recordRemovedSlot records a slot that has lost its last token in State.Removed, unless it guarded nothing.
func (s *State) recordRemovedSlot(slot Slot, protocol int) {
	if s.replays(removedTokensForgotten) {
		return
	}

	keys := formerKeys(maps.Clone(slot.Former.Keys))
	for _, inv := range s.Keys[slot.Label] {
		for fp, g := range inv.Gone {
			keys.add(fp, FormerKey{Use: g.Key.Use, Deleted: true})
		}
	}

	for _, d := range s.Destroyed {
		if slot.had(d.Slot, d.Time) {
			keys.add(d.Key.Fingerprint, FormerKey{Label: d.Key.Label, Use: d.Key.Use, Deleted: true})
		}
	}

	for fp, e := range s.Escrow.Keys {
		if slot.had(e.Slot, e.Time) {
			keys.add(fp, FormerKey{Label: e.Label, Use: heldUse(e.Use), Deleted: true})
		}
	}

	for fp, k := range s.lostBy(slot) {
		keys.add(fp, FormerKey{Label: k.Label, Use: k.Use, Deleted: true})
	}

	slot.Seats, slot.Custody, slot.Former.Keys = nil, nil, keys

	// The slot is worth remembering if it had keys, a key domain or restrictions, or if one of its tokens was guarded: the token may have
	// keys that were never reported, people have or had its code, or it had a certified security level.
	guarded := func(t FormerToken) bool {
		return !t.Listed || t.Mode != Generated || t.Adopted || t.Level > LevelSoftware
	}
	hasDomain := slot.Domain.ID != ""
	if slotsEndWithTokens.appliesIn(protocol) {
		hasDomain = false
	}
	if len(keys) == 0 && !hasDomain && slot.Partition.Version == 0 && !slot.hasOwnRules() && !slices.ContainsFunc(slot.Former.Tokens, guarded) {
		return
	}

	for s.Removed[slot.ID()].Label != "" { // the ID is taken only if the leader's clock was set back
		slot.Created = slot.Created.Add(time.Millisecond)
	}
	s.Removed = with(s.Removed, slot.ID(), slot)
}

// heldUse converts one of KeyKinds to the form of Held.Use.
func heldUse(kind string) string {
	if kind == UseOther {
		return ""
	}
	return kind
}

// had reports whether a record with the given label and time is about this slot, and not about an earlier slot with the same label.
func (s Slot) had(label string, at time.Time) bool { return label == s.Label && !at.Before(s.Created) }

// lostBy returns the keys that a slot had before the last restore of the cluster. It is nil if the slot was created later.
func (s *State) lostBy(slot Slot) map[string]LostKey {
	if s.Backup.After == nil || !slot.had(slot.Label, s.Backup.After.Time) {
		return nil
	}
	return s.lostSlot(slot.Label).Keys
}

// dropRegainedKeys removes from Former.Keys the keys that a node's token has, if that token is admitted.
func (s *State) dropRegainedKeys(label, node string) {
	slot := s.Slots[label]
	if len(slot.Former.Keys) == 0 || slot.Seats[node].Waits {
		return
	}

	var keys map[string]FormerKey
	for fp := range s.Keys[label][node].List().Fingerprints() {
		if _, former := slot.Former.Keys[fp]; former {
			if keys == nil {
				keys = maps.Clone(slot.Former.Keys)
			}
			delete(keys, fp)
		}
	}

	if keys != nil {
		slot.Former.Keys = orNil(keys)
		s.Slots = with(s.Slots, label, slot)
	}
}

// orNil returns nil for an empty map, as in a snapshot.
func orNil[V any](m map[string]V) map[string]V {
	if len(m) == 0 {
		return nil
	}
	return m
}

// checkFormerLimit refuses a new token if there would be no room to remember it when it is removed.
func (s *State) checkFormerLimit(label string) error {
	switch slot := s.Labeled(label); {
	case slot.Label == "" && len(s.Removed) >= maxRemoved:
		return refuse("removed-full", len(s.Removed))
	case len(slot.Former.Tokens) >= maxFormerTokens || len(slot.Former.Keys) >= maxFormerKeys:
		return refuse("former-full", label)
	}
	return nil
}

// forgetFormer drops all records of removed slots and tokens.
func (s *State) forgetFormer() {
	s.Removed = nil
	for label, slot := range s.Slots {
		if !slot.Former.IsZero() {
			slot.Former = Former{}
			s.Slots = with(s.Slots, label, slot)
		}
	}
}

const slotForget = "slot.forget"

// ForgetSlot drops what is remembered of the removed slots and tokens with a label. If such a token comes back, it is like any other.
type ForgetSlot struct {
	Slot string `json:"slot"`
}

func (c *ForgetSlot) Kind() string    { return slotForget }
func (c *ForgetSlot) validate() error { return checkLabel(c.Slot) }

func (c *ForgetSlot) rules() rules {
	return scriptable(naming(c.Slot), effects{
		also: append([]string{slotPartition, seatLevel, seatAdmit}, signActs...), // the slot's tokens could come back with any guards and purposes
		alsoNow: func(s *State, _ Meta) []string {
			if slices.ContainsFunc(s.allSlots(), func(slot Slot) bool { return slot.Label == c.Slot && slot.hasOwnRules() }) {
				return []string{accountPut, policySet} // any crypto officer could then use them, as if the isolation had ended
			}
			return nil
		},
	})
}

func (c *ForgetSlot) describe() (string, string) {
	return "slot/" + c.Slot, "the guards of its removed tokens"
}

func (c *ForgetSlot) apply(s *State, m Meta) error {
	removed := maps.Clone(s.Removed)
	maps.DeleteFunc(removed, func(_ string, slot Slot) bool { return slot.Label == c.Slot })
	slot := s.Slots[c.Slot]
	if len(removed) == len(s.Removed) && slot.Former.IsZero() {
		return refuse("nothing-remembered", c.Slot)
	}

	s.Removed = orNil(removed)
	if !s.replays(slotsEndWithTokens) {
		if slot.Label == "" {
			s.releaseLabel(c.Slot, m)
		}
	}
	if !slot.Former.IsZero() {
		slot.Former = Former{}
		s.Slots = with(s.Slots, c.Slot, slot)
	}
	return nil
}

// putSlot writes a slot, and then its seats and former keys, which are too many for one record.
func (w *recordWriter) putSlot(kind, name string, slot Slot) {
	seats := slot.Seats
	keys := slot.Former.Keys
	slot.Seats = nil
	slot.Former.Keys = nil
	w.put(record{Type: kind, Key: name, Value: slot})
	putAll(w, "seat", seats)
	putAll(w, kind+"-key", keys)
}

// readFormer reads the records of removed slots and former keys.
func (r *reader) readFormer(raw rawRecord) error {
	add := func(slot *Slot) error { return set(&slot.Former.Keys, raw.Key, raw.Value) }
	switch raw.Type {
	case "slot-key":
		return within(r.state.Slots, r.slot, add)
	case "removed-key":
		return within(r.state.Removed, r.slot, add)
	}
	r.slot = raw.Key
	return set(&r.state.Removed, raw.Key, raw.Value)
}
