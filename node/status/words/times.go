package words

import (
	"fmt"
	"html/template"
	"math"
	"regexp"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/keyferry/keyferry/internal/text"
)

// Relative returns the distance from now to t: "6 min ago", "in 3 days".
func Relative(t, now time.Time) string {
	const secondsPerYear = 365.2425 * 24 * 60 * 60
	years := int(math.Round(float64(now.Unix()-t.Unix()) / secondsPerYear)) // a Duration ends at 292 years

	d := now.Sub(t)
	switch {
	case years <= -100:
		return "in " + Plural(-years, "year")
	case years >= 100:
		return Plural(years, "year") + " ago"
	case d.Abs() < 5*time.Second:
		return "just now"
	case d < 0:
		return "in " + Span(-d)
	}
	return Span(d) + " ago"
}

// Span returns a rounded duration, such as "6 min".
func Span(d time.Duration) string {
	switch {
	case d < time.Second:
		return "a moment"
	case d < 90*time.Second:
		return fmt.Sprintf("%d s", int(d.Seconds()))
	case d < 90*time.Minute:
		return fmt.Sprintf("%d min", int(d.Minutes()))
	case d < 36*time.Hour:
		return fmt.Sprintf("%d h", int(d.Hours()))
	case d < 730*24*time.Hour:
		return Plural(int(math.Round(d.Hours()/24)), "day")
	}
	return Plural(int(math.Round(d.Hours()/24/365)), "year")
}

// Absolute formats an instant as in logs.
func Absolute(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }

// timeTag shows an instant relative to now, with the absolute time as its tooltip.
func timeTag(t, now time.Time) template.HTML {
	if t.IsZero() {
		return `<span class="muted">never</span>`
	}
	return template.HTML(fmt.Sprintf(`<time datetime="%s" title="%s">%s</time>`, t.UTC().Format(time.RFC3339), Absolute(t), Relative(t, now)))
}

// lastingTag shows the time since t: "for 6 min", or "just now".
func lastingTag(t, now time.Time) template.HTML {
	if t.IsZero() {
		return ""
	}
	words := "just now"
	if d := now.Sub(t); d >= 5*time.Second {
		words = "for " + Span(d)
	}
	return template.HTML(fmt.Sprintf(`<time datetime="%s" title="%s">%s</time>`, t.UTC().Format(time.RFC3339), Absolute(t), words))
}

// dateTag shows the absolute date and time.
func dateTag(t time.Time) template.HTML {
	return template.HTML(fmt.Sprintf(`<time datetime="%s">%s</time>`, t.UTC().Format(time.RFC3339), t.UTC().Format("2006-01-02 15:04 UTC")))
}

// clockTag shows the time of day, for the lines of a log.
func clockTag(t time.Time) template.HTML {
	return template.HTML(fmt.Sprintf(`<time datetime="%s" title="%s">%s</time>`, t.UTC().Format(time.RFC3339Nano), Absolute(t), t.UTC().Format("15:04:05 UTC")))
}

// size formats a number of bytes.
func size(n int64) string {
	switch {
	case n < 10_000:
		return fmt.Sprintf("%d bytes", n)
	case n < 1_000_000:
		return fmt.Sprintf("%.0f kB", float64(n)/1e3)
	}
	return fmt.Sprintf("%.1f MB", float64(n)/1e6)
}

func Plural(n int, noun string) string { return text.Plural(n, noun) }

func Are(n int) string {
	if n == 1 {
		return "is"
	}
	return "are"
}

// And joins names as in a sentence.
func And(names []string) string {
	if len(names) == 0 {
		return "none"
	}
	return text.And(names)
}

// Sentence begins a text with a capital and ends it with a full stop.
func Sentence(s string) string {
	return Stopped(capital(strings.TrimSpace(s)))
}

// capital begins a text with a capital letter.
func capital(s string) string {
	if s == "" {
		return ""
	}
	r, size := utf8.DecodeRuneInString(s)
	return string(unicode.ToUpper(r)) + s[size:]
}

// Stopped ends a text with a full stop, unless it ends with punctuation.
func Stopped(s string) string {
	if s != "" && !strings.ContainsAny(s[len(s)-1:], ".!?:") {
		s += "."
	}
	return s
}

// Grouped splits a long hexadecimal string into groups of four, for easier comparison.
func Grouped(s string) string { return text.Grouped(s) }

// short returns the beginning of a fingerprint, enough to distinguish keys.
func short(fingerprint string) string { return Grouped(fingerprint[:min(len(fingerprint), 12)]) }

// milliseconds formats a duration given in milliseconds.
func milliseconds(ms int) string {
	if ms < 1000 {
		return fmt.Sprintf("%d ms", ms)
	}
	return fmt.Sprintf("%.1f s", float64(ms)/1000)
}

var (
	timeElement = regexp.MustCompile(`<time datetime="([^"]+)"[^<]*</time>`)
	utcText     = regexp.MustCompile(`(\d{4}-\d\d-\d\d )?\d\d:\d\d(:\d\d)? UTC`)
)

// InZone rewrites the time elements of a page for a time zone, which each then names. A nil zone is UTC.
func InZone(page []byte, zone *time.Location) []byte {
	if zone == nil {
		return page
	}

	return timeElement.ReplaceAllFunc(page, func(element []byte) []byte {
		t, err := time.Parse(time.RFC3339, string(timeElement.FindSubmatch(element)[1]))
		if err != nil {
			return element
		}

		return utcText.ReplaceAllFunc(element, func(text []byte) []byte {
			parts := utcText.FindSubmatch(text)
			layout := "15:04"
			if parts[1] != nil {
				layout = "2006-01-02 " + layout
			}
			if parts[2] != nil {
				layout += ":05"
			}
			return t.In(zone).AppendFormat(nil, layout+" MST")
		})
	})
}
