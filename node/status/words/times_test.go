package words

import (
	"strings"
	"testing"
	"time"
)

func TestTimes(t *testing.T) {
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	for d, want := range map[time.Duration]string{
		0:                        "just now",
		4 * time.Second:          "just now",
		59 * time.Second:         "59 s ago",
		6 * time.Minute:          "6 min ago",
		26 * time.Hour:           "26 h ago",
		41 * 24 * time.Hour:      "41 days ago",
		3 * 365 * 24 * time.Hour: "3 years ago", -45 * time.Minute: "in 45 min", -7*24*time.Hour + time.Second: "in 7 days",
	} {
		if got := Relative(now.Add(-d), now); got != want {
			t.Errorf("%v: %q, want %q", d, got, want)
		}
	}

	for years, want := range map[int]string{99: "in 99 years", 293: "in 293 years", 7973: "in 7973 years", -400: "400 years ago"} {
		if got := Relative(now.AddDate(years, 0, 0), now); got != want {
			t.Errorf("%d years: %q, want %q", years, got, want)
		}
	}

	if tag := string(timeTag(now.Add(-time.Hour), now)); tag != `<time datetime="2026-03-01T11:00:00Z" title="2026-03-01 11:00:00 UTC">60 min ago</time>` {
		t.Error(tag)
	}
	if tag := string(timeTag(time.Time{}, now)); !strings.Contains(tag, "never") {
		t.Error(tag)
	}
}

func TestWords(t *testing.T) {
	for in, want := range map[string]string{"": "", "a": "A.", "the end.": "The end.", "why?": "Why?", "über": "Über.", "  x ": "X."} {
		if got := Sentence(in); got != want {
			t.Errorf("sentence(%q) = %q", in, got)
		}
	}

	for in, want := range map[string][]string{"none": nil, "a": {"a"}, "a and b": {"a", "b"}, "a, b and c": {"a", "b", "c"}} {
		if got := And(want); got != in {
			t.Errorf("and(%v) = %q", want, got)
		}
	}

	if Plural(1, "key") != "1 key" || Plural(2, "key") != "2 keys" || Plural(0, "entry") != "0 entries" {
		t.Error("plural")
	}
	if size(999) != "999 bytes" || size(20_480) != "20 kB" || size(67_108_864) != "67.1 MB" {
		t.Error(size(999), size(20_480), size(67_108_864))
	}
	if short("9f2c41d077ab0000") != "9f2c 41d0 77ab" || short("ab") != "ab" {
		t.Error(short("9f2c41d077ab0000"))
	}
}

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
