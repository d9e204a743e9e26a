package fsm

import (
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// A token keeps its keys when it leaves a slot. So the slot remembers the token and how its keys were protected (their guards), and
// removing a token and adding it again is no way around those protections. A slot that loses its last token moves to State.Removed. See
// ../state/slots_lasting.go and ../state/keys_origins.go for what happens when the token or its keys come back.

// recordRemovedSlot records a slot that has lost its last token in State.Removed, unless it guarded nothing.
func recordRemovedSlot(s *state.State, slot model.Slot, protocol int) {
	if s.Replays(earlier.RemovedTokensForgotten) {
		return
	}

	keys := state.RemovedKeys(maps.Clone(slot.Removed.Keys))
	for _, inv := range s.Keys[slot.Label] {
		for fp, g := range inv.Gone {
			keys.Add(fp, model.RemovedKey{Use: g.Key.Use, Deleted: true})
		}
	}

	for _, d := range s.Destroyed {
		if slot.Had(d.Slot, d.Time) {
			keys.Add(d.Key.Fingerprint, model.RemovedKey{Label: d.Key.Label, Use: d.Key.Use, Deleted: true})
		}
	}

	for fp, e := range s.Escrow.Keys {
		if slot.Had(e.Slot, e.Time) {
			keys.Add(fp, model.RemovedKey{Label: e.Label, Use: state.HeldUse(e.Use), Deleted: true})
		}
	}

	for fp, k := range s.LostBy(slot) {
		keys.Add(fp, model.RemovedKey{Label: k.Label, Use: k.Use, Deleted: true})
	}

	slot.Seats, slot.Custody, slot.Removed.Keys = nil, nil, keys

	// The slot is worth remembering if it had keys, a key domain or restrictions, or if one of its tokens was guarded: the token may have
	// keys that were never reported, people have or had its code, or it had a certified security level.
	guarded := func(t model.RemovedToken) bool {
		return !t.Listed || t.Mode != model.Generated || t.Adopted || t.Level > model.LevelSoftware
	}
	hasDomain := slot.Domain.ID != ""
	if earlier.SlotsEndWithTokens.AppliesIn(protocol) {
		hasDomain = false
	}
	if len(keys) == 0 && !hasDomain && slot.Settings.Version == 0 && !slot.HasOwnRules() && !slices.ContainsFunc(slot.Removed.Tokens, guarded) {
		return
	}

	for s.Removed[slot.ID()].Label != "" { // the ID is taken only if the leader's clock was set back
		slot.Created = slot.Created.Add(time.Millisecond)
	}
	s.Removed = cow.With(s.Removed, slot.ID(), slot)
}

// restoreTokenHistory applies what is remembered about a token that is new to a slot. created is the act that adds it, if that is still
// running.
func restoreTokenHistory(s *state.State, slot *model.Slot, seat *model.Seat, origins []model.Slot, created model.Act) {
	*slot = s.WithInheritedGuards(*slot, origins)
	for _, origin := range origins {
		if t, known := origin.Removed.Token(seat.Module, seat.Serial); known {
			seat.Level = t.Level
			seat.Adopted = t.Adopted
			return
		}
	}

	if created.Token != seat.Serial {
		markInitialized(s, slot, seat)
	}

	if created.Reclaims { // the token left before the cluster remembered tokens, or was forgotten
		slot.Removed.Tokens = append(slices.Clip(slot.Removed.Tokens),
			model.RemovedToken{Node: seat.Node, Module: seat.Module, Serial: seat.Serial, Mode: model.Generated, Time: created.Started})
		seat.From = model.ListOf(append(seat.From.Items(), slot.ID())...)
	}
}

// markInitialized records that a token was newly initialized. If a removed token had the same node, module and serial number, the new
// token gets its security level. The removed token's serial number is erased in all slots, so that the two are not mistaken for each
// other.
func markInitialized(s *state.State, slot *model.Slot, seat *model.Seat) {
	before := func(t model.RemovedToken) bool {
		return t.Node == seat.Node && t.Module == seat.Module && t.Serial == seat.Serial
	}
	if at := slices.IndexFunc(slot.Removed.Tokens, before); at >= 0 {
		seat.Level, slot.Removed = slot.Removed.Tokens[at].Level, slot.Removed.WithoutSerials(before)
	}

	for _, slots := range []*map[string]model.Slot{&s.Slots, &s.Removed} {
		for name, other := range *slots {
			if slices.ContainsFunc(other.Removed.Tokens, before) {
				other.Removed = other.Removed.WithoutSerials(before)
				*slots = cow.With(*slots, name, other)
			}
		}
	}
}

// dropRegainedKeys removes from Slot.Removed.Keys the keys that a node's token has, if that token is admitted.
func dropRegainedKeys(s *state.State, label, node string) {
	slot := s.Slots[label]
	if len(slot.Removed.Keys) == 0 || slot.Seats[node].Waits {
		return
	}

	var keys map[string]model.RemovedKey
	for fp := range s.Keys[label][node].List().Fingerprints() {
		if _, former := slot.Removed.Keys[fp]; former {
			if keys == nil {
				keys = maps.Clone(slot.Removed.Keys)
			}
			delete(keys, fp)
		}
	}

	if keys != nil {
		slot.Removed.Keys = model.OrNil(keys)
		s.Slots = cow.With(s.Slots, label, slot)
	}
}

// forgetFormer drops all records of removed slots and tokens.
func forgetFormer(s *state.State) {
	s.Removed = nil
	for label, slot := range s.Slots {
		if !slot.Removed.IsZero() {
			slot.Removed = model.RemovedParts{}
			s.Slots = cow.With(s.Slots, label, slot)
		}
	}
}

func applyForgetSlot(c *commands.ForgetSlot, s *state.State, m model.Meta) error {
	removed := maps.Clone(s.Removed)
	maps.DeleteFunc(removed, func(_ string, slot model.Slot) bool { return slot.Label == c.Slot })
	slot := s.Slots[c.Slot]
	if len(removed) == len(s.Removed) && slot.Removed.IsZero() {
		return model.Refuse("nothing-remembered", c.Slot)
	}

	s.Removed = model.OrNil(removed)
	if !s.Replays(earlier.SlotsEndWithTokens) {
		if slot.Label == "" {
			releaseLabel(s, c.Slot, m)
		}
	}
	if !slot.Removed.IsZero() {
		slot.Removed = model.RemovedParts{}
		s.Slots = cow.With(s.Slots, c.Slot, slot)
	}
	return nil
}
