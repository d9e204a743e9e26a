package base

import (
	"cmp"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/text"
)

// YesNo returns "yes" or "no".
func YesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// Ago is a time as people say it.
func Ago(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	d := time.Since(t)
	switch {
	case d < time.Minute:
		return "just now"
	case d < time.Hour:
		return fmt.Sprintf("%d min ago", int(d.Minutes()))
	case d < 48*time.Hour:
		return fmt.Sprintf("%d h ago", int(d.Hours()))
	}
	return fmt.Sprintf("%d days ago", int(d.Hours()/24))
}

// Period returns a duration exactly, such as "1 day" or "1 minute 30 seconds". One below a minute stays as it is typed: "30s".
func Period(d time.Duration) string {
	if d < time.Minute {
		return d.String()
	}
	return model.PeriodWords(d)
}

// OrDash returns s, or a dash for an empty cell.
func OrDash(s string) string { return cmp.Or(s, "-") }

// Count says how many there are of something.
func Count(n int, noun string) string { return text.Plural(n, noun) }
