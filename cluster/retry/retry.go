// Package retry keeps the released names of the helpers for retries. The code is in internal/sys/retry.
package retry

import (
	"context"
	"time"

	"github.com/keyferry/keyferry/internal/sys/retry"
)

type Backoff = retry.Backoff

func Sleep(ctx context.Context, d time.Duration) error { return retry.Sleep(ctx, d) }
func Soonest(a, b time.Time) time.Time                 { return retry.Soonest(a, b) }
