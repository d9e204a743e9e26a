package fsm

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
)

// This file adds carried backups to the rule on losses. They rest on a person's word, so they are no part of a key's availability: a command
// that is a loss without them is one with them, and needs the same ID. They change what the refusal says, and how many keys it counts as
// lost for good. Giving up the last of them is a loss too.

// onWordOf returns the person who has recorded a carried backup that restores a key, or "".
func (c Copies) onWordOf(fp string) string {
	id := MarkID(fp)
	for _, b := range c.carried() {
		_, has := id.Find(b.Keys)
		if has && c.s.Tested(c.slot, fp).Counts(c.s, b.Node, b.Index) && c.ofBackup(StoredBackup{Under: b.Under}) == restorable {
			return b.Places[0].Who()
		}
	}
	return ""
}

// usableCarried is UsableBackups for carried backups.
func (s *State) usableCarried(slot string) []CarriedBackup {
	if s.Backup.Unproved() {
		return nil
	}
	return CarriedBackups(s, slot)
}

// carriedLosses returns the number of lost keys that only carried backups restore, and the people who have recorded those.
func carriedLosses(losses []loss) (keys int, people []string) {
	for _, l := range losses {
		if l.word != "" {
			keys++
			people = append(people, l.word)
		}
	}

	slices.Sort(people)
	return keys, slices.Compact(people)
}

// keyLosses returns the lost keys for display. It conceals the names of the slots in hidden, and of their keys.
func keyLosses(losses []loss, hidden []string) (list []KeyLoss) {
	for _, l := range losses {
		if slices.Contains(hidden, l.slot) {
			l.slot = access.Concealed
			l.name = access.Concealed
		}
		if l.key != "" {
			list = append(list, KeyLoss{Slot: l.slot, Name: l.name, Restorable: l.left == restorable, OnWordOf: l.word})
		}
	}
	return list
}

// LostByRequest returns the keys that a waiting request would leave without a usable copy, if it were carried out now. s may be a view.
func LostByRequest(s *State, a Approval, now time.Time) []KeyLoss {
	cmd := a.Asks()
	if cmd == nil {
		return nil
	}
	return keyLosses(s.Whole().foresee(cmd, Meta{Time: now, Node: a.Node, Actor: a.Asker}), s.Hidden().Labels)
}
