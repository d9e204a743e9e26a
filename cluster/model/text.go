package model

import (
	"fmt"
	"strings"
	"time"
)

// Clip shortens what a stranger sent, for an error message.
func Clip(s string) string { return ClipTo(s, 80) }

// ClipTo shortens s to about most bytes.
func ClipTo(s string, most int) string {
	if len(s) <= most {
		return s
	}
	return strings.ToValidUTF8(s[:most], "") + "..."
}

// Plural counts things for people.
func Plural(n int, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}

// PeriodWords returns a period exactly, such as "1 hour 30 minutes". Audit entries have this text, so it must not change.
func PeriodWords(d time.Duration) string {
	var parts []string
	for _, unit := range []struct {
		length time.Duration
		name   string
	}{{24 * time.Hour, "day"}, {time.Hour, "hour"}, {time.Minute, "minute"}, {time.Second, "second"}} {
		if n := d / unit.length; n > 0 {
			parts = append(parts, Plural(int(n), unit.name))
		}
		d %= unit.length
	}
	return strings.Join(parts, " ")
}
