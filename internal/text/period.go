package text

import (
	"cmp"
	"errors"
	"regexp"
	"strings"
	"time"
)

// longestPeriod keeps the sum of the days and the rest from overflowing.
const longestPeriod = 100 * 365 * 24 * time.Hour

var (
	errPeriod   = errors.New("write a period with the units s, m, h or d, such as 30m, 8h or 7d")
	errTooLong  = errors.New("the period is longer than 100 years")
	leadingDays = regexp.MustCompile(`^([0-9.]+)d(.*)$`)
)

// ParsePeriod reads a period as people type it. It is time.ParseDuration with days, as in 1d12h, and without negative periods.
// The caller checks the range.
func ParsePeriod(typed string) (time.Duration, error) {
	if strings.ContainsAny(typed, "M-") { // 6M is more likely to mean months than minutes
		return 0, errPeriod
	}

	days := "0"
	rest := strings.ToLower(strings.TrimSpace(typed))
	if m := leadingDays.FindStringSubmatch(rest); m != nil {
		days = m[1]
		rest = cmp.Or(m[2], "0")
	}

	daysAsHours, daysErr := time.ParseDuration(days + "h")
	more, restErr := time.ParseDuration(rest)
	switch {
	case daysErr != nil, restErr != nil:
		return 0, errPeriod
	case daysAsHours > longestPeriod/24, more > longestPeriod:
		return 0, errTooLong
	}
	return 24*daysAsHours + more, nil
}
