// Package retry is how long to wait before something that failed is tried again.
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

// Next is how long the next pause is.
func (b *Backoff) Next() time.Duration {
	b.last = min(max(2*b.last, b.First), b.Most)
	return b.last
}

// Wait pauses. Its error is that of ctx, if that ends before.
func (b *Backoff) Wait(ctx context.Context) error { return Sleep(ctx, b.Next()) }

// Reset begins with First again, once something has worked.
func (b *Backoff) Reset() { b.last = 0 }

// Sleep is time.Sleep that ends with ctx, whose error it returns then.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// Soonest is the earlier of two instants, of which the zero one is never.
func Soonest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
