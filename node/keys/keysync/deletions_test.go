package keysync

import (
	"strconv"
	"strings"
	"testing"
)

// TestReadDelay: which times people can say.
func TestReadDelay(t *testing.T) {
	for text, want := range map[string]int{"stay": 0, " Stay ": 0, "30s": 30, "15m": 900, "24h": 86400, "7d": 7 * 86400, "1h30m": 5400,
		"": -1, "24": -1, "0s": -1, "-5s": -1, "d": -1, "1.5s": -1, "99999999999d": -1, "never": -1, "1w": -1} {
		got, err := ReadDelay(text)
		if err != nil {
			got = -1
		}
		if got != want {
			t.Errorf("%q: %d, %v, want %d", text, got, err, want)
		}
		if err != nil && !strings.Contains(err.Error(), strconv.Quote(text)) {
			t.Errorf("%q: the error does not say what was entered: %v", text, err)
		}

		if want > 0 {
			if again, err := ReadDelay(DelayText(want)); again != want {
				t.Errorf("%q is told as %q: %v", text, DelayText(want), err)
			}
		}
	}
}
