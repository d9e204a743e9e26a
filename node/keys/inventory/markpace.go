package inventory

import (
	"time"

	"github.com/keyferry/keyferry/internal/retry"
)

const (
	markPause = time.Second // the shortest time between two marks of one kind
	markRetry = time.Minute // the time until a token that has not kept a mark is asked again

	markRestFactor = 20 // the pause after a mark, as a multiple of the time that it took; see retry.Rest
)

// A markPace spaces the marks of one kind on a token. renewMark and markLate each have their own, so that a series of removals leaves no
// new key uncovered.
type markPace struct {
	rest   retry.Rest
	rested time.Time // when the HSM has had its pause after the last attempt
	retry  time.Time // when a failed attempt may be repeated; zero if the last one has succeeded
}

// record notes an attempt that has just ended.
func (p *markPace) record(took time.Duration, failed bool) {
	now := time.Now()
	p.rested = now.Add(max(markPause, p.rest.After(took, markRestFactor)))
	p.retry = time.Time{}
	if failed {
		p.retry = now.Add(markRetry)
	}
}

// next returns the earliest time for a mark.
func (p *markPace) next() time.Time {
	if p.retry.IsZero() {
		return p.rested
	}
	return p.retry
}

// skipPause lets the next mark be written at once.
func (p *markPace) skipPause() {
	p.rested = time.Time{}
	p.retry = time.Time{}
}
