package model

// Security levels of tokens.
const (
	LevelSoftware  = 1
	LevelCertified = 2
	LevelHighest   = 3
)

// Lowers reports whether copying keys from one node's token to another's would lower their security level.
func (s Slot) Lowers(from, to string) bool {
	return LowersLevel(s.Seats[from].Level, s.Seats[to].Level)
}

// LowersLevel reports whether the level to is too low for keys from the level from. 0 is a token without a level.
func LowersLevel(from, to int) bool { return from > LevelSoftware && to < from }

// TooLow returns the reason why keys are not copied between two nodes for which Lowers is true.
func (s Slot) TooLow(from, to string) string {
	return RefuseLowLevel(s.Label, from, s.Seats[from].Level, to, s.Seats[to].Level).Message
}

func RefuseLowLevel(slot, from string, high int, to string, low int) *Error {
	if low == 0 {
		return Refuse("level-missing", slot, from, high, to)
	}
	return Refuse("level-lower", slot, from, high, to, low)
}

// HighestLevel returns the highest security level of the tokens that a slot has or had.
func (s Slot) HighestLevel() (high int) {
	for _, seat := range s.Seats {
		high = max(high, seat.Level)
	}
	for _, t := range s.Removed.Tokens {
		high = max(high, t.Level)
	}
	for _, v := range s.Vacant {
		high = max(high, v.Level)
	}
	return high
}
