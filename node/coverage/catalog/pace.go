package catalog

import (
	"cmp"
	"slices"
	"time"
)

// Limits of automatic backups.
const (
	defaultQuiet      = 5 * time.Second // the default of Pace.Quiet
	maxDelayFactor    = 12              // continuous changes delay a backup by at most this many times Quiet
	hurryDivisor      = 50              // Hurry divides Quiet by this
	maxPerHour        = 20              // after this many backups in an hour,
	throttledInterval = 5 * time.Minute // they are this far apart
	firstRetry        = time.Minute     // after a backup that has not helped; doubles each time
)

// A Pace schedules the backups that follow changes, at one destination. Its times must come from a monotonic clock.
type Pace struct {
	Quiet time.Duration // the time without changes to wait for, so that a burst causes one backup

	lacks          string        // the last result of Catalog.Lacks
	first, changed time.Time     // since the last backup began: the first change, and the last
	retry          time.Duration // the delay before the next attempt; zero until a backup was tried for this value of lacks
	hurry          bool          // see Hurry
	began          []time.Time   // when the backups of the last hour began
}

// Next returns when the next backup is due, or the zero time. lacks is the result of Catalog.Lacks. If a backup has left that unchanged, it is
// repeated after a growing delay, which the parameter most limits.
func (p *Pace) Next(lacks string, now time.Time, most time.Duration) time.Time {
	if lacks != p.lacks {
		p.lacks = lacks
		p.changed = now
		p.retry = 0
		if p.first.IsZero() {
			p.first = now
		}
	}

	if lacks == "" {
		p.first = time.Time{}
		p.hurry = false
		return time.Time{}
	}

	if p.retry > 0 {
		return p.last().Add(min(p.retry, most))
	}

	wait := cmp.Or(p.Quiet, defaultQuiet)
	if p.hurry {
		wait /= hurryDivisor
	}

	due := p.first.Add(min(p.changed.Sub(p.first)+wait, maxDelayFactor*wait))
	if len(p.began) >= maxPerHour && due.Before(p.last().Add(throttledInterval)) {
		return p.last().Add(throttledInterval)
	}
	return due
}

func (p *Pace) last() time.Time { return p.began[len(p.began)-1] }

// Began records that a backup has begun.
func (p *Pace) Began(now time.Time) {
	p.began = append(slices.DeleteFunc(p.began, func(t time.Time) bool { return now.Sub(t) > time.Hour }), now)
	p.first = time.Time{}
	p.hurry = false
	p.retry = min(max(2*p.retry, firstRetry), 7*24*time.Hour)
}

// Hurry shortens the wait for the next backup, because some keys may soon become inaccessible.
func (p *Pace) Hurry() { p.hurry = true }

// Retry makes the next backup due without the delay that failures have caused.
func (p *Pace) Retry() { p.lacks = "" }
