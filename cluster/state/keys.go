package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// ListsKey reports whether any node has a key in its inventory of a slot.
func (s *State) ListsKey(slot, fp string) bool {
	for _, inventory := range s.Keys[slot] {
		if inventory.List().Has(fp) {
			return true
		}
	}
	return false
}

// KnowsKey reports whether some node has a key in a slot, or remembers that it was removed.
func (s *State) KnowsKey(label, fp string) bool {
	for _, inv := range s.Keys[label] {
		has := inv.List().Has(fp)
		if _, had := inv.Gone[fp]; has || had {
			return true
		}
	}
	return false
}

// HoldersOf returns the nodes that have a key, sorted.
func (s *State) HoldersOf(slot, fp string) []string {
	return slices.DeleteFunc(cow.SortedKeys(s.Keys[slot]), func(node string) bool { return !s.Keys[slot][node].List().Has(fp) })
}

// HeldElsewhere reports whether a node other than node has a key.
func (s *State) HeldElsewhere(slot, fp, node string) bool {
	for name, inv := range s.Keys[slot] {
		if inv.List().Has(fp) && name != node {
			return true
		}
	}
	return false
}

// HasLabel reports whether a key of a slot has a label, and is not being destroyed.
func (s *State) HasLabel(slot, label string) bool {
	for _, inv := range s.Keys[slot] {
		for fp, h := range inv.List().All() {
			if h.Label != label {
				continue
			}
			if _, ordered := s.Destruction(slot, fp); !ordered {
				return true
			}
		}
	}
	return false
}

// NoteRemoved remembers the keys that a report removes. They stay in the list of held.
func (s *State) NoteRemoved(c *commands.ReportKeys, held *model.Inventory, m model.Meta) {
	listed := held.List()
	removed := map[string]bool{}
	for _, fp := range c.Remove {
		_, ordered := s.Destruction(c.Slot, fp)
		held.CancelDeletion(fp)
		if old, was := listed.Lookup(fp); was && !removed[fp] && !ordered && c.Loses(old) {
			confirmed := s.takeRemoval(held, fp, m.Time)
			byPerson := confirmed || held.Removing[fp] != ""
			held.Miss(model.Gone{Key: old, At: m.Time, Confirmed: confirmed, Wiped: !byPerson && slices.Contains(c.Wiped, fp)})
		}
		removed[fp] = true
	}
}

// CompleteKey returns a reported key with the fields that apply maintains.
func (s *State) CompleteKey(slot string, held *model.Inventory, h model.Held, m model.Meta) model.Held {
	old, was := held.List().Lookup(h.Fingerprint)
	h.Since = m.Time
	if was {
		h.Since = old.Since
	}

	h.Use, h.Guessed = s.purposeAfterReport(slot, h, old)
	h = s.WithProtection(slot, h, old, m.Time)
	h.Changed(old, m.Time)
	h.FromClients = held.FromClients(h, old)

	if h.Entry.IsZero() {
		s.recordEntryChange(slot, &h, old, m.Time)
	} else {
		s.versionEntry(slot, &h, old, m.Time)
	}
	return h
}
