package words

import (
	"testing"
	"time"
)

func TestInZone(t *testing.T) {
	at := time.Date(2026, 12, 31, 23, 30, 5, 0, time.UTC)
	page := dateTag(at) + clockTag(at) + timeTag(at, at) + `&lt;time datetime="2026-12-31T23:30:05Z"&gt;a label, 23:30 UTC`
	const want = `<time datetime="2026-12-31T23:30:05Z">2027-01-01 00:30 CET</time>` +
		`<time datetime="2026-12-31T23:30:05Z" title="2027-01-01 00:30:05 CET">00:30:05 CET</time>` +
		`<time datetime="2026-12-31T23:30:05Z" title="2027-01-01 00:30:05 CET">just now</time>` +
		`&lt;time datetime="2026-12-31T23:30:05Z"&gt;a label, 23:30 UTC`
	if got := InZone([]byte(page), time.FixedZone("CET", 3600)); string(got) != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
