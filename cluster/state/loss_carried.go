package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
)

// This file adds carried backups to the rule on losses. They rest on a person's word, so they are no part of a key's availability: a command
// that is a loss without them is one with them, and needs the same ID. They change what the refusal says, and how many keys it counts as
// lost for good. Giving up the last of them is a loss too.

// OnWordOf returns the person who has recorded a carried backup that restores a key, or "".
func (c Copies) OnWordOf(fp string) string {
	id := model.MarkID(fp)
	for _, b := range c.carried() {
		_, has := id.Find(b.Keys)
		if has && BackupCounts(c.s.Tested(c.slot, fp), c.s, b.Node, b.Index) && c.ofBackup(model.StoredBackup{Under: b.Under}) == model.Restorable {
			return b.Places[0].Who()
		}
	}
	return ""
}

// usableCarried is UsableBackups for carried backups.
func (s *State) usableCarried(slot string) []model.CarriedBackup {
	if s.Backup.Unproved() {
		return nil
	}
	return CarriedBackups(s, slot)
}

// CarriedLosses returns the number of lost keys that only carried backups restore, and the people who have recorded those.
func CarriedLosses(losses []model.LossOfKey) (keys int, people []string) {
	for _, l := range losses {
		if l.Word != "" {
			keys++
			people = append(people, l.Word)
		}
	}

	slices.Sort(people)
	return keys, slices.Compact(people)
}
