package clientpages

import (
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/webconf/internal/pagetest"
)

// TestUsageCharts: missing counts never read as zero, and a small bar stays visible.
func TestUsageCharts(t *testing.T) {
	v := NewUsageView("Use", pagetest.SomeUse(time.Now(), "node3"))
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
