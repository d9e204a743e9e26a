package hsm

import (
	"strings"
	"unicode"
)

// InRange returns the description of a token with values that Keyferry can store and work with.
//
// Modules report "no limit" for the length of codes as 0, as CK_UNAVAILABLE_INFORMATION or as a huge number. Limits that contradict
// each other say nothing, so the token itself decides which codes it takes.
func (t TokenInfo) InRange() TokenInfo {
	if t.MaxCode <= 0 || t.MaxCode > MaxCode {
		t.MaxCode = MaxCode
	}
	if t.MinCode < 0 || t.MinCode > MaxCode {
		t.MinCode = 0
	}
	if t.MinCode > t.MaxCode {
		t.MinCode = 0
		t.MaxCode = MaxCode
	}

	t.Number = printableSerial(t.Number)
	return t
}

// printableSerial replaces the characters of a serial number that the cluster refuses. Some modules report binary numbers.
func printableSerial(number string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return '?'
	}, number)
}
