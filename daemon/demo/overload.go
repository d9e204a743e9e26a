// On an overloaded machine, a step takes minutes, and the nodes take each other for lost meanwhile. This file lets the demo start anyway.

package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/internal/retry"
)

const (
	usualWait   = time.Minute      // after which the user learns what the demo waits for
	longestWait = 15 * time.Minute // for one condition, or one page

	maxAttempts = 10 // of one step
	repeatPause = 2 * time.Second
)

// isPassing reports whether an error may be gone at the next attempt. A node closes the connection if its answer is overdue.
func isPassing(err error) bool {
	passing := []api.Code{api.NoLeader, api.Uncertain, api.Behind, api.Unavailable, api.Offline}
	return slices.Contains(passing, api.CodeOf(err)) || errors.Is(err, io.EOF)
}

// repeatWhileBusy runs a step of the start. Each continues where it was interrupted, so it can be repeated.
func (c *Cluster) repeatWhileBusy(ctx context.Context, step func(context.Context) error) error {
	for attempt := 1; ; attempt++ {
		err := step(ctx)

		// A repeated request is refused if the earlier one has arrived after all. The next attempt sees that.
		refusedAgain := attempt > 1 && api.CodeOf(err) != ""
		if (!isPassing(err) && !refusedAgain) || attempt == maxAttempts {
			return err
		}

		fmt.Fprintf(c.opts.Out, "  Trying again, because the machine may be overloaded: %v\n", err)
		if err := retry.Sleep(ctx, repeatPause); err != nil {
			return err
		}
	}
}
