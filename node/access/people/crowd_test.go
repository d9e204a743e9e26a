package people

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
)

// TestCrowd: strangers wait in a line that has an end, and people who were here before do not wait behind them.
func TestCrowd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newLoginQueue()
		c.remember("192.0.2.1, Firefox")
		ctx, cancel := context.WithCancel(t.Context())
		entered := make(chan func(), maxQueuedLogins)
		gone := make(chan error, maxQueuedLogins)
		for i := range maxQueuedLogins {
			go func() {
				leave, err := c.enter(ctx, fmt.Sprint("stranger ", i))
				if err != nil {
					gone <- err
					return
				}
				entered <- leave
			}()
		}
		synctest.Wait()
		if len(entered) != maxConcurrentHashes() {
			t.Errorf("%d strangers at once", len(entered))
		}
		if _, err := c.enter(ctx, "one too many"); !errors.Is(err, ErrCrowd) {
			t.Errorf("one too many: %v", err)
		}
		if leave, err := c.enter(ctx, "192.0.2.1, Firefox"); err != nil {
			t.Errorf("somebody who was here before: %v", err)
		} else {
			leave()
		}
		(<-entered)()
		synctest.Wait()
		if len(entered) != maxConcurrentHashes() {
			t.Error("nobody comes next")
		}
		cancel()
		for range maxConcurrentHashes() {
			(<-entered)()
		}
		synctest.Wait()
		if len(c.waiting)+len(c.next) != 0 {
			t.Errorf("%d and %d places are not given back", len(c.waiting), len(c.next))
		}
		for i := range maxKnownAddresses + 10 {
			c.remember(fmt.Sprint("place ", i))
		}
		if len(c.addresses) != maxKnownAddresses {
			t.Errorf("%d places are remembered", len(c.addresses))
		}
	})
}
