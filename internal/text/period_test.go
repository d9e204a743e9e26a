package text

import (
	"testing"
	"time"
)

func TestParsePeriod(t *testing.T) {
	const day = 24 * time.Hour
	for typed, want := range map[string]time.Duration{
		"0": 0, "1s": time.Second, "1h30m": 90 * time.Minute, "1.5h": 90 * time.Minute, " 8H\r\n": 8 * time.Hour,
		"7d": 7 * day, "2D": 2 * day, "1d12h": 36 * time.Hour, "1.5d": 36 * time.Hour, "36500d": 36500 * day,
	} {
		if got, err := ParsePeriod(typed); got != want || err != nil {
			t.Errorf("%q is %v, want %v: %v", typed, got, want, err)
		}
	}

	for _, typed := range []string{"", "7", "d", ".d", "-1d", "-1h", "2d-1h", "1h2d", "1d2d", "1,5h", "6M", "1w", "7days", "999999999d", "65535d2562047h"} {
		if got, err := ParsePeriod(typed); err == nil {
			t.Errorf("%q is accepted as %v", typed, got)
		}
	}
}
