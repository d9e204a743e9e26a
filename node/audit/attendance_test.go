package audit

import (
	"strings"
	"testing"
)

func TestNamesOfAttendees(t *testing.T) {
	for typed, want := range map[string]string{
		" Anna  Adler\r\n\r\nJörg\u00a0Berg, witness\r\nAnna Adler": "Anna Adler; Jörg Berg, witness",
		" \n":                    "name at least one person",
		"Anna; Bert":             `the name "Anna; Bert" has a semicolon: give each person separately`,
		strings.Repeat("ä", 241): "these names are too long for one audit entry: record them in several parts",
	} {
		got, err := joinNames(strings.Split(typed, "\n"))
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%q: %q, want %q", typed, got, want)
		}
	}
}
