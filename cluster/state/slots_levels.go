package state

import "github.com/keyferry/keyferry/cluster/model"

// A token's security level rates how well it protects keys: 3 is certified for publicly trusted certificates, 2 is certified for less,
// 1 is software. A security officer sets it; the node reports level 1. Keys are copied to tokens of the same level or a higher one.
// Without levels, keys are copied everywhere, but no key leaves level 2 or 3 for a token without a level, which may be weaker.

// CheckLevel refuses the keys of a package if the current level of a node's token is too low. A package keeps the level that
// its source token had, even if that has changed since.
func (s *State) CheckLevel(slot, id, source, to string) error {
	seats := s.Slots[slot].Seats
	p := s.Packages[id]
	high := max(p.Level, seats[source].Level)
	if p.Backup != nil {
		source = p.Backup.Node
		high = p.Level
	}
	if low := seats[to].Level; model.LowersLevel(high, low) {
		return model.RefuseLowLevel(slot, source, high, to, low)
	}
	return nil
}

// CheckRestore refuses keys from a backup if the level of the token of the node to is too low. level is that of the token on source, the
// node that created the backup. If that token had no level then, its current level counts.
func (s *State) CheckRestore(slot, source string, level int, to string) error {
	if low, high := s.Slots[slot].Seats[to].Level, s.backupLevel(slot, source, level); model.LowersLevel(high, low) {
		return model.RefuseLowLevel(slot, source, high, to, low)
	}
	return nil
}

// backupLevel returns the level that a backup records or, if it has none, that of the current or lost token of the node that created it.
func (s *State) backupLevel(slot, source string, level int) int {
	if level == 0 {
		lost, _ := s.Slots[slot].VacancyOf(source)
		return max(s.Slots[slot].Seats[source].Level, lost.Level)
	}
	return level
}

// KeepsLevel sets the level of a package, and refuses the package if it would bring keys to a lower level. A receiver that already has
// all its keys gets only certificates, which may go to any level.
func (s *State) KeepsLevel(p *model.Package, source string) error {
	seats := s.Slots[p.Slot].Seats
	p.Level = seats[source].Level
	if b := p.Backup; b != nil {
		p.Level = s.backupLevel(p.Slot, b.Node, b.Level)
		source = b.Node
	}

	for _, to := range p.Receivers {
		if !model.LowersLevel(p.Level, seats[to].Level) {
			continue
		}
		for _, fp := range p.Keys {
			if !s.Keys[p.Slot][to].List().Has(fp) {
				return model.RefuseLowLevel(p.Slot, source, p.Level, to, seats[to].Level)
			}
		}
	}

	return nil
}
