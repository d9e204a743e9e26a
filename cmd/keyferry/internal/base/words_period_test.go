package base

import (
	"testing"
	"time"
)

func TestPeriod(t *testing.T) {
	for d, want := range map[time.Duration]string{0: "0s", 5 * time.Second: "5s", 90 * time.Second: "1 minute 30 seconds", 24 * time.Hour: "1 day"} {
		if got := Period(d); got != want {
			t.Errorf("%s: got %q, want %q", d, got, want)
		}
	}
}
