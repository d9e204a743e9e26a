// Package retry computes the pauses between attempts.
package retry

import (
	"context"
	"time"
)

// A Backoff pauses for First, and then for twice as long each time, up to Most.
type Backoff struct {
	First, Most time.Duration

	last time.Duration
}

// Next returns the length of the next pause.
func (b *Backoff) Next() time.Duration {
	b.last = min(max(2*b.last, b.First), b.Most)
	return b.last
}

// Wait sleeps for the next pause. It returns the error of ctx if that ends first.
func (b *Backoff) Wait(ctx context.Context) error { return Sleep(ctx, b.Next()) }

// Reset makes the next pause First again.
func (b *Backoff) Reset() { b.last = 0 }

// A Rest computes the pauses that limit repeated work to a share of the time. The zero value is ready to use.
type Rest struct{ last time.Duration }

// longRest is the longest pause after one slow run.
const longRest = 2 * time.Second

// After returns a pause that is factor times as long as the work took. A long pause needs two slow runs in a row: one alone
// may only have been interrupted, as when a machine is suspended.
func (r *Rest) After(took time.Duration, factor int) time.Duration {
	before := r.last
	r.last = took * time.Duration(factor)
	return min(r.last, max(before, longRest))
}

// Sleep is time.Sleep that ends with ctx, whose error it returns then.
func Sleep(ctx context.Context, d time.Duration) error { return SleepOr(ctx, d, nil) }

// SleepOr is Sleep that also ends when it receives from wake.
func SleepOr(ctx context.Context, d time.Duration, wake <-chan struct{}) error {
	select {
	case <-wake:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// Soonest returns the earlier of two times. The zero time means never.
func Soonest(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}

// Wake ends the pause of a loop that receives from c, which has a buffer. It never blocks.
func Wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
