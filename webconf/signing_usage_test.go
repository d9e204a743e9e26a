package webconf

import (
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/node/signing"
)

// someUse is a day with an hour that is not known, one that lacks a node, and a busy last one.
func someUse(now time.Time, node string) []signing.HourOfUse {
	day := make([]signing.HourOfUse, signing.UsageHours)
	for i := range day {
		day[i].Start = now.Truncate(time.Hour).Add(time.Duration(i+1-len(day)) * time.Hour)
	}
	day[0].Missing, day[1].Missing = []string{node}, []string{node}
	day[1].Usage = signing.Usage{Signatures: 1, Took: 2 * time.Second, Slowest: 2 * time.Second}
	day[23].Usage = signing.Usage{Signatures: 12_000, Others: 8000, Errors: 3, Took: time.Minute, Slowest: 40 * time.Millisecond}
	return day
}

// TestUsageCharts: missing counts never read as zero, and a small bar stays visible.
func TestUsageCharts(t *testing.T) {
	v := newUsageView("Use", someUse(time.Now(), "node3"))
	for hour, want := range map[int][]string{
		0: {"not known", "not known", "not known"}, 1: {"at least 1", "not known", "2.0 s"}, 2: {"0", "0", "no use"}, 23: {"12,000", "3", "3.0 ms"},
	} {
		h := v.Hours[hour]
		if got := []string{h.SignatureWords(), h.ErrorWords(), h.MeanWords()}; !slices.Equal(got, want) {
			t.Errorf("hour %d: %q, want %q", hour, got, want)
		}
	}
	c := v.Charts[0]
	if len(v.Charts) != 4 || c.Figure != "at least 12,001" || len(c.Gaps) != 2 || len(c.Bars) != 2 ||
		c.Bars[0].Height != "4.00%" || c.Bars[1].Height != "100.00%" {
		t.Errorf("%+v", v.Charts)
	}
}
