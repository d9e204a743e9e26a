package state

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// A token's security level rates how well it protects keys: 3 is certified for publicly trusted certificates, 2 is certified for less,
// 1 is software. A security officer sets it; the node reports level 1. Keys are copied to tokens of the same level or a higher one.
// A token without a level may be strong or weak. So it gets no keys from level 2 or 3, and its keys go to a software token only after a
// security officer has set the level of that token too: see model.Consent.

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
	if low := seats[to].Level; model.LowersLevel(high, low) || lacksConsent(p, seats[source], seats[to]) {
		return model.RefuseLowLevel(slot, source, high, to, low)
	}
	return nil
}

// lacksConsent reports whether a package would bring keys from a token without a level to a software token that must not get them. For a
// backup, only the level that it records counts, because its node may have a software token by now.
func lacksConsent(p model.Package, from, to model.Seat) bool {
	if p.Backup != nil {
		return to.RefusesUnrated() && p.Backup.Level == 0
	}
	if from.Serial == "" { // the source has left the slot
		return to.RefusesUnrated() && p.Level == 0
	}
	return to.RefusesUnrated() && from.HasUnrated()
}

// CheckRestore refuses keys from a backup if the level of the token of the node to is too low. level is that of the token on source, the
// node that created the backup. If that token had no level then, its current level counts.
func (s *State) CheckRestore(slot, source string, level int, to string) error {
	seat := s.Slots[slot].Seats[to]
	assumed := s.Slots[slot].Seats[source].Consent == model.ConsentAssumed // its backups from before the upgrade have level 1 for all keys
	unrated := level == 0 || (level == model.LevelSoftware && assumed)
	if high := s.backupLevel(slot, source, level); model.LowersLevel(high, seat.Level) || (unrated && seat.RefusesUnrated()) {
		return model.RefuseLowLevel(slot, source, high, to, seat.Level)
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
		if !model.LowersLevel(p.Level, seats[to].Level) && !lacksConsent(*p, seats[source], seats[to]) {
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

// WithLevel returns a token with the level that a security officer has chosen. A software token stays at level 1: that level gives the
// consent, and no level withdraws it.
func WithLevel(seat model.Seat, level int) (_ model.Seat, possible bool) {
	switch {
	case seat.Consent == "":
		seat.Level = level
		return seat, !seat.Software || level == model.LevelSoftware
	case level == model.LevelSoftware:
		seat.Consent = model.ConsentGiven
	case seat.Consent != model.ConsentMissing:
		seat.Consent = model.ConsentWithdrawn
	}
	return seat, level <= model.LevelSoftware
}

// Rated returns a token with what follows from its node's report that it is software.
func (s *State) Rated(seat model.Seat) model.Seat {
	if !seat.Software {
		return seat
	}

	seat.Level = model.LevelSoftware
	if seat.Consent == "" && s.Protocol() >= model.ProtocolConsent {
		seat.Consent = model.ConsentMissing
	}
	return seat
}

// AssumeConsents gives each software token its Consent, if the step from before to s is the one to ProtocolConsent. Tokens that got keys
// from tokens without a level go on doing so.
func (s *State) AssumeConsents(before *State) {
	if before.Protocol() >= model.ProtocolConsent || s.Protocol() < model.ProtocolConsent {
		return
	}

	for label, slot := range s.Slots {
		consent := model.ConsentMissing
		if before.getsUnrated(label) {
			consent = model.ConsentAssumed
		}

		for node, seat := range slot.Seats {
			if seat.Software {
				seat.Consent = consent
				slot.Seats = cow.With(slot.Seats, node, seat)
			}
		}
		s.Slots = cow.With(s.Slots, label, slot)
	}
}

// getsUnrated reports whether a slot has a token without a level, or holds the keys of such a token in escrow.
func (s *State) getsUnrated(label string) bool {
	escrows := false
	for _, master := range s.Escrow.Masters {
		escrows = escrows || master.Slot == label
	}

	for other, slot := range s.Slots {
		for _, seat := range slot.Seats {
			if seat.Level == 0 && (other == label || escrows) {
				return true
			}
		}
	}
	return false
}
