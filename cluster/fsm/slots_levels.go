package fsm

// A token's security level rates how well it protects keys: 3 is certified for publicly trusted certificates, 2 is certified for less,
// 1 is software. A security officer sets it; the node reports level 1. Keys are copied to tokens of the same level or a higher one.
// Without levels, keys are copied everywhere, but no key leaves level 2 or 3 for a token without a level, which may be weaker.

// Security levels of tokens.
const (
	LevelSoftware  = 1
	LevelCertified = 2
	LevelHighest   = 3
)

// Lowers reports whether copying keys from one node's token to another's would lower their security level.
func (s Slot) Lowers(from, to string) bool { return lowers(s.Seats[from].Level, s.Seats[to].Level) }

// lowers reports whether the level to is too low for keys from the level from. 0 is a token without a level.
func lowers(from, to int) bool { return from > LevelSoftware && to < from }

// TooLow returns the reason why keys are not copied between two nodes for which Lowers is true.
func (s Slot) TooLow(from, to string) string {
	return tooLow(s.Label, from, s.Seats[from].Level, to, s.Seats[to].Level).Message
}

func tooLow(slot, from string, high int, to string, low int) *Error {
	if low == 0 {
		return refuse("level-missing", slot, from, high, to)
	}
	return refuse("level-lower", slot, from, high, to, low)
}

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
	if low := seats[to].Level; lowers(high, low) {
		return tooLow(slot, source, high, to, low)
	}
	return nil
}

// CheckRestore refuses keys from a backup if the level of the token of the node to is too low. level is that of the token on source, the
// node that created the backup. If that token had no level then, its current level counts.
func (s *State) CheckRestore(slot, source string, level int, to string) error {
	if low, high := s.Slots[slot].Seats[to].Level, s.backupLevel(slot, source, level); lowers(high, low) {
		return tooLow(slot, source, high, to, low)
	}
	return nil
}

// backupLevel returns the level that a backup records or, if it has none, that of the current or lost token of the node that created it.
func (s *State) backupLevel(slot, source string, level int) int {
	if level == 0 {
		lost, _ := s.Slots[slot].vacancyOf(source)
		return max(s.Slots[slot].Seats[source].Level, lost.Level)
	}
	return level
}

// keepsLevel sets the level of a package, and refuses the package if it would bring keys to a lower level. A receiver that already has
// all its keys gets only certificates, which may go to any level.
func (s *State) keepsLevel(p *Package, source string) error {
	seats := s.Slots[p.Slot].Seats
	p.Level = seats[source].Level
	if b := p.Backup; b != nil {
		p.Level = s.backupLevel(p.Slot, b.Node, b.Level)
		source = b.Node
	}

	for _, to := range p.Receivers {
		if !lowers(p.Level, seats[to].Level) {
			continue
		}
		for _, fp := range p.Keys {
			if !s.Keys[p.Slot][to].List().Has(fp) {
				return tooLow(p.Slot, source, p.Level, to, seats[to].Level)
			}
		}
	}

	return nil
}

// SetLevel sets the security level of a node's token.
type SetLevel struct {
	Slot   string `json:"slot"`
	Node   string `json:"node"`
	Serial string `json:"serial"` // of the token that its author saw
	Level  int    `json:"level"`  // 0: not set
}

func (c *SetLevel) Kind() string { return seatLevel }
func (c *SetLevel) rules() rules { return scriptable(ofSlot(c.Slot).on(c.Node), noEffects) }

func (c *SetLevel) describe() (string, string) {
	return "slot/" + c.Slot, "node/" + c.Node + ", token " + c.Serial + ": " + formatLevel(c.Level)
}

func formatLevel(level int) string {
	return [...]string{"none", "level 1", "level 2", "level 3"}[level]
}

func (c *SetLevel) validate() error {
	return check(checkLabel(c.Slot), checkName("node name", c.Node), checkLine("token serial", c.Serial, maxSerial),
		checkRange("security level", c.Level, 0, LevelHighest))
}

func (c *SetLevel) apply(s *State, _ Meta) error {
	slot, seat, err := s.seat(c.Slot, c.Node)
	if err != nil {
		return err
	}
	switch {
	case seat.Serial != c.Serial:
		return refuse("token-replaced", c.Node, c.Slot)
	case seat.Software && c.Level != LevelSoftware:
		return refuse("level-software", c.Node, c.Slot)
	}
	seat.Level = c.Level
	s.putSeat(slot, seat)
	return nil
}
