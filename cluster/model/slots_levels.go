package model

// Security levels of tokens.
const (
	LevelSoftware  = 1
	LevelCertified = 2
	LevelHighest   = 3
)

// Consent says whether a software token gets keys from tokens without a level. It is empty for other tokens, and before ProtocolConsent.
type Consent string

const (
	ConsentMissing   Consent = "missing"
	ConsentGiven     Consent = "given"   // a security officer has set the token's level to 1
	ConsentAssumed   Consent = "assumed" // the token got such keys before the upgrade
	ConsentWithdrawn Consent = "withdrawn"

	ProtocolConsent = 8
)

// RefusesUnrated reports whether the token is software that gets no keys from tokens without a level.
func (s Seat) RefusesUnrated() bool {
	return s.Consent == ConsentMissing || s.Consent == ConsentWithdrawn
}

// HasUnrated reports whether the token has no level, or may have got keys from such a token. Those must not pass through it to other software.
func (s Seat) HasUnrated() bool {
	return s.Level == 0 || (s.Consent != "" && s.Consent != ConsentMissing)
}

// LevelOfKeys is the level that a backup of the token records. Keys from a token without a level have none, also after a stay in software.
func (s Seat) LevelOfKeys() int {
	if s.HasUnrated() {
		return 0
	}
	return s.Level
}

// Lowers reports whether copying keys from the token to another would lower their security level.
func (s Seat) Lowers(to Seat) bool {
	return LowersLevel(s.Level, to.Level) || (to.RefusesUnrated() && s.HasUnrated())
}

// Lowers is Seat.Lowers for the tokens of two nodes.
func (s Slot) Lowers(from, to string) bool { return from != to && s.Seats[from].Lowers(s.Seats[to]) }

// LowersLevel reports whether the level to is too low for keys from the level from. 0 is a token without a level.
func LowersLevel(from, to int) bool { return from > LevelSoftware && to < from }

// TooLow returns the reason why keys are not copied between two nodes for which Lowers is true.
func (s Slot) TooLow(from, to string) string {
	return RefuseLowLevel(s.Label, from, s.Seats[from].Level, to, s.Seats[to].Level).Message
}

// RefuseLowLevel returns the refusal of keys from the level high for a token of the level low.
func RefuseLowLevel(slot, from string, high int, to string, low int) *Error {
	if high <= LevelSoftware {
		return Refuse("level-no-consent", slot, from, to)
	}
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
